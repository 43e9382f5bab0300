package chunkstore

import (
	"sync/atomic"
	"time"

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
	// maxTurnWait keeps readers from waiting for one that is stuck in a full queue.
	maxTurnWait = time.Second
)

// readAhead is the state that the readers of a drive share.
type readAhead struct {
	readers atomic.Int64
	turn    chan struct{} // holds a token, which keeps the requests of one window together in the drive's queue
}

// beginReadAhead makes the first request of a reader of a slow drive.
func (r *diskReader) beginReadAhead() {
	switch {
	case r.end-r.next > 2:
		r.windowed = true
		r.disk.ahead.readers.Add(1)
		r.readAhead()
	case r.next < r.end:
		// A download that is short of memory opens a reader for each block or two. That must not cost a seek each.
		if piece := (r.end - 1) / pieceBlocks * pieceBlocks; piece >= r.next && r.chunk.together(piece) > 1 {
			r.chunk.request(piece, r.chunk.together(piece))
		}
	}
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
	if window > pieceBlocks {
		select {
		case shared.turn <- struct{}{}:
			defer func() { <-shared.turn }()
		case <-time.After(maxTurnWait):
		}
	}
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
