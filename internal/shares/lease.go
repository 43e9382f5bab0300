package shares

import (
	"context"
	"time"
)

// A Pool shares a resource, such as memory, among clients, and each request holds its amount as a Lease. A request
// that cannot get its amount immediately becomes a waiter in the pool's queue. The last free quarter of the pool is
// reserved mainly for clients that hold little. One lease at a time, Pool.growing, may also use that quarter to add
// to what it already holds.

// Patience is the default queue timeout, which New uses. Lease.Queue fails when the queue has made no progress for
// this long.
const Patience = 2 * time.Second

// stuckAfter is how long the queue must make no progress before the pool disconnects slow clients, to free
// capacity for the first waiter.
const stuckAfter = 100 * time.Millisecond

// growthPause is how long the lease in Pool.growing keeps its exclusive right to grow into the pool's last
// quarter, counted from when it last used that right. After that, another lease may take over the right.
const growthPause = time.Second

// ownCutDivisor applies when the first waiter's own client has slow requests that hold capacity. Those requests
// may be slow only because they share the client's network link. The pool therefore disconnects them only after
// the queue has stalled for Pool.timeout/ownCutDivisor, instead of after stuckAfter.
const ownCutDivisor = 3

// Lease is the amount of a Pool that one request holds. A nil Lease is unlimited: every request for more succeeds
// immediately.
type Lease struct {
	pool   *Pool
	client account
	line   Line  // the client's connection; may be nil
	held   int64 // guarded by pool.mu
	ended  bool  // set by Release; guarded by pool.mu
}

// Lease returns an empty Lease whose Use is General. It belongs to the client that was attached to ctx by calling
// With.
func (p *Pool) Lease(ctx context.Context) *Lease { return p.LeaseFor(ctx, General) }

// LeaseFor is like Lease, but for a particular Use, such as Reading or Writing. The pool counts a client's leases
// separately for each Use.
func (p *Pool) LeaseFor(ctx context.Context, use Use) *Lease {
	from, _ := ctx.Value(requesterKey{}).(requester)
	return &Lease{pool: p, client: account{from.client, use}, line: from.line}
}

// Try adds n to the lease without waiting, and reports whether it did. It fails if the pool cannot grant n to this
// client now. It also fails if the queue has a waiter whose client holds no more than this client, because that
// waiter must be served first.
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

// Return gives n back to the pool, or everything that the lease holds if that is less.
func (l *Lease) Return(n int64) {
	if l != nil {
		l.pool.mu.Lock()
		defer l.pool.mu.Unlock()
		l.giveBack(n)
	}
}

// Keep gives everything except n back to the pool.
func (l *Lease) Keep(n int64) {
	if l != nil {
		l.pool.mu.Lock()
		defer l.pool.mu.Unlock()
		l.giveBack(l.held - n)
	}
}

// Release gives everything back to the pool and ends the lease, which must not be used to take more.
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
