package chunkstore

import (
	"encoding/binary"
	"errors"
	"fmt"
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

var errTombstonesUnread = fmt.Errorf("%w: cannot read the tombstones", ErrUnavailable)

// tombstoneWindow is how much of the file is read at a time. It is a multiple of both a tombstone and a unit.
const tombstoneWindow = tombstoneSize * unitSize

// readTombstones fills b from an offset of the tombstones file that is a multiple of unitSize. If the drive fails
// that read, it reads each unit separately. A unit that fails too is passed to `skip`, and is filled with zeros if
// that returns true.
func readTombstones(f vfs.File, b []byte, at int64, skip func(unit int64, err error) bool) error {
	if n, _ := f.ReadAt(b, at); n == len(b) {
		return nil
	}
	for unit := range slices.Chunk(b, unitSize) {
		if n, err := f.ReadAt(unit, at); n < len(unit) {
			if !skip(at/unitSize, err) {
				return fmt.Errorf("%w: %w", errTombstonesUnread, err)
			}
			clear(unit)
		}
		at += unitSize
	}
	return nil
}

// rewrite replaces the file with a new one that contains the given tombstones.
func (g *tombstoneFile) rewrite(tombstones []tombstone) error {
	return g.replace(func(fresh *tombstoneFile) error { return fresh.write(tombstones) })
}

// rewriteWithout replaces the file with a new one that omits the tombstones of the segments in `gone`, and those in
// the given sorted units of the file. It copies the others through a fixed-size buffer, so its memory use does not depend
// on their number.
func (g *tombstoneFile) rewriteWithout(gone map[uint32]bool, units []int64) error {
	omitted := func(unit int64, _ error) bool {
		_, found := slices.BinarySearch(units, unit)
		return found
	}
	return g.replace(func(fresh *tombstoneFile) error {
		buffer := make([]byte, 8*tombstoneWindow)
		var needed []tombstone
		for at := int64(0); at < g.end; at += int64(len(buffer)) {
			b := buffer[:min(int64(len(buffer)), g.end-at)]
			if err := readTombstones(g.file, b, at, omitted); err != nil {
				return err
			}
			for _, unit := range units {
				if start := unit*unitSize - at; start >= 0 && start < int64(len(b)) {
					clear(b[start:min(start+unitSize, int64(len(b)))])
				}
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
