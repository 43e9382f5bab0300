package chunkstore

import (
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// pieceBytes is the size of a piece on the drive.
const pieceBytes = pieceUnits * unitSize

// stagingSizes are the sizes of write buffers: for a tiny chunk, one, two and four frames, a piece and any record.
var stagingSizes = [...]int{2 * unitSize, layout.BlockSize + 2*unitSize, 2*layout.BlockSize + 2*unitSize, 4*layout.BlockSize + 2*unitSize, pieceBytes, maxRecordUnits * unitSize}

var stagingPools [len(stagingSizes)]sync.Pool

// staging is a recycled buffer that is aligned for direct writes.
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

// grow returns a buffer of at least size bytes, which begins with the first keep bytes of s.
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
