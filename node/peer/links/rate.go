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

	// A peer has been tested once it has sent testedBytes in samples that a short range cannot explain.
	bulkSample, testedBytes = 3 * layout.BlockSize, 1 << 20

	// confirmAfter is for how long a peer must stay slow before it is reported or loses a chunk, because TCP can take
	// a moment to recover from a loss. Reads try such a peer again after that time.
	confirmAfter = 2 * time.Second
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
	history   time.Duration // the weight of the average
	slowSince time.Time     // zero unless every sample since then found the peer slow
	confirmed bool          // it was still slow after confirmAfter, while this node's link was not full
	evidence  int
	bulk      int64         // bytes in samples of at least bulkSample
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

// throughput is that of all peers together in one direction, in bytes per second.
type throughput struct{ perSecond, peak float64 }

// add takes a sample, and reports whether the throughput is near its recent peak.
func (t *throughput) add(bytes int64, elapsed, smoothing time.Duration) bool {
	t.perSecond += (float64(bytes) - t.perSecond*elapsed.Seconds()) / (elapsed + smoothing).Seconds()
	t.peak = max(t.perSecond, t.peak*(1-elapsed.Seconds()/retryAfter.Seconds()))
	return t.perSecond > t.peak/2
}

func (m *Monitor) updateRates(d Direction, now time.Time, elapsed time.Duration) {
	sharing, bytes, best := 0, int64(0), 0.0
	for _, p := range m.peers {
		bytes, best = bytes+p.rates[d].bytes, max(best, p.rates[d].known(now))
		if p.rates[d].busy {
			sharing++
		}
	}
	full := m.own[d].add(bytes, elapsed, d.smoothing()) && m.own[d].perSecond > best/slowFactor
	for _, p := range m.peers {
		r := &p.rates[d]
		if r.stalled += elapsed; r.bytes > 0 {
			r.add(float64(r.bytes)*float64(max(sharing, 1))/r.stalled.Seconds(), d.smoothing(), now)
			if !m.slow(p, d, now, forgetAfter) {
				r.slowSince, r.confirmed = time.Time{}, false
			} else if r.blocked && !full && !r.slowSince.IsZero() && now.Sub(r.slowSince) >= confirmAfter {
				r.confirmed = true
			}
		}
		if r.slowSince.IsZero() && m.slow(p, d, now, retryAfter) {
			r.slowSince = r.measured
		}
		if r.bytes > 0 || !r.blocked {
			r.stalled = 0
		}
		r.bytes, r.blocked, r.busy = 0, false, false
	}
}

// add takes a sample. One in which no stream was blocked can only raise the estimate.
func (r *rate) add(sample float64, smoothing time.Duration, now time.Time) {
	if r.known(now) == 0 {
		r.perSecond, r.history, r.evidence, r.bulk = sample, 0, 0, 0
	}
	if r.bytes >= bulkSample {
		r.bulk += r.bytes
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
	weight := min(r.stalled, smoothing)
	r.perSecond += (sample - r.perSecond) * float64(weight) / float64(weight+r.history)
	r.measured, r.history = now, min(r.history+weight, smoothing)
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
		reported := func(d Direction) bool { return p.rates[d].confirmed && m.slow(p, d, now, forgetAfter) }
		if reported(Send) || reported(Receive) {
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
	r, maxAge := &p.rates[Receive], retryAfter
	if !r.slowSince.IsZero() && !r.confirmed {
		maxAge = confirmAfter
	}
	return Link{Loopback: p.loopback, RoundTrip: p.rtt, Rate: r.known(now), AtLimit: r.atLimit(now, maxAge)}
}

// Try reports whether the caller may switch a read to a node to learn its rate. One read may in
// each retryAfter, unless large transfers have already tested the node.
func (m *Monitor) Try(node layout.NodeID, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peer(node)
	if r := &p.rates[Receive]; now.Sub(p.tried) < retryAfter || r.bulk >= testedBytes && r.known(now) > 0 {
		return false
	}
	p.tried = now
	return true
}
