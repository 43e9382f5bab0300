package repair

import (
	"io"

	"github.com/partstore/partstore/chunkstore"
)

// A spinning drive reads up to 8 MiB ahead for each reader, and a client's request waits behind all of
// that. While the window is below steppedWindow, healing therefore requests stepBlocks at a time.
const (
	steppedWindow = 8
	stepBlocks    = 8
)

// openRange opens count blocks of a chunk, or all that follow if count is negative.
type openRange func(first, count int64) (chunkstore.Reader, error)

// open opens a range at once, or in steps while clients need the drives.
func (h *Healer) open(open openRange, first, count int64) (chunkstore.Reader, error) {
	p := h.cfg.Pacer
	p.mu.Lock()
	stepped := p.making > 0 && p.currentWindow() < steppedWindow // Reinforce takes no turn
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

// steppedReader reads a range as several short ones.
type steppedReader struct {
	chunkstore.Reader // of the current step
	open              openRange
	next, stepEnd     int64 // block numbers
	left              int64 // blocks; negative: all that follow
}

// step opens the next step. If that fails, the previous one stays open.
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
		_ = r.Reader.Close() // all its blocks are verified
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
