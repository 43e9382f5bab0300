package chunkstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Constants of the on-disk format.
const (
	tombstoneMagic = "PSTB"
	tombstoneSize  = 40
)

// tombstone marks a record as deleted. Chunks are stored in data files called segments, and a record is the final
// write of a chunk, with its last blocks and its header. (It is not a part record of the registry.) A record gets
// a tombstone when the chunk is deleted, replaced or moved. The tombstone identifies the record by its sequence
// number, which is unique within the store, so it does not affect a later record with the same chunk ID.
type tombstone struct {
	id       layout.ChunkID
	segment  uint32 // number of the segment that holds the record
	sequence uint64
}

func (t tombstone) append(dst []byte) []byte {
	start := len(dst)
	dst = append(dst, tombstoneMagic...)
	dst = binary.LittleEndian.AppendUint32(dst, t.segment)
	dst = binary.LittleEndian.AppendUint64(dst, t.sequence)
	dst = append(dst, t.id.Attempt[:]...)
	dst = append(dst, t.id.Index, 0, 0, 0)
	return binary.LittleEndian.AppendUint32(dst, checksum(dst[start:]))
}

func parseTombstone(b []byte) (tombstone, error) {
	if len(b) != tombstoneSize || string(b[:4]) != tombstoneMagic {
		return tombstone{}, fmt.Errorf("no tombstone: %w", ErrCorrupt)
	}
	t := tombstone{
		id:       layout.ChunkID{Attempt: layout.AttemptID(b[16:32]), Index: b[32]},
		segment:  binary.LittleEndian.Uint32(b[4:]),
		sequence: binary.LittleEndian.Uint64(b[8:]),
	}
	if [tombstoneSize]byte(t.append(make([]byte, 0, tombstoneSize))) != [tombstoneSize]byte(b) {
		return tombstone{}, fmt.Errorf("tombstone: %w", ErrCorrupt)
	}
	return t, nil
}

// tombstoneFile is the file to which a store appends its tombstones. A tombstone is needed until the segment that
// holds its record has been durably deleted. After that it is obsolete. The file is rewritten when most of its
// tombstones are obsolete.
type tombstoneFile struct {
	fs       vfs.FS
	dir      string
	file     vfs.File
	end      int64 // offset of the next tombstone
	reserved int64 // offset up to which the file has been filled with zeros to reserve space

	bySegment map[uint32]int // number of tombstones for each segment
}

const (
	// tombstoneReserve is how many bytes of zeros are appended to the file in advance. Later tombstones overwrite
	// the zeros, so chunks can be deleted even from a full drive. Deleting chunks frees more space than their
	// tombstones use, so there is then room to append more zeros.
	tombstoneReserve = 64 << 10
	// minObsolete is the smallest number of obsolete tombstones for which the file is rewritten.
	minObsolete = 4096
)

// eachTombstone passes each valid tombstone in the file to the callback, and returns the number of damaged
// entries. Invalid entries after the last valid one are reserved space or an interrupted write, and do not count
// as damaged.
func eachTombstone(fsys vfs.FS, dir string, found func(tombstone)) (damaged int, err error) {
	f, err := fsys.Open(path.Join(dir, tombstonesName))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return 0, err
	}
	r := io.NewSectionReader(f, 0, size)
	b := make([]byte, tombstoneSize<<12)
	bad := 0
	for {
		n, err := io.ReadFull(r, b)
		for at := 0; at+tombstoneSize <= n; at += tombstoneSize {
			t, err := parseTombstone(b[at:][:tombstoneSize])
			if err != nil {
				bad++
				continue
			}
			found(t)
			damaged = bad
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return damaged, nil
		}
		if err != nil {
			return 0, err
		}
	}
}

// rewrite replaces the file with a new one that contains the given tombstones.
func (g *tombstoneFile) rewrite(tombstones []tombstone) error {
	return g.replace(func(fresh *tombstoneFile) error { return fresh.write(tombstones) })
}

// dropSegments replaces the file with a new one that omits the tombstones of the given segments. It copies the
// other tombstones through a fixed-size buffer, so its memory use does not depend on their number.
func (g *tombstoneFile) dropSegments(gone map[uint32]bool) error {
	return g.replace(func(fresh *tombstoneFile) error {
		buffer := make([]byte, tombstoneSize<<15)
		var needed []tombstone
		for at := int64(0); at < g.end; at += int64(len(buffer)) {
			b := buffer[:min(int64(len(buffer)), g.end-at)]
			if n, err := g.file.ReadAt(b, at); n < len(b) {
				return fmt.Errorf("%w: read the tombstones: %w", ErrUnavailable, err)
			}
			needed = needed[:0]
			for item := range slices.Chunk(b, tombstoneSize) {
				if t, err := parseTombstone(item); err == nil && !gone[t.segment] {
					needed = append(needed, t)
				}
			}
			if err := fresh.put(needed); err != nil {
				return err
			}
			fresh.count(needed)
		}
		return fresh.write(nil)
	})
}

// replace atomically replaces the file with a new one. The function fill must write and sync the new file.
func (g *tombstoneFile) replace(fill func(fresh *tombstoneFile) error) error {
	temp, name := path.Join(g.dir, tombstonesName+tempSuffix), path.Join(g.dir, tombstonesName)
	if err := g.fs.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := g.fs.Create(temp, vfs.Buffered)
	if err != nil {
		return err
	}
	fresh := tombstoneFile{fs: g.fs, dir: g.dir, file: f, bySegment: map[uint32]int{}}
	if err := fill(&fresh); err != nil {
		return errors.Join(err, f.Close(), g.fs.Remove(temp))
	}
	if err := g.fs.Rename(temp, name); err != nil {
		return errors.Join(err, f.Close())
	}
	if err := g.fs.SyncDir(g.dir); err != nil {
		// The rename may or may not be durable, so a crash could leave either the old file or the new one. The
		// caller must therefore fence the store (stop its writes). Keep only the text of err: if err
		// were wrapped, the caller could recognize a "no space" error in it and decide not to fence.
		return errors.Join(&syncError{errors.New(err.Error())}, f.Close())
	}
	old := g.file
	*g = fresh
	if old != nil {
		return old.Close()
	}
	return nil
}

// keep opens the existing file instead of rewriting it, and appends the given tombstones. bySegment is the number
// of tombstones that the file already has for each segment.
func (g *tombstoneFile) keep(bySegment map[uint32]int, more []tombstone) (err error) {
	if g.file, err = g.fs.OpenWrite(path.Join(g.dir, tombstonesName)); err != nil {
		return err
	}
	if g.reserved, err = g.file.Size(); err != nil {
		return err
	}
	g.bySegment = bySegment
	return g.add(more)
}

// syncError marks an error as coming from a sync rather than a write. A failed sync may have lost data, so callers
// pass such errors to Disk.repeatableSyncError, which decides whether the store must stop accepting writes.
type syncError struct{ error }

func (e *syncError) Unwrap() error { return e.error }

// add is like write, but tries to make space if the drive is full. On some file systems the store keeps a spare
// file for this purpose (see spare.go). add deletes that file and writes again.
func (g *tombstoneFile) add(tombstones []tombstone) error {
	err := g.write(tombstones)
	if vfs.IsFull(err) && releaseSpare(g.fs, g.dir) {
		if _, atSync := errors.AsType[*syncError](err); !atSync { // a failed sync is not retried, because the retry could succeed although data was lost
			err = g.write(tombstones)
		}
	}
	return err
}

// write appends tombstones and syncs the file. If it fails, the next call overwrites these tombstones.
func (g *tombstoneFile) write(tombstones []tombstone) error {
	if err := g.put(tombstones); err != nil {
		return err
	}
	if err := g.file.Sync(); err != nil {
		return &syncError{err}
	}
	g.count(tombstones)
	return nil
}

// put writes tombstones at g.end, without syncing the file or advancing g.end.
func (g *tombstoneFile) put(tombstones []tombstone) error {
	b := make([]byte, 0, len(tombstones)*tombstoneSize)
	for _, t := range tombstones {
		b = t.append(b)
	}
	end := g.end + int64(len(b))
	if end+tombstoneReserve/2 > g.reserved {
		// Reserve more space by writing zeros, because not every file system supports preallocation. If that
		// fails, continue in the space that is already reserved. Fail only if the tombstones do not fit there, or
		// if this is a new file without any reserved space.
		zeros := make([]byte, tombstoneReserve)
		if _, err := g.file.WriteAt(zeros, max(g.reserved, end)); err == nil {
			g.reserved = max(g.reserved, end) + tombstoneReserve
		} else if end > g.reserved || g.reserved == 0 {
			return err
		}
	}
	_, err := g.file.WriteAt(b, g.end)
	return err
}

// count advances g.end past the tombstones that put has just written, and adds them to g.bySegment.
func (g *tombstoneFile) count(tombstones []tombstone) {
	g.end += int64(len(tombstones)) * tombstoneSize
	for _, t := range tombstones {
		g.bySegment[t.segment]++
	}
}

func (g *tombstoneFile) close() error {
	if g.file == nil {
		return nil
	}
	f := g.file
	g.file = nil
	return f.Close()
}
