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

// tombstone says that a chunk was deleted, or moved elsewhere. The sequence
// number names one life of the chunk: another with the same ID is not meant.
type tombstone struct {
	id       layout.ChunkID
	segment  uint32 // of the record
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

// graveyard is the file of tombstones. A tombstone is needed for as long as
// its segment may be found after a crash; the file is written anew when most
// are not.
type graveyard struct {
	fs   vfs.FS
	dir  string
	file vfs.File
	end  int64 // where the next tombstone goes
	room int64 // up to where zeros keep room on the drive

	graves map[uint32]int // tombstones by segment
}

const (
	// graveyardRoom is how much room is kept for tombstones to come, so that a
	// full drive can be emptied. Each batch of deletes frees more than it takes.
	graveyardRoom = 64 << 10
	// minObsolete is how many tombstones nobody needs are put up with.
	minObsolete = 4096
)

// eachTombstone calls found with the sound tombstones in the file, and returns how many others
// there are in front of the last sound one: those were damaged.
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

// rewrite replaces the file by one with the given tombstones.
func (g *graveyard) rewrite(tombstones []tombstone) error {
	return g.replace(func(fresh *graveyard) error { return fresh.write(tombstones) })
}

// dropSegments replaces the file by one without the tombstones of some segments. It copies the
// others a few at a time, so its memory does not depend on their number.
func (g *graveyard) dropSegments(gone map[uint32]bool) error {
	return g.replace(func(fresh *graveyard) error {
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

// replace replaces the file by one that fill has written and synced.
func (g *graveyard) replace(fill func(fresh *graveyard) error) error {
	temp, name := path.Join(g.dir, tombstonesName+tempSuffix), path.Join(g.dir, tombstonesName)
	if err := g.fs.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := g.fs.Create(temp, vfs.Buffered)
	if err != nil {
		return err
	}
	fresh := graveyard{fs: g.fs, dir: g.dir, file: f, graves: map[uint32]int{}}
	if err := fill(&fresh); err != nil {
		return errors.Join(err, f.Close(), g.fs.Remove(temp))
	}
	if err := g.fs.Rename(temp, name); err != nil {
		return errors.Join(err, f.Close())
	}
	if err := g.fs.SyncDir(g.dir); err != nil {
		// Nobody knows which file has the name now, so this must fence even a drive that is only full.
		return errors.Join(&syncError{errors.New(err.Error())}, f.Close())
	}
	old := g.file
	*g = fresh
	if old != nil {
		return old.Close()
	}
	return nil
}

// keep goes on with the file that is there, because there is no room for another. The file
// has so many tombstones by segment, and room for more.
func (g *graveyard) keep(there map[uint32]int, more []tombstone) (err error) {
	if g.file, err = g.fs.OpenWrite(path.Join(g.dir, tombstonesName)); err != nil {
		return err
	}
	if g.room, err = g.file.Size(); err != nil {
		return err
	}
	g.graves = there
	return g.add(more)
}

// syncError marks the error of a failed sync, see repeatableSyncError.
type syncError struct{ error }

func (e *syncError) Unwrap() error { return e.error }

// add is like write, but gives up the spare file if the drive is full.
func (g *graveyard) add(tombstones []tombstone) error {
	err := g.write(tombstones)
	if vfs.IsFull(err) && releaseSpare(g.fs, g.dir) {
		if _, atSync := errors.AsType[*syncError](err); !atSync { // else the caller decides whether to fence
			err = g.write(tombstones)
		}
	}
	return err
}

// write appends tombstones and makes them durable. After an error, the next call overwrites them.
func (g *graveyard) write(tombstones []tombstone) error {
	if err := g.put(tombstones); err != nil {
		return err
	}
	if err := g.file.Sync(); err != nil {
		return &syncError{err}
	}
	g.count(tombstones)
	return nil
}

// put writes tombstones behind the last one.
func (g *graveyard) put(tombstones []tombstone) error {
	b := make([]byte, 0, len(tombstones)*tombstoneSize)
	for _, t := range tombstones {
		b = t.append(b)
	}
	end := g.end + int64(len(b))
	if end+graveyardRoom/2 > g.room {
		// Zeros, because not every file system can allocate; if there is no
		// room for them, what was kept is used up. A file that has none yet is of
		// no use.
		zeros := make([]byte, graveyardRoom)
		if _, err := g.file.WriteAt(zeros, max(g.room, end)); err == nil {
			g.room = max(g.room, end) + graveyardRoom
		} else if end > g.room || g.room == 0 {
			return err
		}
	}
	_, err := g.file.WriteAt(b, g.end)
	return err
}

// count makes the tombstones of the last put part of the file.
func (g *graveyard) count(tombstones []tombstone) {
	g.end += int64(len(tombstones)) * tombstoneSize
	for _, t := range tombstones {
		g.graves[t.segment]++
	}
}

func (g *graveyard) close() error {
	if g.file == nil {
		return nil
	}
	f := g.file
	g.file = nil
	return f.Close()
}
