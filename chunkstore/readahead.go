package chunkstore

import (
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// The kernel's own read-ahead works in small steps, and assumes that a file is read sequentially. But many chunks
// share one file, so the kernel does not know where a chunk continues. With concurrent readers, a slow drive would
// serve one small step for each reader in turn, and seek every time. To avoid that, each reader asks the kernel to
// load a window into the page cache. A window is a long range of the blocks that the reader needs next.
// A chunk is stored in pieces of eight (pieceBlocks) blocks. The blocks of one piece are contiguous on the drive,
// but consecutive pieces need not be.
const (
	maxWindowBlocks = maxCollected * pieceBlocks
	// driveWindowBlocks is the total size of the windows of all readers of a drive. Each reader gets an equal
	// share, but at least one piece and at most maxWindowBlocks. The total limits the readers' use of the page
	// cache, and how long other I/O waits behind their requests.
	driveWindowBlocks = 96 << 20 / layout.BlockSize
	// maxTurnWait limits how long a reader waits for the semaphore readAhead.turn, before it requests its window
	// without it. The semaphore's holder may be blocked because the drive's request queue is full.
	maxTurnWait = time.Second
)

// readAhead is the state that the readers of a drive share.
type readAhead struct {
	readers atomic.Int64
	// semaphore that a reader holds while it requests a window, so that the reads for one window are adjacent in
	// the drive's request queue
	turn chan struct{}
}

// beginReadAhead requests the first window for a new reader of a slow drive.
func (r *diskReader) beginReadAhead() {
	switch {
	case r.end-r.next > 2:
		r.windowed = true
		r.disk.ahead.readers.Add(1)
		r.readAhead()
	case r.next < r.end:
		// This reader has only one or two blocks to read. When the node is short of memory, a download reads a
		// chunk through many such readers, one after another. To avoid a seek for each of them, the reader whose
		// range includes the first block of a piece requests the whole piece. The next readers then find their
		// blocks in the page cache.
		if piece := (r.end - 1) / pieceBlocks * pieceBlocks; piece >= r.next && r.chunk.adjacentFrames(piece) > 1 {
			r.chunk.request(piece, r.chunk.adjacentFrames(piece))
		}
	}
}

// readAhead requests the next window once at most half a window of requested blocks is left unread.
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
		blocks := min(r.chunk.adjacentFrames(r.requested), r.end-r.requested)
		r.chunk.request(r.requested, blocks)
		r.requested += blocks
	}
}

// request asks the kernel to read blocks that are contiguous on the drive into the page cache. It ignores errors,
// because the read that follows will report them.
func (c *chunk) request(first, blocks int64) {
	at, start := c.locate(first)
	end := start + blocks*MaxFrameSize
	if first+blocks == blockCount(c.size) {
		end = int64(c.units()) * unitSize // include the chunk's metadata, which follows the last block and which Disk.Stat reads
	}
	c.advise(vfs.ReadAhead, at, start, end)
}

// advise gives the kernel a hint about the bytes from start to end, counted from at. It does nothing if the segment
// cannot be opened.
func (c *chunk) advise(hint func(f vfs.File, start, end int64), at place, start, end int64) {
	if s, err := c.segment(at.segment); err == nil {
		if f, err := s.file(); err == nil {
			hint(f, at.offset()+start, at.offset()+end)
		}
	}
}
