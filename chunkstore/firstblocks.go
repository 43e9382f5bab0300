package chunkstore

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
)

// MaxFirstBlocks limits the chunks in one call of ReadFirstBlocks.
const MaxFirstBlocks = 128

// FirstBlocksReader is a Store that implements ReadFirstBlocks faster than by opening each chunk.
type FirstBlocksReader interface {
	ReadFirstBlocks(ctx context.Context, ids []layout.ChunkID, buf []byte, found func(i int, block []byte))
}

// ReadFirstBlocks reads and verifies the first block of each chunk, in order, and passes it to found. The block lies in
// buf, which needs layout.BlockBufferSize bytes. A chunk that cannot be read is skipped, so the absence of a call
// proves nothing about it. Use Store.Open to learn the cause.
func ReadFirstBlocks(ctx context.Context, s Store, ids []layout.ChunkID, buf []byte, found func(i int, block []byte)) {
	if s, ok := s.(FirstBlocksReader); ok {
		s.ReadFirstBlocks(ctx, ids, buf, found)
		return
	}
	for i, id := range ids {
		r, err := s.Open(ctx, id, 0, 1)
		if err != nil {
			continue
		}
		var n int
		if frames, ok := r.(FrameReader); ok { // which takes one system call instead of two
			n, err = frames.NextFrame(buf)
			n -= ChecksumSize
		} else {
			n, err = r.Next(buf)
		}
		if _ = r.Close(); err == nil { // the block is verified
			found(i, buf[:n])
		}
	}
}
