package repair

import (
	"hash/maphash"

	"github.com/partstore/partstore/internal/layout"
)

const (
	chunksPerWord = 4       // one 8-byte word per 4 chunks gives about 0.5% false positives
	minMarkWords  = 1 << 13 // a minimum size, so that small drives have almost no false positives
)

// marks is a Bloom filter of chunk IDs, in which all bits for one chunk are in the same word. The Walker, which
// compares a drive with the part records, adds the chunks that the records reference. It then looks for chunks on
// the drive that are not in the filter. A false positive hides an unreferenced chunk from that scan. The next scan
// probably finds the chunk, because it uses a new filter with another seed.
type marks struct {
	seed  maphash.Seed
	words []uint64
}

func newMarks(chunks int) marks {
	return marks{maphash.MakeSeed(), make([]uint64, max(minMarkWords, chunks/chunksPerWord))}
}

func (m marks) locate(id layout.ChunkID) (word *uint64, mask uint64) {
	h := maphash.Comparable(m.seed, id)
	mask = 1<<(h&63) | 1<<(h>>6&63) | 1<<(h>>12&63) | 1<<(h>>18&63) | 1<<(h>>24&63)
	return &m.words[(h>>32)*uint64(len(m.words))>>32], mask
}

func (m marks) add(id layout.ChunkID) {
	word, mask := m.locate(id)
	*word |= mask
}

func (m marks) has(id layout.ChunkID) bool {
	word, mask := m.locate(id)
	return *word&mask == mask
}
