package verify

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// A backup contains all rows (key-value pairs) of one snapshot of the registry, in key order. It consists of a
// header followed by frames:
//
//	header  offset  size  field
//	        0       4     magic "PSBK"
//	        4       1     version, 1
//	        5       16    cluster ID
//	        21      8     applied log index, little-endian
//	        29      8     creation time in Unix microseconds, little-endian
//	        37      4     CRC-32C of bytes 0-36
//
//	frame   0       4     payload size, little-endian; 0 marks the final frame
//	        4       4     CRC-32C of the payload; in the final frame, the number of rows modulo 2^32
//	        8       ...   rows: key size, key, value size, value (sizes are varints)
//
// A reader rejects a bad checksum, rows out of order, a missing final frame, a wrong number of rows, and bytes
// after the final frame. A damaged or truncated backup is therefore never restored.
const (
	backupMagic      = "PSBK"
	backupVersion    = 1
	BackupHeaderSize = 41
	frameHeader      = 8
	FrameTarget      = 256 << 10
	// a frame ends with the first row that brings its size to FrameTarget or more, so it can exceed FrameTarget by
	// one row
	frameMax = FrameTarget + txn.MaxCommandSize + 64<<10
)

// BackupInfo holds the fields of a backup's header.
type BackupInfo struct {
	Cluster layout.ClusterID
	Index   uint64    // the index of the last Raft log entry that the rows include
	Created time.Time // wall-clock time on the node that wrote the backup
}

// WriteBackup writes a backup of all rows in r to w. If r is nil, the backup has no rows.
func WriteBackup(w io.Writer, r pebble.Reader, info BackupInfo) error {
	return writeBackupRows(w, info, func(add rowVisitor) error {
		if r == nil {
			return nil
		}
		return txn.Scan(r, nil, add)
	})
}

type rowVisitor = func(key, value []byte) error

func (info BackupInfo) header() []byte {
	header := append(append([]byte(backupMagic), backupVersion), info.Cluster[:]...)
	header = binary.LittleEndian.AppendUint64(header, info.Index)
	header = binary.LittleEndian.AppendUint64(header, uint64(info.Created.UnixMicro()))
	return binary.LittleEndian.AppendUint32(header, crc32.Checksum(header, codec.Castagnoli))
}

// writeBackupRows writes a backup of the rows that scan passes to add. scan must pass the rows in key order.
func writeBackupRows(w io.Writer, info BackupInfo, scan func(add rowVisitor) error) error {
	out := bufio.NewWriterSize(w, 64<<10)
	if _, err := out.Write(info.header()); err != nil {
		return err
	}
	frame := make([]byte, frameHeader, FrameTarget+frameHeader)
	rows := uint32(0)
	flush := func() error {
		binary.LittleEndian.PutUint32(frame[0:], uint32(len(frame)-frameHeader))
		binary.LittleEndian.PutUint32(frame[4:], crc32.Checksum(frame[frameHeader:], codec.Castagnoli))
		_, err := out.Write(frame)
		frame = frame[:frameHeader]
		return err
	}
	add := func(key, value []byte) error {
		rows++
		frame = append(binary.AppendUvarint(frame, uint64(len(key))), key...)
		frame = append(binary.AppendUvarint(frame, uint64(len(value))), value...)
		if len(frame) < FrameTarget {
			return nil
		}
		return flush()
	}
	err := scan(add)
	if err == nil && len(frame) > frameHeader {
		err = flush()
	}
	if err != nil {
		return err
	}
	end := binary.LittleEndian.AppendUint32(make([]byte, 4), rows)
	if _, err := out.Write(end); err != nil {
		return err
	}
	return out.Flush()
}

// ReadBackupHeader reads and validates the header of a backup.
func ReadBackupHeader(r io.Reader) (info BackupInfo, err error) {
	var h [BackupHeaderSize]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return info, disk.Damagef("backup", "header: %w", disk.Unexpected(err))
	}
	const sum = BackupHeaderSize - 4
	switch {
	case string(h[:4]) != backupMagic:
		return info, disk.Damagef("backup", "not a registry backup: the file begins with %q", h[:4])
	case crc32.Checksum(h[:sum], codec.Castagnoli) != binary.LittleEndian.Uint32(h[sum:]):
		return info, disk.Damagef("backup", "header checksum")
	case h[4] != backupVersion:
		return info, fmt.Errorf("backup version %d; this binary reads %d", h[4], backupVersion)
	}
	copy(info.Cluster[:], h[5:])
	info.Index = binary.LittleEndian.Uint64(h[21:])
	info.Created = time.UnixMicro(int64(binary.LittleEndian.Uint64(h[29:]))).UTC()
	return info, nil
}

// CheckBackup verifies the checksums and the framing of a backup. Unlike VerifyBackup, it does not decode the rows
// or check that they are consistent with each other, so it is faster.
func CheckBackup(r io.Reader) error {
	if _, err := ReadBackupHeader(r); err != nil {
		return err
	}
	return ReadBackupRows(r, func(_, _ []byte) error { return nil })
}

// ReadBackupRows passes every row of a backup's registry to visit. The caller must have read the header from r. key
// and value are valid only until visit returns.
func ReadBackupRows(r io.Reader, visit func(key, value []byte) error) error {
	r, hasInventory := findInventory(r)
	return readAllRows(r, func(key, value []byte) error {
		if hasInventory && isInventoryRow(key) {
			return nil
		}
		return visit(key, value)
	})
}

// readAllRows is like ReadBackupRows, but includes the rows of the inventory.
func readAllRows(r io.Reader, visit rowVisitor) error {
	var (
		rows   uint32
		header [frameHeader]byte
		frame  []byte
		last   []byte
	)
	ordered := func(key, value []byte) error {
		if rows++; rows > 1 && bytes.Compare(last, key) >= 0 {
			return disk.Damagef("backup", "row %q after %q", key, last)
		}
		last = append(last[:0], key...)
		return visit(key, value)
	}
	for {
		if _, err := io.ReadFull(r, header[:]); err != nil {
			return disk.Damagef("backup", "frame: %w", disk.Unexpected(err))
		}
		size, sum := binary.LittleEndian.Uint32(header[0:]), binary.LittleEndian.Uint32(header[4:])
		if size == 0 {
			if sum != rows {
				return disk.Damagef("backup", "%d rows of %d", rows, sum)
			}
			if n, err := io.ReadFull(r, header[:1]); n != 0 || !errors.Is(err, io.EOF) {
				return disk.Damagef("backup", "unexpected data after the end")
			}
			return nil
		}
		if size > frameMax {
			return disk.Damagef("backup", "frame of %d bytes", size)
		}
		if uint32(cap(frame)) < size {
			frame = make([]byte, size)
		}
		frame = frame[:size]
		if _, err := io.ReadFull(r, frame); err != nil {
			return disk.Damagef("backup", "frame: %w", disk.Unexpected(err))
		}
		if crc32.Checksum(frame, codec.Castagnoli) != sum {
			return disk.Damagef("backup", "frame checksum")
		}
		if err := readFrame(frame, ordered); err != nil {
			return err
		}
	}
}

func readFrame(frame []byte, visit func(key, value []byte) error) error {
	c := &codec.Coder{Buf: frame, Decoding: true}
	for len(c.Buf) > 0 {
		key := c.Take(c.Count(0, frameMax))
		value := c.Take(c.Count(0, frameMax))
		if c.Err != nil {
			return c.Err
		}
		if err := visit(key, value); err != nil {
			return err
		}
	}
	return nil
}

// LoadRows copies the rows of a backup into an empty database, and passes each to visit. The caller must have read
// the header from r.
func LoadRows(r io.Reader, db *pebble.DB, visit func(key, value []byte) error) error {
	const batchTarget = 1 << 20
	batch := db.NewBatch()
	err := ReadBackupRows(r, func(key, value []byte) error {
		if err := errors.Join(visit(key, value), batch.Set(key, value, nil)); err != nil {
			return err
		}
		if batch.Len() < batchTarget {
			return nil
		}
		full := batch
		batch = db.NewBatch()
		return full.Commit(pebble.NoSync)
	})
	if err != nil {
		return errors.Join(err, batch.Close())
	}
	return batch.Commit(pebble.NoSync)
}
