package chunkstore

import "github.com/partstore/partstore/internal/vfs"

// deadSet is the set of sequence numbers of deleted records. A record is a stored copy of a chunk, and it is
// deleted by appending a tombstone with its sequence number to the tombstones file. The set is built from that
// file when a drive is opened.
//
// It is a sparse bitmap in blocks of deadBlock bits. The records in one segment file have similar sequence
// numbers, so few blocks are needed.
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

// maxRewritten is the largest number of tombstones that opening a drive holds in memory in order to rewrite the
// tombstones file. A longer file is kept as it is.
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
