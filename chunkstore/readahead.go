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
	// manyReaders is the number of readers from which windows pass through Disk.queueRead. A reader then waits for its
	// window, while the others keep the drive working.
	manyReaders = 5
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
		if r.disk.ahead.readers.Add(1) < manyReaders { // Open must not wait for I/O
			r.requestWindow(min(r.next+maxWindowBlocks, r.end))
		}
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
	readers := r.disk.ahead.readers.Load()
	window := min(max(driveWindowBlocks/readers, pieceBlocks), maxWindowBlocks)
	if r.requested-r.next > window/2 {
		return
	}
	if end := min(r.requested+window, r.end); readers < manyReaders {
		r.requestWindow(end)
	} else {
		r.loadWindow(end)
	}
}

// requestWindow requests the pieces up to the block number end.
func (r *diskReader) requestWindow(end int64) {
	if shared := &r.disk.ahead; end-r.requested > pieceBlocks {
		select {
		case shared.turn <- struct{}{}:
			defer func() { <-shared.turn }()
		case <-time.After(maxTurnWait):
		}
	}
	r.requested = r.hintPieces(vfs.ReadAhead, r.requested, end)
}

// loadWindow is like requestWindow, but holds a place in the drive's queue until the data has arrived. It ignores
// errors, because the read that follows will report them.
func (r *diskReader) loadWindow(end int64) {
	at, offset := r.chunk.locate(end - 1)
	s, err := r.chunk.segment(at.segment)
	if err != nil {
		return
	}
	_ = r.disk.queueRead(r.ctx, s, at.offset()+offset+r.blockSize(end-1), func() error {
		first := r.requested
		r.requestWindow(end)
		r.hintPieces(vfs.AwaitReadAhead, first, end)
		return nil
	})
}

// hintPieces passes the reader's blocks from first to the end of the piece that contains block end-1 to hint. It returns
// the number of the next block.
func (r *diskReader) hintPieces(hint func(f vfs.File, start, end int64), first, end int64) int64 {
	for first < end {
		blocks := min(r.chunk.adjacentFrames(first), r.end-first)
		r.chunk.hintBlocks(hint, first, blocks)
		first += blocks
	}
	return first
}

// request asks the kernel to read blocks that are contiguous on the drive into the page cache. It ignores errors,
// because the read that follows will report them.
func (c *chunk) request(first, blocks int64) { c.hintBlocks(vfs.ReadAhead, first, blocks) }

func (c *chunk) hintBlocks(hint func(f vfs.File, start, end int64), first, blocks int64) {
	at, start := c.locate(first)
	end := start + blocks*MaxFrameSize
	if first+blocks == blockCount(c.size) {
		end = int64(c.units()) * unitSize // include the chunk's metadata, which follows the last block and which Disk.Stat reads
	}
	c.advise(hint, at, start, end)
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
