package erasure

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/peer/links"
)

// chunkWriter writes one chunk of a part in its own goroutine. Its work consists of steps, of which there are
// three kinds:
//
//   - Writing the chunk's shards of one batch, which is a group of consecutive stripes.
//   - Confirming that the drive accepts the chunk (see Confirmer).
//   - Committing the chunk.
//
// A chunk that fails or is too slow is abandoned, and the write continues without it. Until then, the chunk is
// "good". The type chunkWriters coordinates all chunks of a write. Its mutex, chunkWriters.mu, guards the field
// `err` and all later fields of this struct.
type chunkWriter struct {
	index  int
	cancel context.CancelFunc
	queue  chan *batch   // batches to write, or nil to request a confirmation; large enough that a send never blocks
	commit chan struct{} // sending a value commits the chunk; closing the channel without sending aborts it
	shards [][]byte      // reusable slice for the shards that are being written
	link   links.Tracker

	err  error     // why the chunk was abandoned; nil while it is good
	due  int       // number of steps that have been queued
	done int       // number of steps that have finished
	last time.Time // when the writer last finished a step, or was given a new step while it had none to do

	longest  time.Duration // its longest step while it was good
	excused  time.Time     // when its drive was last known to be busy
	reported bool
	drive    queuedWriter // nil unless the chunk is written to a drive of this node
}

// queuedWriter is implemented by a ShardWriter that shares a queue with the other writers of its drive. QueueMoved
// returns the time at which that queue last made progress.
type queuedWriter interface{ QueueMoved() time.Time }

// maxQueued is the extra time that a step may take before its chunk counts as too slow, if other writers of the
// same drive are making progress.
const maxQueued = 2 * time.Second

// progressed returns the last time that the chunk, or the queue of its drive, made progress.
func (c *chunkWriter) progressed() time.Time {
	if c.drive == nil {
		return c.last
	}
	return links.Latest(c.last, c.drive.QueueMoved())
}

// queued reports whether the chunk appears to be merely waiting behind other writers of its drive. The argument
// `limit` is the time without progress after which a chunk normally counts as too slow. The result is true if the
// drive has made progress within that time, and the chunk itself has made progress within that time plus
// maxQueued.
func (c *chunkWriter) queued(now time.Time, limit time.Duration) bool {
	return now.Sub(c.last) < limit+maxQueued && now.Sub(c.progressed()) < limit
}

func newChunkWriter(i int, s layout.Scheme, cancel context.CancelFunc) *chunkWriter {
	return &chunkWriter{
		index: i, cancel: cancel, last: time.Now(),
		queue: make(chan *batch, maxBatches(s)+1), commit: make(chan struct{}, 1),
	}
}

// run creates the chunk, executes its steps, and commits or aborts it. If the chunk is abandoned, run keeps
// draining the queue in order to release the batches.
func (c *chunkWriter) run(ctx context.Context, all *chunkWriters, create CreateFunc) {
	w, err := create(c.link.Track(ctx), c.index)
	if err != nil {
		all.fail(c, err)
	} else {
		// Abort does nothing after a commit.
		defer w.Abort()
		all.created(c, w)
	}
	var scratch [inFlight]*batch
	for steps := c.take(scratch[:0]); len(steps) > 0; steps = c.take(scratch[:0]) {
		if all.good(c) {
			if err := c.write(w, steps); err != nil {
				all.fail(c, err)
			}
		}
		for _, b := range steps {
			if b != nil {
				b.release()
			}
		}
		// The batches no longer count against the memory pool, so do not keep them alive while the client pauses.
		clear(steps)
		clear(c.shards)
		all.finished(c, len(steps))
	}
	if _, commit := <-c.commit; commit && all.good(c) {
		if err := w.Commit(); err != nil {
			all.fail(c, err)
		}
		all.finished(c, 1)
	}
}

// stepBlocks limits how many blocks (shards) are written to a drive in one call. chunkWriter.take stops combining
// batches once they contain that many blocks of the chunk. For a local drive, the only sign of progress is that a
// call returns, so writing more blocks per call would make a slow drive appear hung.
const stepBlocks = 8

// take waits for the next step, and appends it to the slice `steps` together with any further steps that are
// already queued. It stops after a confirmation, or once it has collected stepBlocks blocks. It appends nothing
// once the queue is closed and empty.
func (c *chunkWriter) take(steps []*batch) []*batch {
	b, open := <-c.queue
	if !open {
		return steps
	}
	steps = append(steps, b)
	for blocks := 0; b != nil && len(steps) < cap(steps); {
		if blocks += b.stripes; blocks >= stepBlocks {
			break
		}
		select {
		case b, open = <-c.queue:
			if !open {
				return steps
			}
			steps = append(steps, b)
		default:
			return steps
		}
	}
	return steps
}

// write writes this chunk's shards of the given batches. If the last element of steps is nil, it then asks for a
// confirmation.
func (c *chunkWriter) write(w ShardWriter, steps []*batch) error {
	c.shards = c.shards[:0]
	for _, b := range steps {
		for i := c.index; b != nil && i < len(b.shards); i += b.of.scheme.Total() {
			c.shards = append(c.shards, b.shards[i])
		}
	}
	if err := writeShards(w, c.shards); err != nil || steps[len(steps)-1] != nil {
		return err
	}
	if c, ok := w.(Confirmer); ok {
		return c.Confirm()
	}
	return nil
}

func writeShards(w ShardWriter, shards [][]byte) error {
	if w, ok := w.(RunWriter); ok && len(shards) > 1 {
		return w.WriteRun(shards)
	}
	for _, shard := range shards {
		if err := w.WriteBlock(shard); err != nil {
			return err
		}
	}
	return nil
}

func (c *chunkWriter) idle() bool { return c.done == c.due }
