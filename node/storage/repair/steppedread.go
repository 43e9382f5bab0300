package repair

import (
	"io"

	"github.com/partstore/partstore/chunkstore"
)

// A spinning drive reads up to 8 MiB ahead for each reader, and a client's request has to wait until that
// read-ahead is done. When healing has slowed down for clients, it therefore requests only stepBlocks blocks of a
// chunk at a time, which limits the read-ahead. Healing counts as slowed down if its window, the number of chunks
// that it may work on at a time (see throttle.go), is below steppedWindow.
const (
	steppedWindow = 8
	stepBlocks    = 8
)

// openRange opens `count` blocks of a chunk, starting at block `first`. If count is negative, the range extends to
// the end of the chunk.
type openRange func(first, count int64) (chunkstore.Reader, error)

// open opens a range of a chunk with the given function: in a single request, or in steps while healing has slowed
// down for clients.
func (h *Healer) open(open openRange, first, count int64) (chunkstore.Reader, error) {
	p := h.cfg.Pacer
	p.mu.Lock()
	// p.making counts the chunks being healed. If it is 0, this read is for a client that waits for a part to be
	// re-encoded (Reinforce), and is not throttled.
	stepped := p.making > 0 && p.currentWindow() < steppedWindow
	p.mu.Unlock()
	if !stepped || count >= 0 && count <= stepBlocks {
		return open(first, count)
	}
	r := &steppedReader{open: open, next: first, left: count}
	if err := r.step(); err != nil {
		return nil, err
	}
	return r, nil
}

// steppedReader reads a range of blocks as a series of short ranges, the steps.
type steppedReader struct {
	chunkstore.Reader // reads the current step
	open              openRange
	next, stepEnd     int64 // numbers of the next block and of the first block after the current step
	left              int64 // blocks left to read; negative means up to the end of the chunk
}

// step opens the next step. If that fails, the reader of the previous step stays open.
func (r *steppedReader) step() error {
	count := int64(stepBlocks)
	if r.left >= 0 {
		count = min(count, r.left)
	}
	next, err := r.open(r.next, count)
	if err != nil {
		return err
	}
	if r.Reader != nil {
		_ = r.Reader.Close() // all blocks of the step have been verified, so an error from Close does not matter
	}
	r.Reader, r.stepEnd = next, r.next+count
	return nil
}

// Next implements chunkstore.Reader.
func (r *steppedReader) Next(buf []byte) (int, error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	if r.next == r.stepEnd {
		if err := r.step(); err != nil {
			return 0, err
		}
	}
	n, err := r.Reader.Next(buf)
	if err == nil {
		r.next, r.left = r.next+1, r.left-1
	}
	return n, err
}
