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
	"time"
)

// ErrBusy reports that others have what was asked for.
var ErrBusy = errors.New("the node is busy")

// Client is whom a share is for. What counts against it is what its user holds or
// what its address holds, whichever is less: who shares only a key or only an
// address with a greedy client does not answer for it.
type Client struct {
	User    string     // "" for nobody in particular
	Address netip.Addr // none for the node itself
}

// Use is what a lease is for. Each use of a client has its own share and its own place in the queue.
// So a download does not wait behind the client's uploads, and the form of a request cannot take
// the memory that its upload waits for.
type Use uint8

// The uses.
const (
	General Use = iota
	Reading
	Writing
	uses
)

// account is a client in one use.
type account struct {
	Client
	use Use
}

func (a account) user() account    { return account{Client{User: a.User}, a.use} }
func (a account) address() account { return account{Client{Address: a.Address}, a.use} }

// Line is how a client is connected. It decides how long the client holds what it has.
type Line interface {
	// Slow reports whether the node waits for a client that is slower than one may be
	// for whom others wait.
	Slow() bool
	// Cut ends the connection, because others wait.
	Cut()
}

type party struct {
	client Client
	line   Line
}

type partyKey struct{}

// With returns a context for what is done for a client; line may be nil.
func With(ctx context.Context, c Client, line Line) context.Context {
	if c.Address.Is6() { // one host has that many addresses
		network, _ := c.Address.Prefix(64) // never fails
		c.Address = network.Addr()
	}
	return context.WithValue(ctx, partyKey{}, party{c, line})
}

// WithoutLine returns a context for leases whose client is never cut off.
func WithoutLine(ctx context.Context) context.Context {
	who, _ := ctx.Value(partyKey{}).(party)
	return context.WithValue(ctx, partyKey{}, party{client: who.client})
}

// Pool is so much of something, in whatever unit. It is safe for concurrent use.
//
// Everybody may have of the first three quarters what is free. Who has a quarter of what
// is left gets none of the rest. So there is always something for the next client.
//
// Among those who wait, who holds least is served first, and nobody is served before
// him: one who wants much does not starve. If nothing comes back, those are cut off
// whose lines are slow and who hold as much or more, the greediest first, and no more of
// them than it takes.
//
// Leases that grow could wait for each other forever. So they go before their client's new leases, and
// one of them at a time may use the last quarter.
type Pool struct {
	total   int64
	timeout time.Duration // see Lease.Queue

	mu        sync.Mutex
	free      int64
	users     map[account]int64 // what each holds
	addresses map[account]int64
	waiting   map[account][]*wait // in the order they are served
	growing   *Lease              // the one that may use the last quarter, or nil
	grown     time.Time           // when it last grew
	general   int64               // what clients hold for General use
	moved     [uses]time.Time     // when a lease that waited was last served
	totals    QueueStats          // without Longest
	came      int64               // how many ever waited
	lines     map[*Lease]bool     // leases with a line, and something; true once it is cut
	relieving bool                // a timer will call relieve
	closed    bool                // see CloseQueue
}

// wait is somebody who waits. The fields are guarded by the pool's lock.
type wait struct {
	lease   *Lease
	n       int64
	number  int64
	since   time.Time
	served  chan struct{}
	granted bool
}

// New returns a Pool of which all is free.
func New(total int64) *Pool {
	return &Pool{
		total: total, timeout: Patience, free: total,
		users: map[account]int64{}, addresses: map[account]int64{}, waiting: map[account][]*wait{}, lines: map[*Lease]bool{},
	}
}

// Timeout is how long the queue may stand still.
func (p *Pool) Timeout() time.Duration { return p.timeout }

// Total is the size of the pool.
func (p *Pool) Total() int64 { return p.total }

// Free is how much nobody has.
func (p *Pool) Free() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.free
}

// Ample reports whether half is free: then nobody need give back what helps him.
func (p *Pool) Ample() bool { return p.Free() >= p.total/2 }

func (p *Pool) holds(c account) int64 { return min(p.users[c.user()], p.addresses[c.address()]) }

// allows reports whether a client may have n more now.
func (p *Pool) allows(c account, n int64) bool {
	held := p.holds(c)
	return n <= p.free && (held == 0 || p.free-n >= p.total/4 || held+n <= p.free/4)
}

// admits is allows, but stops the growth of leases early, so that the one that nextGrowing picks can finish.
func (p *Pool) admits(l *Lease, n int64) bool {
	return p.allows(l.client, n) && (l.held == 0 || p.free-n >= p.total/8 && p.general+n <= p.total/2)
}

// move gives a lease n more, or takes it back if n is negative.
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
	} else if l.line != nil && l.held == n { // the first
		p.lines[l] = false
	}
}

func add[K comparable](m map[K]int64, k K, n int64) {
	if m[k] += n; m[k] == 0 {
		delete(m, k)
	}
}

// enqueue adds a lease to the queue, and serves it if its client holds less than those that wait.
func (p *Pool) enqueue(l *Lease, n int64) *wait {
	p.came++
	w := &wait{lease: l, n: n, number: p.came, since: time.Now(), served: make(chan struct{}, 1)}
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
	p.relieveLater()
	return w
}

// serve gives those who wait what they may have.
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
		p.leave(w)
		w.granted, p.moved[w.lease.client.use] = true, time.Now()
		close(w.served)
	}
}

// nextGrowing returns the wait of the lease that may grow further than admits allows, or nil.
func (p *Pool) nextGrowing() (next *wait) {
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

// first is who is to be served next.
func (p *Pool) first() (first *wait) {
	var least int64
	for client, queue := range p.waiting {
		held, w := p.holds(client), queue[0]
		if first == nil || held < least || held == least && w.number < first.number {
			first, least = w, held
		}
	}
	return first
}

func (p *Pool) leave(w *wait) {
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

// relieveLater looks after the next one in line as long as anybody waits. It does so for
// all of them: if each looked, they would keep the lock from who need not wait.
func (p *Pool) relieveLater() {
	next := p.first()
	if p.relieving || next == nil {
		return
	}
	p.relieving = true
	due := stuckAfter - time.Since(next.since)
	if due <= 0 { // others were cut off for him just now, or he was not the next
		due = stuckAfter
	}
	time.AfterFunc(due, p.relieve)
}

// relieve cuts off clients that hold up the next one in line.
func (p *Pool) relieve() {
	p.mu.Lock()
	p.relieving = false
	p.serve() // see growthPause
	lines := p.slowLines()
	p.relieveLater()
	p.mu.Unlock()
	for _, line := range lines {
		line.Cut()
	}
}

// standstill is for how long the queue has not moved during a wait.
func (p *Pool) standstill(w *wait) time.Duration {
	return min(time.Since(w.since), time.Since(p.moved[w.lease.client.use]))
}

// slowLines picks whom to cut off for the next one in line.
func (p *Pool) slowLines() (lines []Line) {
	w := p.first()
	if w == nil || p.standstill(w) < stuckAfter {
		return nil
	}
	var slow []*Lease
	coming := int64(0) // from those who are cut already
	for l, cut := range p.lines {
		switch {
		case cut:
			coming += l.held
		case l.client == w.lease.client && p.standstill(w) < p.timeout/ownShare:
		case l != w.lease && p.holds(l.client) >= p.holds(w.lease.client) && l.line.Slow():
			slow = append(slow, l)
		}
	}
	slices.SortFunc(slow, func(a, b *Lease) int { return cmp.Compare(p.holds(b.client), p.holds(a.client)) })
	for _, l := range slow {
		if coming >= w.n {
			break
		}
		coming += l.held
		p.lines[l] = true
		lines = append(lines, l.line)
	}
	return lines
}
