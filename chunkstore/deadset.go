package chunkstore

import "github.com/partstore/partstore/internal/vfs"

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
}

func summarizeTombstones(fsys vfs.FS, dir string) (s tombstoneSummary, err error) {
	s.dead, s.bySegment = deadSet{}, map[uint32]int{}
	s.damaged, err = eachTombstone(fsys, dir, func(t tombstone) {
		s.dead.add(t.sequence)
		s.bySegment[t.segment]++
		s.lastSequence = max(s.lastSequence, t.sequence)
		if s.count++; s.count <= maxRewritten {
			s.list = append(s.list, t)
		}
	})
	return s, err
}
