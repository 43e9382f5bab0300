package erasure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer/links"
)

// This file reads a single chunk on behalf of a Reader, which decodes a part. A block is the chunk's shard of one
// stripe. A stream reads several consecutive blocks at a time, and such a group of blocks is called a run.

const (
	// readRun is the default number of blocks in a run. A caller can choose a larger number in Source.Run.
	readRun = 2
	// maxRun is the largest number of blocks in a run. A drive stores that many blocks of a chunk contiguously.
	maxRun = 8
	// sendBlocks is the most blocks that a Reader returns at once, from one call of Next and one of More.
	sendBlocks = 16
	// readRuns is how many runs a stream has buffers for: one that the Reader is using, and one that is being read
	// ahead.
	readRuns = 2
)

// run is the result of one read from a chunk: the chunk's shards of one or more consecutive stripes.
type run struct {
	shards [][]byte // the shards that the Reader has not taken yet
	in     *buffer  // the buffer that holds the shards; nil if there are none
	err    error    // the error that ended the stream after these shards, if any
}

// block is one shard of one stripe, or the error that prevented reading it.
type block struct {
	shard []byte
	in    *buffer
	err   error
}

// stream reads a range of one chunk for a Reader. A goroutine reads ahead and sends the results to the channel
// `runs`. That goroutine uses only the fields `runs` and `link`; the other fields belong to the Reader.
type stream struct {
	index  int
	next   int64 // stripe of the next block to take
	end    int64 // stripe after the last block
	cancel context.CancelFunc
	runs   chan run
	now    run  // the run from which the Reader is taking shards
	late   bool // the next block is overdue, so the Reader should read other chunks too; see hedge.go
	opened time.Time
	waited time.Duration // how long the Reader has recently waited for this stream; Reader.review resets it periodically
	link   links.Tracker
}

// openStream starts reading chunk i, from the stripe numbered `first` up to but not including the stripe numbered
// `end`.
func (r *Reader) openStream(i int, first, end int64) *stream {
	ctx, cancel := context.WithCancel(r.ctx)
	s := &stream{index: i, next: first, end: end, cancel: cancel, runs: make(chan run, readRuns), opened: time.Now()}
	r.engine.chunks.Go(func() {
		for run := range r.readChunk(s.link.Track(ctx), i, first, end) {
			select {
			case s.runs <- run:
				r.wakeUp()
			case <-ctx.Done():
				run.in.release()
				return
			}
		}
	})
	return s
}

// readChunk opens chunk i and yields its blocks in order, as runs. It checks that each block has the right length
// for its stripe. The last run may carry an error.
func (r *Reader) readChunk(ctx context.Context, i int, first, end int64) func(yield func(run) bool) {
	return func(yield func(run) bool) {
		chunk, err := r.src.Open(ctx, i, first, end-first)
		if err != nil {
			yield(run{err: err})
			return
		}
		defer func() { _ = chunk.Close() }() // the data has been verified, so an error from Close does not matter
		using := make(chan struct{}, readRuns)
		for s := first; s < end; {
			select {
			case using <- struct{}{}:
			case <-ctx.Done():
				return
			}
			next := run{in: r.engine.getBuffer(int(min(int64(r.src.Run), end-s)), using)}
			next.shards, err = nextRun(chunk, next.in)
			next.err = r.checkRun(&next, s, err)
			s += int64(len(next.shards))
			if len(next.shards) == 0 {
				next.in.release()
				next.in = nil
			}
			if !yield(next) || next.err != nil {
				return
			}
		}
	}
}

// nextRun reads the next blocks of the chunk into the buffer `in`. It reads one block, or possibly several if
// chunk is a RunReader.
func nextRun(chunk ShardReader, in *buffer) ([][]byte, error) {
	if chunk, ok := chunk.(RunReader); ok {
		return chunk.NextRun(in.data, in.shards[:0])
	}
	n, err := chunk.Next(in.data[:layout.BlockSize])
	if err != nil {
		return nil, err
	}
	return append(in.shards[:0], in.data[:n]), nil
}

// checkRun checks the lengths of the shards in a run that starts at stripe s. If a length is wrong, checkRun
// removes that shard and all later ones, and returns an error. If all lengths are right, it returns err, the error
// from reading the run, with io.EOF turned into an unexpected EOF.
func (r *Reader) checkRun(in *run, s int64, err error) error {
	for i, shard := range in.shards {
		if want := r.shardSize(s + int64(i)); len(shard) != want {
			in.shards = in.shards[:i]
			return fmt.Errorf("block of %d bytes, want %d", len(shard), want)
		}
	}
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("chunk ends early: %w", io.ErrUnexpectedEOF)
	}
	return err
}

// take returns the block of the given stripe if it has arrived, and discards the blocks of earlier stripes. It
// does not wait. The caller must release the block's buffer.
func (s *stream) take(stripe int64) (block, bool) {
	for s.next <= stripe {
		if len(s.now.shards) == 0 && s.now.err == nil {
			select {
			case s.now = <-s.runs:
			default:
				return block{}, false
			}
		}
		s.next++
		if len(s.now.shards) == 0 {
			return block{err: s.now.err}, true
		}
		b := block{shard: s.now.shards[0], in: s.now.in}
		if s.now.shards = s.now.shards[1:]; len(s.now.shards) > 0 {
			b.in.refs++
		} else {
			s.now.in = nil
		}
		if s.next > stripe {
			return b, true
		}
		b.in.release()
	}
	return block{}, false
}

// stop cancels the stream's goroutine without waiting for it, and releases the buffers of unread blocks.
func (s *stream) stop() {
	s.cancel()
	s.now.in.release()
	s.now = run{}
	for {
		select {
		case run := <-s.runs:
			run.in.release()
		default:
			return
		}
	}
}
