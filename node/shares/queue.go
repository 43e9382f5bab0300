package shares

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// MaxQueued ends a wait although the queue moves. A client that has left cannot be noticed behind the
// unread part of its request.
const MaxQueued = 15 * time.Minute

// NewQueue is New for a pool whose Lease.Queue gives up when the queue has stood still for timeout.
func NewQueue(total int64, timeout time.Duration) *Pool {
	p := New(total)
	p.timeout = timeout
	return p
}

type patientKey struct{}

// Patient returns a context for a client that is kept from giving up. It also waits in a queue that
// stands still.
func Patient(ctx context.Context) context.Context { return context.WithValue(ctx, patientKey{}, true) }

// Queue is Wait for as long as the queue moves: the pool's timeout starts again each time that a
// waiting lease of the same Use is served.
func (l *Lease) Queue(ctx context.Context, n int64) error {
	if l == nil || ctx.Value(patientKey{}) != nil {
		return l.Wait(ctx, n, MaxQueued)
	}
	return l.wait(ctx, n, func(w *wait) time.Duration {
		return min(l.pool.timeout-l.pool.standstill(w), MaxQueued-time.Since(w.since))
	})
}

// Wait takes n more, or all there is if that is less, and waits for it no longer than
// patience. The error wraps ErrBusy or is that of ctx.
func (l *Lease) Wait(ctx context.Context, n int64, patience time.Duration) error {
	if l == nil {
		return nil
	}
	return l.wait(ctx, n, func(w *wait) time.Duration { return patience - time.Since(w.since) })
}

// wait waits until no time is left. It calls left with the pool's lock held.
func (l *Lease) wait(ctx context.Context, n int64, left func(*wait) time.Duration) error {
	p := l.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if n = min(n, p.total); p.admits(l, n) && l.try(n) {
		return nil
	}
	if l.held > 0 && l.held+n > p.total-p.total/4 { // it would wait for itself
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
	p.leave(w)
	defer p.serve() // it may have stood before others
	if err := ctx.Err(); err != nil {
		return err
	}
	return p.refuse(n)
}

// CloseQueue refuses all that wait, now and later.
func (p *Pool) CloseQueue() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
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
	Waiting int           // now
	Longest time.Duration // of those waits

	Waits   int64         // that have ended
	Waited  time.Duration // their sum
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
