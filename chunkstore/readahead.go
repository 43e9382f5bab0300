package chunkstore

import (
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// The kernel reads ahead in small steps and by file, so the readers of a slow drive would take
// turns, with a seek for each step. They request long windows of their own range instead.
const (
	maxWindowBlocks = maxCollected * pieceBlocks
	// driveWindowBlocks is divided among the readers of a drive. It limits their use of the page
	// cache, and how long another request waits behind them.
	driveWindowBlocks = 96 << 20 / layout.BlockSize
)

// readAhead is the state that the readers of a drive share.
type readAhead struct {
	readers atomic.Int64
	turn    sync.Mutex // keeps the requests of one window together in the drive's queue
}

// readAhead requests the next window when half of the previous one is left.
func (r *diskReader) readAhead() {
	if !r.windowed || r.requested >= r.end {
		return
	}
	shared := &r.disk.ahead
	window := min(max(driveWindowBlocks/shared.readers.Load(), pieceBlocks), maxWindowBlocks)
	if r.requested-r.next > window/2 {
		return
	}
	shared.turn.Lock()
	defer shared.turn.Unlock()
	for end := min(r.requested+window, r.end); r.requested < end; {
		blocks := min(r.chunk.together(r.requested), r.end-r.requested)
		r.chunk.request(r.requested, blocks)
		r.requested += blocks
	}
}

// request starts to read adjacent blocks. It ignores errors, which the read that follows reports.
func (c *chunk) request(first, blocks int64) {
	at, start := c.locate(first)
	end := start + blocks*MaxFrameSize
	if first+blocks == blockCount(c.size) {
		end = int64(c.units()) * unitSize // with the label, for Stat
	}
	if s, err := c.segment(at.segment); err == nil {
		if f, err := s.file(); err == nil {
			vfs.ReadAhead(f, at.offset()+start, at.offset()+end)
		}
	}
}
