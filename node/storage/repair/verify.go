package repair

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

func (h *Healer) verify(ctx context.Context, l layout.Layout, i int) error {
	return Verify(ctx, h.cfg.Store, l.Chunk(i), l.Scheme.ChunkSize(l.Size))
}

// One in every readBackEvery rebuilt chunks is read back and verified. Reading all of them would halve the speed
// of a spinning drive.
const readBackEvery = 64

// readBack selects the rebuilt chunks that are read back from the drive and verified. It normally selects one in
// readBackEvery. Once a chunk that was read back has turned out to be corrupt, it selects every chunk. A chunk
// that is not selected is trusted once it is synced, like the chunks of an upload.
type readBack struct {
	chunks atomic.Int64
	failed atomic.Bool
}

func (r *readBack) due() bool { return r.chunks.Add(1)%readBackEvery == 1 || r.failed.Load() }

// note records the result of reading a chunk back, and returns err unchanged.
func (r *readBack) note(err error) error {
	if errors.Is(err, chunkstore.ErrCorrupt) {
		r.failed.Store(true)
	}
	return err
}

// Verify reads a whole chunk. It checks the header, the label (the metadata stored with the chunk) and every
// block. It also checks the size of the payload, which must be `want` bytes. For any kind of damage, the error
// wraps chunkstore.ErrCorrupt.
func Verify(ctx context.Context, s chunkstore.Store, id layout.ChunkID, want int64) (err error) {
	r, err := s.Open(ctx, id, 0, -1)
	if err != nil {
		return err
	}
	if err := errors.Join(readWhole(r, id, want, func([]byte) error { return nil }), r.Close()); err != nil {
		return err
	}
	// Stat verifies the label. It comes last to avoid a seek, because the label is stored after the blocks.
	_, err = s.Stat(ctx, id)
	return err
}

// readRun is the maximum number of blocks that are read at a time.
const readRun = 4

var runs = sync.Pool{New: func() any { return new([readRun * layout.BlockBufferSize]byte) }}

// readWhole passes each block of a chunk to the function `take`, and finally checks that the chunk's size is
// `want` bytes. The reader verifies the checksums.
func readWhole(r chunkstore.Reader, id layout.ChunkID, want int64, take func(block []byte) error) error {
	buf := runs.Get().(*[readRun * layout.BlockBufferSize]byte)
	defer runs.Put(buf)
	var run [readRun][]byte
	var size int64
	for {
		blocks, err := nextRun(r, buf[:], run[:0])
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		for _, block := range blocks {
			if err := take(block); err != nil {
				return err
			}
			size += int64(len(block))
		}
	}
	if size != want {
		return fmt.Errorf("chunk %s has %d bytes, expected %d: %w", id, size, want, chunkstore.ErrCorrupt)
	}
	return nil
}

// nextRun reads as many blocks as the reader can return at once.
func nextRun(r chunkstore.Reader, buf []byte, dst [][]byte) ([][]byte, error) {
	if r, ok := r.(chunkstore.RunReader); ok {
		return r.NextRun(buf, dst)
	}
	n, err := r.Next(buf[:layout.BlockSize])
	if err != nil {
		return nil, err
	}
	return append(dst, buf[:n]), nil
}
