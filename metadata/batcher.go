package metadata

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/catalog"
)

// batchesInFlight is how many batches a batcher flushes concurrently. Commands that arrive in the meantime form
// the next batch. Batches therefore grow with the load, and a command on an idle registry is sent immediately.
const batchesInFlight = 2

// maxQueued limits the number of commands that wait for a batch. Each command has a blocked caller, so this also
// limits the number of such callers.
const maxQueued = 64 << 10

var errBusy = errors.New("too many commands are waiting")

// outcome is the result of a command. If err is set, the caller must assume that the command may have been
// applied, or may still be applied later.
type outcome struct {
	result txn.Result
	err    error
}

// waiting is a submitted command whose caller waits for the outcome.
type waiting struct {
	catalog.Proposal
	ctx  context.Context //nolint:containedctx // the context of the caller that submitted the command
	done chan outcome    // has capacity 1, so sending the outcome never blocks
}

func answerAll(batch []*waiting, err error) {
	for _, w := range batch {
		w.done <- outcome{err: err}
	}
}

// batcher collects the commands of concurrent callers into batches. Each node's copy of the registry has two
// batchers: Raft.local appends each batch to the log as one entry, and Raft.remote forwards each batch to the
// leader. In both cases, that step is called flushing the batch.
//
// A batcher normally flushes several batches concurrently. In a single-node cluster, Raft.local is in serial mode,
// and flushes one batch at a time. Before each batch it may then wait briefly for more commands; see gather in
// batcher_gather.go.
type batcher struct {
	ctx   context.Context //nolint:containedctx // limits the lifetime of the batcher, not of one call
	flush func(batch []*waiting)
	wake  chan struct{}

	serial func() bool // reports whether the batcher is in serial mode
	// turn is a lock that lets only one worker flush at a time in serial mode. A worker takes the lock by
	// receiving the channel's single value, which is the deadline to pass to gather. After the flush, the worker
	// releases the lock by sending the deadline for the next batch.
	turn    chan time.Time
	latency *appendLatency
	arrived chan struct{} // tells gather that a command was queued

	mu      sync.Mutex
	queue   []*waiting
	pending int // the number of commands, queued or being flushed, whose callers still wait for the outcome
	// the largest number of commands that were queued or being flushed at the same time since the last batch was
	// taken from the queue; gather waits until that many are queued
	peak int
}

// newBatcher starts workers that call flush with one batch at a time, until ctx ends. flush must send an outcome
// for every command in the batch.
func newBatcher(ctx context.Context, wg *sync.WaitGroup, serial func() bool, latency *appendLatency, flush func([]*waiting)) *batcher {
	p := &batcher{ctx: ctx, flush: flush, serial: serial, latency: latency, wake: make(chan struct{}, batchesInFlight)}
	p.turn, p.arrived = make(chan time.Time, 1), make(chan struct{}, 1)
	p.turn <- time.Time{}
	for range batchesInFlight {
		wg.Go(p.work)
	}
	return p
}

func (p *batcher) work() {
	for {
		select {
		case <-p.wake:
		case <-p.ctx.Done():
			return
		}
		for p.flushNext() {
		}
	}
}

// flushNext flushes the next batch, and reports whether there was one.
func (p *batcher) flushNext() bool {
	if !p.serial() {
		return p.flushQueued()
	}
	deadline := <-p.turn
	p.gather(deadline)
	flushed := p.flushQueued()
	if flushed {
		deadline = time.Now().Add(p.latency.gatherTime())
	}
	p.turn <- deadline
	return flushed
}

func (p *batcher) flushQueued() bool {
	batch := p.take()
	if len(batch) > 0 {
		p.flush(batch)
	}
	return len(batch) > 0
}

// take removes the next batch from the queue. It drops commands whose callers have stopped waiting.
func (p *batcher) take() (batch []*waiting) {
	p.mu.Lock()
	defer p.mu.Unlock()
	bytes, n := 0, 0
	for _, w := range p.queue {
		size := len(w.Command)
		if len(batch) == txn.MaxBatchCommands || len(batch) > 0 && bytes+size > txn.MaxBatchBytes {
			break
		}
		n++
		if w.ctx.Err() == nil {
			batch = append(batch, w)
			bytes += size
		}
	}
	p.peak = len(p.queue)
	clear(p.queue[:n])
	p.queue = p.queue[n:]
	if len(p.queue) == 0 {
		p.queue = nil
	} else {
		tick.Wake(p.wake)
	}
	return batch
}

// submit queues commands and waits for all their outcomes.
func (p *batcher) submit(ctx context.Context, commands ...catalog.Proposal) []outcome {
	all := make([]*waiting, len(commands))
	for i, c := range commands {
		all[i] = &waiting{ctx: ctx, Proposal: c, done: make(chan outcome, 1)}
	}
	p.mu.Lock()
	if len(p.queue)+len(all) > maxQueued {
		p.mu.Unlock()
		answerAll(all, errBusy)
	} else {
		p.queue = append(p.queue, all...)
		p.pending += len(all)
		p.peak = max(p.peak, p.pending)
		tick.Wake(p.wake)
		tick.Wake(p.arrived)
		p.mu.Unlock()
		defer p.leave(len(all))
	}
	outcomes := make([]outcome, len(all))
	for i, w := range all {
		select {
		case outcomes[i] = <-w.done:
		case <-ctx.Done():
			outcomes[i].err = ctx.Err()
		case <-p.ctx.Done():
			outcomes[i].err = context.Cause(p.ctx)
		}
	}
	return outcomes
}

func (p *batcher) leave(commands int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending -= commands
}
