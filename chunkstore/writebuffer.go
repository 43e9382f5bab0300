package chunkstore

import (
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// pieceBytes is the size of a piece on the drive, including checksums and padding. A piece is a group of eight
// blocks; long chunks are written one piece at a time.
const pieceBytes = pieceUnits * unitSize

// stagingSizes are the size classes of write buffers. In order, they are large enough for a tiny chunk, one block,
// two blocks, four blocks, a piece, and the longest possible record. A record is the final write of a chunk: its
// last blocks and its metadata.
var stagingSizes = [...]int{2 * unitSize, layout.BlockSize + 2*unitSize, 2*layout.BlockSize + 2*unitSize, 4*layout.BlockSize + 2*unitSize, pieceBytes, maxRecordUnits * unitSize}

// stagingPools holds the free buffers of each size in stagingSizes.
var stagingPools [len(stagingSizes)]sync.Pool

// staging is a pooled buffer in which a writer collects blocks. It is aligned for direct I/O.
type staging struct {
	bytes []byte
	pool  *sync.Pool
}

// newStaging returns a buffer of at least size bytes.
func newStaging(size int) *staging {
	class := 0
	for stagingSizes[class] < size {
		class++
	}
	if s, ok := stagingPools[class].Get().(*staging); ok {
		return s
	}
	return &staging{vfs.AlignedBuffer(stagingSizes[class]), &stagingPools[class]}
}

// grow returns a buffer of at least `size` bytes, which begins with the first `keep` bytes of s. If s is large
// enough, the result is s itself. Otherwise it is a new buffer, and grow frees s.
func (s *staging) grow(size, keep int) *staging {
	if size <= len(s.bytes) {
		return s
	}
	defer s.free()
	larger := newStaging(size)
	copy(larger.bytes, s.bytes[:keep])
	return larger
}

func (s *staging) free() { s.pool.Put(s) }
