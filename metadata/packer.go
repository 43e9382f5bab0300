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

// packsInFlight is how many packs a node has on their way at once. While they
// are, newcomers collect into the next ones: packs grow with load, and an idle
// registry waits for nobody.
const packsInFlight = 2

// maxQueued bounds the commands that wait for a pack. Every one of them has a
// caller, so this is a bound on callers.
const maxQueued = 64 << 10

var errBusy = errors.New("too many commands are waiting")

// outcome is what became of a command. With err the result is not known: the
// command may or may not have been, or still be, applied.
type outcome struct {
	result txn.Result
	err    error
}

// waiting is a command that waits for its outcome.
type waiting struct {
	catalog.Proposal
	ctx  context.Context //nolint:containedctx // of the one caller who waits for this value
	done chan outcome    // room for one
}

func answerAll(pack []*waiting, err error) {
	for _, w := range pack {
		w.done <- outcome{err: err}
	}
}

// packer collects commands of many callers into packs.
type packer struct {
	ctx   context.Context //nolint:containedctx // its life, not a call's
	flush func(pack []*waiting)
	wake  chan struct{}

	serial  func() bool    // reports whether to have only one pack in flight
	turn    chan time.Time // taken for that pack; holds the time until which it may gather commands
	pace    *pace
	arrived chan struct{} // wakes gather

	mu      sync.Mutex
	queue   []*waiting
	pending int // commands whose callers are waiting
	peak    int // the most that were pending since the last pack was taken
}

// newPacker starts workers that call flush, each for one pack at a time, until
// ctx ends. flush must answer every command of its pack.
func newPacker(ctx context.Context, wg *sync.WaitGroup, serial func() bool, pace *pace, flush func([]*waiting)) *packer {
	p := &packer{ctx: ctx, flush: flush, serial: serial, pace: pace, wake: make(chan struct{}, packsInFlight)}
	p.turn, p.arrived = make(chan time.Time, 1), make(chan struct{}, 1)
	p.turn <- time.Time{}
	for range packsInFlight {
		wg.Go(p.work)
	}
	return p
}

func (p *packer) work() {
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

// flushNext flushes the next pack, and reports whether there was one.
func (p *packer) flushNext() bool {
	if !p.serial() {
		return p.flushQueued()
	}
	deadline := <-p.turn
	p.gather(deadline)
	flushed := p.flushQueued()
	if flushed {
		deadline = time.Now().Add(p.pace.gatherTime())
	}
	p.turn <- deadline
	return flushed
}

func (p *packer) flushQueued() bool {
	pack := p.take()
	if len(pack) > 0 {
		p.flush(pack)
	}
	return len(pack) > 0
}

// take removes the next pack from the queue, leaving out callers who left.
func (p *packer) take() (pack []*waiting) {
	p.mu.Lock()
	defer p.mu.Unlock()
	bytes, n := 0, 0
	for _, w := range p.queue {
		size := len(w.Command)
		if len(pack) == txn.MaxPackCommands || len(pack) > 0 && bytes+size > txn.MaxPackBytes {
			break
		}
		n++
		if w.ctx.Err() == nil {
			pack = append(pack, w)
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
	return pack
}

// submit queues commands and waits for all their outcomes.
func (p *packer) submit(ctx context.Context, commands ...catalog.Proposal) []outcome {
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

func (p *packer) leave(commands int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending -= commands
}
