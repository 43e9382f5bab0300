package links

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
)

const (
	// slowFactor is how many times slower than the others a peer is when it counts as slow.
	slowFactor = 4
	// fastEnough is a rate, in bytes per second, that is never slow. Above it, differences
	// come from processors more often than from links.
	fastEnough = 128 << 20
	// evidenceNeeded is by how many samples those at the limit must outnumber the others.
	evidenceNeeded = 4
	// longSample is a wait for bytes that counts as one more sample.
	longSample = 250 * time.Millisecond

	// retryAfter is how long after its last measurement a slow peer gets real traffic again.
	retryAfter = 30 * time.Second
	// forgetAfter is how long a rate is reported, and used for comparisons.
	forgetAfter = 5 * time.Minute
)

// smoothing is the time constant of the average. A wrong decision costs a read little, and a write a chunk.
func (d Direction) smoothing() time.Duration {
	if d == Receive {
		return 75 * time.Millisecond
	}
	return 500 * time.Millisecond
}

// rate estimates what a peer would transfer in one direction if it had this node's link to itself.
type rate struct {
	perSecond float64 // a lower bound, unless atLimit
	measured  time.Time
	evidence  int
	stalled   time.Duration // spent blocked since the last bytes

	// The sample that is being collected.
	bytes   int64
	blocked bool // a stream would have transferred more
	busy    bool // the peer was using this node's link
}

// atLimit reports whether streams have recently waited for the peer, so that its rate is all that it can do.
func (r *rate) atLimit(now time.Time, maxAge time.Duration) bool {
	return r.evidence >= evidenceNeeded && r.perSecond < fastEnough && now.Sub(r.measured) < maxAge
}

// known returns the rate, or 0 if it is too old.
func (r *rate) known(now time.Time) float64 {
	if now.Sub(r.measured) >= forgetAfter {
		return 0
	}
	return r.perSecond
}

func (m *Monitor) updateRates(d Direction, now time.Time, elapsed time.Duration) {
	sharing := 0
	for _, p := range m.peers {
		if p.rates[d].busy {
			sharing++
		}
	}
	for _, p := range m.peers {
		r := &p.rates[d]
		if r.stalled += elapsed; r.bytes > 0 {
			weight := min(r.stalled, d.smoothing())
			r.add(float64(r.bytes)*float64(max(sharing, 1))/r.stalled.Seconds(), float64(weight)/float64(weight+d.smoothing()), now)
		}
		if r.bytes > 0 || !r.blocked {
			r.stalled = 0
		}
		r.bytes, r.blocked, r.busy = 0, false, false
	}
}

// add takes a sample. One in which no stream was blocked can only raise the estimate.
func (r *rate) add(sample, weight float64, now time.Time) {
	if r.known(now) == 0 {
		r.perSecond, r.measured, r.evidence = sample, now, 0
	}
	if r.blocked {
		if r.evidence += 1 + int(r.stalled/longSample); r.evidence >= evidenceNeeded {
			r.evidence = 2 * evidenceNeeded // so that the end of a stream does not undo it
		}
	} else if sample >= r.perSecond/2 {
		r.evidence, sample = max(r.evidence-1, 0), max(sample, r.perSecond)
	} else {
		return
	}
	r.perSecond += weight * (sample - r.perSecond)
	r.measured = now
}

// slow reports whether some peers are much faster than p, and no more of them are known not to be. It needs m.mu.
func (m *Monitor) slow(p *peer, d Direction, now time.Time, maxAge time.Duration) bool {
	if !p.rates[d].atLimit(now, maxAge) {
		return false
	}
	faster, others := 0, 0
	for _, other := range m.peers {
		switch r := &other.rates[d]; {
		case r.known(now) > slowFactor*p.rates[d].perSecond:
			faster++
		case other != p && r.atLimit(now, forgetAfter):
			others++
		}
	}
	return faster > 0 && faster >= others
}

// SlowPeers returns the peers that were much slower than the others when they were last measured.
func (m *Monitor) SlowPeers() (slow []layout.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	for id, p := range m.peers {
		if m.slow(p, Send, now, forgetAfter) || m.slow(p, Receive, now, forgetAfter) {
			slow = append(slow, id)
		}
	}
	return slow
}

// Link describes a peer as a source of chunks.
type Link struct {
	Loopback  bool
	RoundTrip time.Duration // 0 if unknown
	Rate      float64       // bytes per second; 0 if unknown
	AtLimit   bool          // otherwise Rate is a lower bound
}

// Link returns what is known about reading from a node.
func (m *Monitor) Link(node layout.NodeID, now time.Time) Link {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peer(node)
	r := &p.rates[Receive]
	return Link{Loopback: p.loopback, RoundTrip: p.rtt, Rate: r.known(now), AtLimit: r.atLimit(now, retryAfter)}
}

// Try reports whether the caller may switch a read to a node to learn its rate. One read at a time may.
func (m *Monitor) Try(node layout.NodeID, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peer(node)
	if now.Sub(p.tried) < retryAfter {
		return false
	}
	p.tried = now
	return true
}
