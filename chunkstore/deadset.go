package chunkstore

import (
	"errors"
	"io/fs"
	"path"

	"github.com/partstore/partstore/internal/vfs"
)

// A drive writes a record each time that it stores, moves or replaces a chunk. (These are not the registry's part
// records.) A record is kept in a data file called a segment, and has a sequence number that is unique within the
// drive. A record is deleted by appending a tombstone, an entry with that sequence number, to the drive's
// tombstones file. The code below summarizes the tombstones file when a drive is opened.

// deadSet is the set of sequence numbers of deleted records. The set is built from the tombstones file when a
// drive is opened.
//
// The set is a sparse bitmap, allocated in blocks of deadBlock bits. Few blocks are needed, because the numbers
// are clustered: most tombstones belong to segments that still exist, and the records of one segment have sequence
// numbers that are close together.
type deadSet map[uint64]*[deadBlock / 64]uint64

const deadBlock = 1024

func (d deadSet) add(sequence uint64) {
	block := d[sequence/deadBlock]
	if block == nil {
		block = new([deadBlock / 64]uint64)
		d[sequence/deadBlock] = block
	}
	block[sequence%deadBlock/64] |= 1 << (sequence % 64)
}

func (d deadSet) has(sequence uint64) bool {
	block := d[sequence/deadBlock]
	return block != nil && block[sequence%deadBlock/64]>>(sequence%64)&1 == 1
}

// maxRewritten limits the cleanup of the tombstones file when a drive is opened. A file with at most this many
// tombstones is rewritten without the entries that are no longer needed. The rewrite holds all tombstones in
// memory, so a longer file is kept as it is.
const maxRewritten = 1 << 16

// tombstoneSummary is the information from the tombstones file that is needed to open a drive.
type tombstoneSummary struct {
	dead           deadSet
	bySegment      map[uint32]int
	count, damaged int
	lastSequence   uint64
	list           []tombstone // the first maxRewritten tombstones
	end            int64       // offset after the last entry that is, or may be, a tombstone
	unreadUnits    []int64
	failures       readFailures
}

// summarizeTombstones reads the tombstones file. Invalid entries after the last valid one are reserved space or an
// interrupted write, and do not count as damaged. It skips the units that the drive cannot read.
func summarizeTombstones(fsys vfs.FS, dir string) (s tombstoneSummary, err error) {
	s.dead, s.bySegment = deadSet{}, map[uint32]int{}
	name := path.Join(dir, tombstonesName)
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return s, err
	}
	skip := func(unit int64, err error) bool {
		err = s.failures.note(readError(err, name, unit*unitSize, unitSize))
		s.unreadUnits = append(s.unreadUnits, unit)
		entries := ((unit+1)*unitSize + tombstoneSize - 1) / tombstoneSize
		s.end = max(s.end, entries*tombstoneSize)
		return errors.Is(err, ErrUnreadable)
	}
	buffer := make([]byte, tombstoneWindow)
	for at := int64(0); at < size; at += tombstoneWindow {
		b := buffer[:min(tombstoneWindow, size-at)]
		if err := readTombstones(f, b, at, skip); err != nil {
			return s, err
		}
		for i := 0; i+tombstoneSize <= len(b); i += tombstoneSize {
			if t, err := parseTombstone(b[i:][:tombstoneSize]); err == nil {
				s.add(t, at+int64(i))
			}
		}
	}
	return s, nil
}

// add counts the tombstone at the given offset.
func (s *tombstoneSummary) add(t tombstone, at int64) {
	s.dead.add(t.sequence)
	s.bySegment[t.segment]++
	s.lastSequence = max(s.lastSequence, t.sequence)
	s.damaged = int(at/tombstoneSize) - s.count
	s.end = max(s.end, at+tombstoneSize)
	if s.count++; s.count <= maxRewritten {
		s.list = append(s.list, t)
	}
}
