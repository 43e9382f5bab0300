package metadata

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// This file defines the format of the archive and reads it. archiver.go writes it.
//
// The archive lets an ordinary backup tool copy the directory of a running node. Such a tool copies one file after
// another, so its copies of the Raft log, the snapshots and the state machine's database may be inconsistent with
// each other. The archive avoids that by holding the whole registry in one file: a backup of the rows (the state
// machine's key-value pairs), followed by one record for every log entry applied since that backup. The file is
// only appended to, or replaced by a rename. A copy of it therefore has every entry that was applied before the
// tool opened the file.
//
//	section offset size field
//	header  0      4    magic "PSRA"
//	        4      1    version, 1
//	        5      8    size of the backup
//	backup  13     ...  see internal/catalog/verify/backup.go
//	record  0      4    size of the data
//	        4      8    index of the previously applied entry
//	        12     8    index
//	        20     8    term
//	        28     1    type
//	        29     ...  data
//	        -8     4    CRC-32C of the preceding bytes of the record
//	        -4     4    size of the data again, to find the last record from the end of the file
//
// Numbers are little-endian, and negative offsets count from the end of the record. The first record has no data,
// and both of its index fields hold the index of the last entry that the backup includes. Records are not synced,
// because the Raft log already protects entries from a power loss.
const (
	archiveName       = "archive"
	archiveMagic      = "PSRA"
	archiveVersion    = 1
	archiveHeaderSize = 13
	recordHeadSize    = 29
	recordOverhead    = recordHeadSize + 8
	maxRecordData     = 16 << 20 // far larger than any log entry
)

// record is an applied log entry in the archive. The field `before` is the index of the previously applied entry,
// which lets a reader detect missing records.
type record struct {
	before uint64
	raft.Log
}

func (r *record) append(b []byte) []byte {
	start := len(b)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(r.Data)))
	for _, n := range []uint64{r.before, r.Index, r.Term} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	b = append(append(b, byte(r.Type)), r.Data...)
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[start:], codec.Castagnoli))
	return binary.LittleEndian.AppendUint32(b, uint32(len(r.Data)))
}

// readRecord reads the next record. `limit` is an upper bound on the bytes left in the reader. A record that
// claims to be larger is reported as damaged.
func readRecord(from io.Reader, limit int64) (r record, err error) {
	var head [4]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return r, err
	}
	size := int64(binary.LittleEndian.Uint32(head[:]))
	if size > min(maxRecordData, limit) {
		return r, disk.Damagef(archiveName, "record of %d bytes", size)
	}
	b := make([]byte, size+recordOverhead)
	if _, err := io.ReadFull(from, b[copy(b, head[:]):]); err != nil {
		return r, disk.Damaged(archiveName, disk.Unexpected(err))
	}
	end := recordHeadSize + size
	if crc32.Checksum(b[:end], codec.Castagnoli) != binary.LittleEndian.Uint32(b[end:]) {
		return r, disk.Damagef(archiveName, "record checksum")
	}
	r.before, r.Index, r.Term = binary.LittleEndian.Uint64(b[4:]), binary.LittleEndian.Uint64(b[12:]), binary.LittleEndian.Uint64(b[20:])
	r.Type, r.Data = raft.LogType(b[28]), b[recordHeadSize:end]
	return r, nil
}

// archiveFile is an open archive.
type archiveFile struct {
	vfs.File
	backupSize, size int64
}

func archiveHeader(backupSize int64) []byte {
	return binary.LittleEndian.AppendUint64(append([]byte(archiveMagic), archiveVersion), uint64(backupSize))
}

// newArchiveFile reads the header of f. It closes f if that fails.
func newArchiveFile(f vfs.File) (_ *archiveFile, err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, f.Close())
		}
	}()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	var h [archiveHeaderSize]byte
	if _, err := f.ReadAt(h[:], 0); err != nil {
		return nil, disk.Damaged(archiveName, disk.Unexpected(err))
	}
	if err := disk.CheckKind(h[:], archiveMagic, archiveVersion); err != nil {
		return nil, disk.Damaged(archiveName, err)
	}
	a := &archiveFile{File: f, backupSize: int64(binary.LittleEndian.Uint64(h[5:])), size: info.Size()}
	if a.backupSize < 0 || a.backupSize > a.size-archiveHeaderSize {
		return nil, disk.Damagef(archiveName, "backup of %d bytes in a file of %d", a.backupSize, a.size)
	}
	return a, nil
}

func (a *archiveFile) backup() io.Reader {
	return io.NewSectionReader(a.File, archiveHeaderSize, a.backupSize)
}

func (a *archiveFile) recordBytes() int64 { return a.size - archiveHeaderSize - a.backupSize }

// lastRecord returns the last record. It fails if the file does not end with a complete record.
func (a *archiveFile) lastRecord() (record, error) {
	var tail [4]byte
	if _, err := a.ReadAt(tail[:], a.size-int64(len(tail))); err != nil {
		return record{}, fmt.Errorf("read the end of the archive: %w", err)
	}
	size := int64(binary.LittleEndian.Uint32(tail[:])) + recordOverhead
	if size > a.recordBytes() {
		return record{}, disk.Damagef(archiveName, "last record of %d bytes", size)
	}
	return readRecord(io.NewSectionReader(a.File, a.size-size, size), size)
}

// after calls visit for each entry whose index is higher than the given one. It stops without an error at the end
// of the file, at a damaged record, and at a gap in the sequence of applied entries.
func (a *archiveFile) after(index uint64, visit func(*raft.Log) error) error {
	size := a.recordBytes()
	records := bufio.NewReaderSize(io.NewSectionReader(a.File, a.size-size, size), 256<<10)
	for {
		r, err := readRecord(records, size)
		if err != nil || r.before > index {
			return nil
		}
		if r.Index <= index {
			continue
		}
		if err := visit(&r.Log); err != nil {
			return err
		}
		index = r.Index
	}
}
