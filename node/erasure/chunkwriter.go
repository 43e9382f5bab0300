package erasure

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/internal/links"
)

// chunkWriter writes one chunk: a goroutine with a queue of batches. The second block
// of fields is guarded by chunkWriters.mu.
type chunkWriter struct {
	index  int
	cancel context.CancelFunc
	queue  chan *batch   // nil: confirm; holds all there can be, so a send never blocks
	commit chan struct{} // one value: commit; closed without: abort
	shards [][]byte      // that are being written
	link   links.Tracker

	err  error     // why the chunk was given up; nil while it is good
	due  int       // steps handed over: batches, a confirmation, the commit
	done int       // steps finished
	last time.Time // when it last finished one, or was given one while idle

	reported bool
	drive    queuedWriter // nil unless the chunk is on this node
}

// queuedWriter is a ShardWriter that waits in line with the other writers of its drive.
type queuedWriter interface{ QueueMoved() time.Time }

// maxQueued is for how long the progress of other writers of its drive excuses a chunk.
const maxQueued = 2 * time.Second

// progressed returns the last progress of the chunk, or of the queue that it may be waiting in.
func (c *chunkWriter) progressed() time.Time {
	if c.drive == nil {
		return c.last
	}
	return links.Latest(c.last, c.drive.QueueMoved())
}

// queued reports whether the chunk's drive is busy, and has made progress within limit.
func (c *chunkWriter) queued(now time.Time, limit time.Duration) bool {
	return now.Sub(c.last) < limit+maxQueued && now.Sub(c.progressed()) < limit
}

func newChunkWriter(i int, s layout.Scheme, cancel context.CancelFunc) *chunkWriter {
	return &chunkWriter{
		index: i, cancel: cancel, last: time.Now(),
		queue: make(chan *batch, maxBatches(s)+1), commit: make(chan struct{}, 1),
	}
}

// run owns the chunk from creation to commit or abort. One that was given up keeps
// draining its queue, so that the batches are free again.
func (c *chunkWriter) run(ctx context.Context, all *chunkWriters, create CreateFunc) {
	w, err := create(c.link.Track(ctx), c.index)
	if err != nil {
		all.fail(c, err)
	} else {
		// Abort does nothing after a commit.
		defer w.Abort()
		all.created(c, w)
	}
	var room [inFlight]*batch
	for steps := c.take(room[:0]); len(steps) > 0; steps = c.take(room[:0]) {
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
		all.finished(c, len(steps))
	}
	if _, commit := <-c.commit; commit && all.good(c) {
		if err := w.Commit(); err != nil {
			all.fail(c, err)
		}
		all.finished(c, 1)
	}
}

// stepBlocks limits what is written at once. A local drive shows progress only after a whole write,
// so a longer one would make a slow drive look frozen.
const stepBlocks = 8

// take waits for a step and takes those that wait behind it along, up to a confirmation or
// stepBlocks. It returns none once the queue has ended.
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

// write writes the chunk's shards of batches; in place of the last one there may be
// a confirmation.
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
