package metadata

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// maxRounds is how many rounds may be in flight.
	maxRounds = 8

	// slowRound is the duration from which rounds overlap, if no recent one was faster.
	slowRound = 4 * time.Millisecond

	// lateRound is the longest that one round delays the next, as when its packet was lost.
	lateRound = 50 * time.Millisecond
)

// rounds shares one question among many callers. A caller joins the round that
// has not begun yet, never the one that is under way: the answer it gets was
// asked for after it came.
//
// Fast rounds run one at a time, so that many callers share each. Slow rounds overlap, and may
// end in any order.
type rounds[T any] struct {
	ctx  context.Context //nolint:containedctx // its life, not a call's
	ask  func(ctx context.Context) (T, error)
	wake chan struct{}
	due  *time.Timer // fires when the next round should overlap those in flight

	mu      sync.Mutex
	next    *round[T] // nil: nobody waits
	newest  *round[T] // the last to begin; nil once it has ended
	running int
	took    [16]time.Duration // of the last successful rounds, in a ring
	ended   uint64            // how many succeeded
}

type round[T any] struct {
	began  time.Time
	done   chan struct{}
	answer T
	err    error
}

// newRounds starts asking until ctx ends. Calls of ask may be concurrent.
func newRounds[T any](ctx context.Context, wg *sync.WaitGroup, ask func(context.Context) (T, error)) *rounds[T] {
	r := &rounds[T]{ctx: ctx, ask: ask, wake: make(chan struct{}, 1), due: time.NewTimer(lateRound)}
	r.due.Stop()
	wg.Go(r.run)
	wg.Go(func() { r.overlap(wg) })
	return r
}

// run asks one round after the other.
func (r *rounds[T]) run() {
	for {
		select {
		case <-r.wake:
			r.askNext()
		case <-r.ctx.Done():
			return
		}
	}
}

// overlap starts the rounds that are due while run is busy.
func (r *rounds[T]) overlap(wg *sync.WaitGroup) {
	slots := make(chan struct{}, maxRounds-1)
	for {
		slots <- struct{}{}
		select {
		case <-r.due.C:
			wg.Go(func() {
				r.askNext()
				<-slots
			})
		case <-r.ctx.Done():
			return
		}
	}
}

// askNext runs the next round, if a caller waits for it.
func (r *rounds[T]) askNext() {
	r.mu.Lock()
	now := r.next
	if now == nil {
		r.mu.Unlock()
		return
	}
	r.next, r.newest, now.began = nil, now, time.Now()
	r.running++
	r.due.Stop()
	r.mu.Unlock()

	now.answer, now.err = r.ask(r.ctx)

	r.mu.Lock()
	r.running--
	if now.err == nil {
		r.took[r.ended%uint64(len(r.took))] = time.Since(now.began)
		r.ended++
	}
	if r.newest == now {
		r.newest = nil
		r.schedule()
	}
	r.mu.Unlock()
	close(now.done)
}

// schedule sets when the next round is due. It needs r.mu.
func (r *rounds[T]) schedule() {
	switch {
	case r.next == nil || r.running == 0:
	case r.newest == nil: // it overtook the rounds in flight
		r.due.Reset(0)
	default:
		r.due.Reset(r.spacing() - time.Since(r.newest.began))
	}
}

// spacing is the time between the starts of overlapping rounds. It uses the fastest recent round,
// because a long link slows every round and a busy CPU only some. It needs r.mu.
func (r *rounds[T]) spacing() time.Duration {
	recent := r.took[:min(r.ended, uint64(len(r.took)))]
	if len(recent) == 0 || slices.Min(recent) < slowRound {
		return lateRound
	}
	return min(slices.Min(recent)/maxRounds, lateRound)
}

// join takes part in the next round.
func (r *rounds[T]) join(ctx context.Context) (T, error) {
	r.mu.Lock()
	if r.next == nil {
		r.next = &round[T]{done: make(chan struct{})}
		r.schedule()
	}
	mine := r.next
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default: // already awake, and it looks at next after us
	}
	var zero T
	select {
	case <-mine.done:
		return mine.answer, mine.err
	case <-ctx.Done():
		return zero, ctx.Err()
	case <-r.ctx.Done():
		return zero, context.Cause(r.ctx)
	}
}
