package shares

import (
	"context"
	"time"
)

// Patience is how long the queue of a pool from New may stand still before Lease.Queue gives up.
const Patience = 2 * time.Second

// stuckAfter is how long the next one in line waits before others are cut off for him.
const stuckAfter = 100 * time.Millisecond

// growthPause is after how long a lease that has stopped growing, and is still held, lets another one grow.
const growthPause = time.Second

// ownShare is the fraction of the pool's timeout for which the queue stands still before a client's
// own slow requests are cut off for it. They may be slow only because they share its link.
const ownShare = 3

// Lease is what one request has of a pool. A nil Lease is of a pool without end.
type Lease struct {
	pool   *Pool
	client account
	line   Line  // may be nil
	held   int64 // guarded by the pool's lock
	ended  bool  // likewise
}

// Lease returns a Lease, with nothing yet, for the client that ctx is about.
func (p *Pool) Lease(ctx context.Context) *Lease { return p.LeaseFor(ctx, General) }

// LeaseFor is Lease for a particular use.
func (p *Pool) LeaseFor(ctx context.Context, use Use) *Lease {
	who, _ := ctx.Value(partyKey{}).(party)
	return &Lease{pool: p, client: account{who.client, use}, line: who.line}
}

// Try takes n more if it can be had at once, and nobody waits who comes before.
func (l *Lease) Try(n int64) bool {
	if l == nil {
		return true
	}
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	return l.try(n)
}

func (l *Lease) try(n int64) bool {
	p := l.pool
	if first := p.first(); first != nil && p.holds(first.lease.client) <= p.holds(l.client) {
		return false
	}
	if l.ended || !p.allows(l.client, n) {
		return false
	}
	p.move(l, n)
	return true
}

// Return gives n back, or all there is if that is less.
func (l *Lease) Return(n int64) {
	if l != nil {
		l.pool.mu.Lock()
		defer l.pool.mu.Unlock()
		l.giveBack(n)
	}
}

// Keep gives back all but n.
func (l *Lease) Keep(n int64) {
	if l != nil {
		l.pool.mu.Lock()
		defer l.pool.mu.Unlock()
		l.giveBack(l.held - n)
	}
}

// Release gives all back, for good.
func (l *Lease) Release() {
	if l != nil {
		l.pool.mu.Lock()
		defer l.pool.mu.Unlock()
		l.ended = true
		l.giveBack(l.held)
	}
}

func (l *Lease) giveBack(n int64) {
	if n = min(n, l.held); n > 0 {
		l.pool.move(l, -n)
		l.pool.serve()
	}
}
