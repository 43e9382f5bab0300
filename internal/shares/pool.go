// Package shares divides a node's resources, such as memory, among its clients, so that one client
// cannot exhaust them.
package shares

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// ErrBusy reports that a request was refused because too much of the pool is in use.
var ErrBusy = errors.New("the node is busy")

// Client identifies a client by its user and its network address. The pool keeps one total for each user and one
// for each address. A client counts as holding the smaller of its user's total and its address's total. A client
// that shares only a user or only an address with a greedy client is therefore not penalized.
type Client struct {
	User    string     // empty if the request has no authenticated user
	Address netip.Addr // zero for work that the node does for itself
}

// Use is the purpose of a lease. The pool counts what a client holds separately for each Use, and gives the client
// a separate queue for each Use. A download therefore does not wait behind the same client's uploads. Likewise,
// memory that a request holds as General, for example to parse its form, does not count toward the client's total
// when the request then needs memory for Writing.
type Use uint8

// The values of Use.
const (
	General Use = iota
	Reading
	Writing
	bulk // see Pool.ReserveBulk
	uses
)

// account is the combination of a client and a Use. The pool tracks held amounts and waiters per account.
type account struct {
	Client
	use Use
}

func (a account) user() account    { return account{Client{User: a.User}, a.use} }
func (a account) address() account { return account{Client{Address: a.Address}, a.use} }

// Line is a client's network connection. A client with a slow connection holds its leases for a long time, so a
// Pool may disconnect it when other requests are waiting.
type Line interface {
	// Slow reports whether the connection may be cut for being slow. That is the case if the node is waiting for
	// the client to send or receive data, and the client is below the minimum transfer rate.
	Slow() bool
	// Cut closes the connection, so that the request releases its leases.
	Cut()
}

type requester struct {
	client Client
	line   Line
}

type requesterKey struct{}

// With returns a context that attributes leases to the client c, whose connection is line. line may be nil.
func With(ctx context.Context, c Client, line Line) context.Context {
	if c.Address.Is6() { // a single IPv6 host can use a whole /64 network
		network, _ := c.Address.Prefix(64) // never fails
		c.Address = network.Addr()
	}
	return context.WithValue(ctx, requesterKey{}, requester{c, line})
}

// WithoutLine returns a context with the same client but no Line. The pool never disconnects a client because of
// leases that were created with it.
func WithoutLine(ctx context.Context) context.Context {
	from, _ := ctx.Value(requesterKey{}).(requester)
	return context.WithValue(ctx, requesterKey{}, requester{client: from.client})
}

// Pool shares a fixed amount of a resource, such as bytes of memory, among clients. Requests hold parts of it as
// Leases. A request that cannot get its amount immediately becomes a waiter in a queue. A Pool is safe for
// concurrent use.
//
// Any client may take from the pool as long as a quarter of it stays free. A client may take from this last
// quarter only if it holds nothing yet, or if what it holds plus what it asks for is at most a quarter of the free
// amount. This keeps capacity available for the next client.
//
// Among the waiters, the one whose client holds the least is served first. If that waiter's request does not fit
// yet, smaller requests behind it wait too, so that a large request does not starve. If the queue stalls, the pool
// disconnects slow clients that hold at least as much as the first waiter's client. It starts with the client that
// holds the most, and stops when enough will be freed for the first waiter.
//
// A lease grows when it asks for more while already holding some. Growing leases could deadlock, each waiting for
// another to finish and release its amount. Two rules prevent that. Growing leases are served before new leases of
// the same client. And one growing lease at a time may use the last quarter, so that it can finish.
type Pool struct {
	total   int64
	timeout atomic.Int64 // see Timeout
	bulk    *Pool        // the queue of ReserveBulk
	turns   *Pool        // the queue of AwaitTurn

	mu             sync.Mutex
	free           int64
	users          map[account]int64 // total held by each user; the next field has the total held by each network address
	addresses      map[account]int64
	waiting        map[account][]*waiter // the waiters of each account, in the order in which they are served
	growing        *Lease                // the one growing lease that may use the last quarter, or nil
	grown          time.Time             // when that lease last used this right
	general        int64                 // total held by leases with Use General
	moved          [uses]time.Time       // for each Use, when a waiter was last served
	totals         QueueStats            // the queue's statistics; the field Longest is unset, because Stats computes it
	arrivals       int64                 // number of waiters ever queued, from which each gets its sequence number
	lines          map[*Lease]bool       // the non-empty leases that have a Line; the value is true once the Line has been cut
	checkScheduled bool                  // a timer will call checkQueue
	closed         bool                  // set by CloseQueue; requests then fail instead of waiting
}

// waiter is a request in the queue for n more units. Its fields are guarded by Pool.mu.
type waiter struct {
	lease   *Lease
	n       int64
	number  int64
	since   time.Time
	served  chan struct{}
	granted bool
}

// New returns a Pool of the given size with the default queue timeout.
func New(total int64) *Pool {
	p := newPool(total)
	p.bulk, p.turns = newPool(total/4), newTurns()
	return p
}

func newPool(total int64) *Pool {
	p := &Pool{
		total: total, free: total,
		users: map[account]int64{}, addresses: map[account]int64{}, waiting: map[account][]*waiter{}, lines: map[*Lease]bool{},
	}
	p.timeout.Store(int64(Patience))
	return p
}

// Timeout returns how long the queue may stall before Lease.Queue fails.
func (p *Pool) Timeout() time.Duration { return time.Duration(p.timeout.Load()) }

// Total returns the size of the pool.
func (p *Pool) Total() int64 { return p.total }

// Free returns the amount that no lease holds.
func (p *Pool) Free() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.free
}

// Ample reports whether at least half of the pool is free. Callers may then keep optional buffers that only
// improve speed.
func (p *Pool) Ample() bool { return p.Free() >= p.total/2 }

func (p *Pool) holds(c account) int64 { return min(p.users[c.user()], p.addresses[c.address()]) }

// allows reports whether the account may take n more now, by the rule for the last quarter that is described at
// Pool.
func (p *Pool) allows(c account, n int64) bool {
	held := p.holds(c)
	return n <= p.free && (held == 0 || p.free-n >= p.total/4 || held+n <= p.free/4)
}

// admits is like Pool.allows, but has two more conditions for a lease that is growing. An eighth of the pool must
// stay free, and the total of all General leases plus n must not exceed half of the pool. nextGrowing lets one
// lease at a time ignore these conditions, and they keep capacity in reserve so that this lease can finish.
func (p *Pool) admits(l *Lease, n int64) bool {
	return p.allows(l.client, n) && (l.held == 0 || p.free-n >= p.total/8 && p.general+n <= p.total/2)
}

// move transfers n from the pool to a lease, or back to the pool if n is negative.
func (p *Pool) move(l *Lease, n int64) {
	l.held += n
	if p.free -= n; l.client.use == General {
		p.general += n
	}
	add(p.users, l.client.user(), n)
	add(p.addresses, l.client.address(), n)
	if l.held == 0 && p.growing == l {
		p.growing = nil
	}
	if l.held == 0 {
		delete(p.lines, l)
	} else if l.line != nil && l.held == n { // the lease was empty until now
		p.lines[l] = false
	}
}

func add[K comparable](m map[K]int64, k K, n int64) {
	if m[k] += n; m[k] == 0 {
		delete(m, k)
	}
}

// enqueue adds a waiter for l to the queue, and then serves the queue, which may grant the request immediately.
func (p *Pool) enqueue(l *Lease, n int64) *waiter {
	p.arrivals++
	w := &waiter{lease: l, n: n, number: p.arrivals, since: time.Now(), served: make(chan struct{}, 1)}
	queue := p.waiting[l.client]
	at := len(queue)
	if l == p.growing {
		at = 0
	} else if l.held > 0 {
		for at > 0 && queue[at-1].lease.held == 0 {
			at--
		}
	}
	p.waiting[l.client] = slices.Insert(queue, at, w)
	p.totals.Waiting++
	p.serve()
	p.scheduleCheck()
	return w
}

// serve grants the requests of waiters in order of priority, until no further one can be granted.
func (p *Pool) serve() {
	for len(p.waiting) > 0 {
		w := p.first()
		if !p.admits(w.lease, w.n) {
			if w = p.nextGrowing(); w == nil {
				return
			}
			p.growing, p.grown = w.lease, time.Now()
		}
		p.move(w.lease, w.n)
		p.dequeue(w)
		w.granted, p.moved[w.lease.client.use] = true, time.Now()
		close(w.served)
	}
}

// nextGrowing returns a waiter whose lease may grow although Pool.admits refuses it, or nil. It considers the
// first waiter of each account, if that waiter's lease already holds something and its request fits into the free
// amount. A lease may grow beyond half of the pool only if Pool.allows returns true for the request.
//
// If the lease p.growing is among these candidates, it is chosen. Another lease is chosen only if p.growing is
// nil, or if p.growing has not grown for growthPause and a quarter of the pool is free. The choice is then the
// candidate that has waited longest.
func (p *Pool) nextGrowing() (next *waiter) {
	vacant := p.growing == nil || time.Since(p.grown) >= growthPause && p.free >= p.total/4
	for _, queue := range p.waiting {
		w := queue[0]
		switch l := w.lease; {
		case l.held == 0 || w.n > p.free || l.held+w.n > p.total/2 && !p.allows(l.client, w.n):
		case l == p.growing:
			return w
		case vacant && (next == nil || w.number < next.number):
			next = w
		}
	}
	return next
}

// first returns the waiter to serve next: the one whose client holds the least, and among those the earliest. It
// returns nil if the queue is empty.
func (p *Pool) first() (first *waiter) {
	var least int64
	for client, queue := range p.waiting {
		held, w := p.holds(client), queue[0]
		if first == nil || held < least || held == least && w.number < first.number {
			first, least = w, held
		}
	}
	return first
}

func (p *Pool) dequeue(w *waiter) {
	p.totals.Waiting--
	client := w.lease.client
	queue := p.waiting[client]
	for i := range queue {
		if queue[i] == w {
			queue = append(queue[:i], queue[i+1:]...)
			break
		}
	}
	if p.waiting[client] = queue; len(queue) == 0 {
		delete(p.waiting, client)
	}
}

// scheduleCheck starts a timer for checkQueue if there are waiters and no timer is running. One timer serves all
// waiters. If each waiter polled, they would contend for the lock with requests that do not need to wait.
func (p *Pool) scheduleCheck() {
	next := p.first()
	if p.checkScheduled || next == nil {
		return
	}
	p.checkScheduled = true
	due := stuckAfter - time.Since(next.since)
	// the waiter has already waited for stuckAfter; check again after a full interval, to avoid a busy loop
	if due <= 0 {
		due = stuckAfter
	}
	time.AfterFunc(due, p.checkQueue)
}

// checkQueue disconnects slow clients that block the first waiter, and schedules the next check.
func (p *Pool) checkQueue() {
	p.mu.Lock()
	p.checkScheduled = false
	p.serve() // growthPause may have elapsed, which lets another lease grow
	lines := p.slowLines()
	p.scheduleCheck()
	p.mu.Unlock()
	for _, line := range lines {
		line.Cut()
	}
}

// stalledFor returns how long the queue has made no progress for w. It measures from w's arrival, or from when a
// waiter with the same Use was last served if that is later.
func (p *Pool) stalledFor(w *waiter) time.Duration {
	return min(time.Since(w.since), time.Since(p.moved[w.lease.client.use]))
}

// slowLines picks the connections to close so that the first waiter can be served, and marks them as cut.
func (p *Pool) slowLines() (lines []Line) {
	w := p.first()
	if w == nil || p.stalledFor(w) < stuckAfter {
		return nil
	}
	var slow []*Lease
	freeing := int64(0) // amount that will be freed by connections that have been cut
	for l, cut := range p.lines {
		switch {
		case cut:
			freeing += l.held
		case l.client == w.lease.client && p.stalledFor(w) < p.Timeout()/ownCutDivisor:
		case l != w.lease && p.holds(l.client) >= p.holds(w.lease.client) && l.line.Slow():
			slow = append(slow, l)
		}
	}
	slices.SortFunc(slow, func(a, b *Lease) int { return cmp.Compare(p.holds(b.client), p.holds(a.client)) })
	for _, l := range slow {
		if freeing >= w.n {
			break
		}
		freeing += l.held
		p.lines[l] = true
		lines = append(lines, l.line)
	}
	return lines
}
