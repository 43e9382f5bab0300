package erasure

import (
	"sync"

	"github.com/partstore/partstore/internal/layout"
)

// buffer is pooled memory for consecutive blocks (shards) that are read from one chunk. It has one owner at a
// time, so it needs no lock. The first owner is the goroutine that reads the chunk, which then passes the buffer
// to the Reader that decodes the part.
type buffer struct {
	data   []byte
	shards [][]byte      // reusable slice for the blocks in data
	refs   int           // reference count
	using  chan struct{} // semaphore that limits how many buffers the reading goroutine has in use; may be nil
	pool   *sync.Pool
}

// getBuffer returns a buffer for the given number of blocks, with one reference. The argument `using` is a
// semaphore, or nil. The caller must already have acquired that semaphore by sending a value on it. Dropping the
// buffer's last reference releases the semaphore.
func (e *Engine) getBuffer(blocks int, using chan struct{}) *buffer {
	pool := &e.buffers[blocks]
	b, ok := pool.Get().(*buffer)
	if !ok {
		b = &buffer{data: make([]byte, blocks*layout.BlockBufferSize), shards: make([][]byte, 0, blocks), pool: pool}
	}
	b.refs, b.using = 1, using
	return b
}

// release drops a reference, and returns the buffer to its pool after the last one. It does nothing if b is nil.
func (b *buffer) release() {
	if b == nil {
		return
	}
	if b.refs--; b.refs > 0 {
		return
	}
	if b.using != nil {
		<-b.using
	}
	b.using = nil
	b.pool.Put(b)
}
