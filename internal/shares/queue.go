package shares

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// A Pool shares a resource among clients, and each request holds its amount as a Lease. This file lets a request
// wait in the pool's queue for more. Each lease has a Use, such as Reading or Writing. The queue counts as making
// progress for a waiter whenever another waiter with the same Use is served.

// MaxQueued limits a wait even if the queue is making progress. The HTTP server cannot notice that a client has
// disconnected while part of its request is still unread. Without this limit, the request of such a client could
// stay in the queue indefinitely.
const MaxQueued = 15 * time.Minute

// NewQueue is like New, but sets the queue timeout: Lease.Queue fails when the queue has made no progress for that
// long.
func NewQueue(total int64, timeout time.Duration) *Pool {
	p := New(total)
	p.SetTimeout(timeout)
	return p
}

// SetTimeout changes the queue timeout, also for the requests that are waiting.
func (p *Pool) SetTimeout(timeout time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timeout.Store(int64(timeout))
	p.wakeWaiters()
}

type noTimeoutKey struct{}

// Patient returns a context that disables the queue timeout, so that Lease.Queue waits for up to MaxQueued even if
// the queue stalls. Use it for a request that would lose work if it failed now. It also suits a request for which
// the node sends keep-alive bytes, so that the client does not time out.
func Patient(ctx context.Context) context.Context {
	return context.WithValue(ctx, noTimeoutKey{}, true)
}

// Queue is like Wait, but waits for as long as the queue makes progress, up to MaxQueued. It fails if the queue
// makes no progress for the pool's timeout.
func (l *Lease) Queue(ctx context.Context, n int64) error {
	if l == nil || ctx.Value(noTimeoutKey{}) != nil {
		return l.Wait(ctx, n, MaxQueued)
	}
	return l.wait(ctx, n, func(w *waiter) time.Duration {
		return min(l.pool.Timeout()-l.pool.stalledFor(w), MaxQueued-time.Since(w.since))
	})
}

// Wait adds n to the lease, and waits up to timeout for it to become available. If n exceeds the size of the pool,
// it takes the whole pool. The error wraps ErrBusy or is ctx.Err().
func (l *Lease) Wait(ctx context.Context, n int64, timeout time.Duration) error {
	if l == nil {
		return nil
	}
	return l.wait(ctx, n, func(w *waiter) time.Duration { return timeout - time.Since(w.since) })
}

// wait implements Wait and Queue. The callback `left` returns the remaining time to wait, and is called with the
// pool's lock held.
func (l *Lease) wait(ctx context.Context, n int64, left func(*waiter) time.Duration) error {
	p := l.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if n = min(n, p.total); p.admits(l, n) && l.try(n) {
		return nil
	}
	if l.held > 0 && l.held+n > p.total-p.total/4 { // a lease can never grow beyond three quarters of the pool, so waiting is pointless
		return p.refuse(n)
	}
	w := p.enqueue(l, n)
	for !w.granted && ctx.Err() == nil {
		d := left(w)
		if d <= 0 || p.closed {
			break
		}
		p.mu.Unlock()
		select {
		case <-w.served:
		case <-time.After(d):
		case <-ctx.Done():
		}
		p.mu.Lock()
	}
	p.totals.Waits++
	p.totals.Waited += time.Since(w.since)
	if w.granted {
		return nil
	}
	p.dequeue(w)
	defer p.serve() // with this waiter gone, the requests behind it may be granted
	if err := ctx.Err(); err != nil {
		return err
	}
	return p.refuse(n)
}

// CloseQueue makes all current and future waits fail with ErrBusy. Requests that can be granted without waiting
// still succeed.
func (p *Pool) CloseQueue() {
	if p.bulk != nil {
		p.bulk.CloseQueue()
		p.turns.CloseQueue()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	p.wakeWaiters()
}

func (p *Pool) wakeWaiters() {
	for _, queue := range p.waiting {
		for _, w := range queue {
			tick.Wake(w.served)
		}
	}
}

func (p *Pool) refuse(n int64) error {
	p.totals.Refused++
	return fmt.Errorf("%w: waited for %d more, with %d of %d in use", ErrBusy, n, p.total-p.free, p.total)
}

// QueueStats describes the queue of a pool.
type QueueStats struct {
	Waiting int           // number of current waiters
	Longest time.Duration // longest time that a current waiter has waited

	Waits   int64         // number of waits that have ended
	Waited  time.Duration // total duration of those waits
	Refused int64
}

// Stats returns the state of the queue.
func (p *Pool) Stats() QueueStats {
	p.mu.Lock()
	defer p.mu.Unlock()
	stats := p.totals
	for _, queue := range p.waiting {
		for _, w := range queue {
			stats.Longest = max(stats.Longest, time.Since(w.since))
		}
	}
	return stats
}

// Waiting returns the length of the queue.
func (p *Pool) Waiting() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.totals.Waiting
}
