package chunkstore

import (
	"slices"

	"github.com/partstore/partstore/internal/vfs"
)

// deadSet is the sequence numbers of the records that have a tombstone: for their high bits, the
// sorted low 16 bits.
type deadSet map[uint64][]uint16

func (d deadSet) has(sequence uint64) bool {
	_, found := slices.BinarySearch(d[sequence>>16], uint16(sequence))
	return found
}

// maxRewritten is the most tombstones that a start holds in memory and writes to a new file.
const maxRewritten = 1 << 16

// tombstoneSummary is what a start needs of the tombstones. It takes about two bytes for each.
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
		s.dead[t.sequence>>16] = append(s.dead[t.sequence>>16], uint16(t.sequence))
		s.bySegment[t.segment]++
		s.lastSequence = max(s.lastSequence, t.sequence)
		if s.count++; s.count <= maxRewritten {
			s.list = append(s.list, t)
		}
	})
	for _, low := range s.dead {
		slices.Sort(low)
	}
	return s, err
}
