package chunkstore

import "github.com/partstore/partstore/internal/vfs"

// deadSet is the sequence numbers of the records that have a tombstone, as a bitmap in blocks.
// The records of a segment have close numbers, so few blocks are needed.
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

// maxRewritten is the most tombstones that a start holds in memory and writes to a new file.
const maxRewritten = 1 << 16

// tombstoneSummary is what a start needs of the tombstones.
type tombstoneSummary struct {
	dead           deadSet
	bySegment      map[uint32]int
	count, damaged int
	lastSequence   uint64
	list           []tombstone // complete only up to a count of maxRewritten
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
