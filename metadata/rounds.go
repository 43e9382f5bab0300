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

	// slowRound decides whether rounds overlap. If every recent round took at least this long, a new round starts
	// before the previous one has ended.
	slowRound = 4 * time.Millisecond

	// lateRound is the longest time that the next round waits for a round in flight. It limits the delay that one
	// late response causes, for example after a lost packet.
	lateRound = 50 * time.Millisecond
)

// rounds lets concurrent callers share one request to another node, such as a request for the leader's commit
// index. The function `ask` makes the request, and each call of that function is a round. A caller always joins
// the next round, never one that is in progress. The result that it gets was therefore requested after it called
// join, which linearizable reads require.
//
// Fast rounds run one at a time, so that many callers share each. Slow rounds overlap, so that callers need not
// wait for the previous round. Overlapping rounds may end in any order.
type rounds[T any] struct {
	ctx  context.Context //nolint:containedctx // limits the lifetime of the goroutines, not of one call
	ask  func(ctx context.Context) (T, error)
	wake chan struct{}
	due  *time.Timer // fires when the next round should start although others are in flight

	mu      sync.Mutex
	next    *round[T] // the round that new callers join; nil if no caller is waiting
	newest  *round[T] // the round that began last; nil once it has ended
	running int
	took    [16]time.Duration // a ring buffer with the durations of the latest successful rounds
	ended   uint64            // the total number of successful rounds
}

type round[T any] struct {
	began  time.Time
	done   chan struct{}
	answer T
	err    error
}

// newRounds starts goroutines that run rounds on demand until ctx ends. Calls of ask may be concurrent.
func newRounds[T any](ctx context.Context, wg *sync.WaitGroup, ask func(context.Context) (T, error)) *rounds[T] {
	r := &rounds[T]{ctx: ctx, ask: ask, wake: make(chan struct{}, 1), due: time.NewTimer(lateRound)}
	r.due.Stop()
	wg.Go(r.run)
	wg.Go(func() { r.overlap(wg) })
	return r
}

// run runs rounds one at a time.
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

// overlap starts additional rounds, whenever the timer r.due fires while other rounds are in flight.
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

// schedule sets the timer for the next overlapping round. The caller holds r.mu.
func (r *rounds[T]) schedule() {
	switch {
	case r.next == nil || r.running == 0:
	case r.newest == nil: // the newest round has ended while older ones are still in flight
		r.due.Reset(0)
	default:
		r.due.Reset(r.spacing() - time.Since(r.newest.began))
	}
}

// spacing returns the time between the starts of overlapping rounds. Overlapping helps against network latency,
// but not against a busy CPU. Network latency slows every round, whereas a busy CPU slows only some, so the
// spacing is based on the fastest recent round. The caller holds r.mu.
func (r *rounds[T]) spacing() time.Duration {
	recent := r.took[:min(r.ended, uint64(len(r.took)))]
	if len(recent) == 0 || slices.Min(recent) < slowRound {
		return lateRound
	}
	return min(slices.Min(recent)/maxRounds, lateRound)
}

// join waits for the next round and returns its result.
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
	default: // r.wake already holds a signal; when run receives it, run will find this caller's round in r.next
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
