package links

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
)

const (
	// Usage covers the last usageSteps periods of usageStep.
	usageStep  = 3 * time.Second
	usageSteps = 10
	// silentAfter is when a peer that takes no data counts as stopped, and not as slow.
	silentAfter = time.Second
)

// Usage describes the chunks that this node has sent to one peer in the last 30 seconds. Nodes exchange it as JSON.
type Usage struct {
	Peer     layout.NodeID `json:"peer"`
	Bytes    int64         `json:"bytes"`
	Active   time.Duration `json:"active"`    // the samples with any traffic, which is at least the time that Bytes needed
	InFlight time.Duration `json:"in_flight"` // data was on its way, or waiting

	LinkWait  time.Duration `json:"link_wait"`  // data waited for the network
	PeerWait  time.Duration `json:"peer_wait"`  // data waited for the peer to read it
	WaitBytes int64         `json:"wait_bytes"` // sent during both kinds of wait
}

func (u *Usage) add(other Usage) {
	u.Bytes += other.Bytes
	u.Active += other.Active
	u.InFlight += other.InFlight
	u.LinkWait += other.LinkWait
	u.PeerWait += other.PeerWait
	u.WaitBytes += other.WaitBytes
}

// sendState is what a stream does during a sample. A peer has the highest state of its streams.
type sendState int

const (
	sendIdle sendState = iota
	sendInFlight
	sendAwaitsPeer
	sendAwaitsLink
)

// ServeRead marks a stream that answers a peer's read. No upload waits for it, so its waits are left out of Usage.
func (s *Stream) ServeRead() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forRead = true
}

// sendState needs Monitor.mu and s.mu.
func (s *Stream) sendState(now time.Time) sendState {
	k := s.socket
	inFlight := k.unacked > 2*k.packetSize // a receiver may delay the acknowledgement of less
	waits := k.unsent > 0 || inFlight && k.rtt > 2*(k.minRTT+shortQueue) || !s.hasSocket && s.waiting && s.forData
	switch {
	case s.direction != Send:
		return sendIdle
	case s.forRead && waits:
		return sendInFlight
	case k.unsent > 0 && k.windowSmall:
		return sendAwaitsPeer
	case waits && now.Sub(s.began) > slowStartTrips*s.peer.rtt:
		return sendAwaitsLink
	case waits || inFlight:
		return sendInFlight
	}
	return sendIdle
}

// usageLog collects the Usage of one peer. Monitor.mu guards it.
type usageLog struct {
	state sendState // in the sample that is being collected
	moved time.Time // the last sample with bytes
	last  int       // the index of the newest step
	steps [usageSteps]struct {
		Usage
		began time.Time
	}
}

// endSample records a sample, in which bytes reached the peer.
func (l *usageLog) endSample(bytes int64, now time.Time, elapsed time.Duration) {
	state := l.state
	l.state = sendIdle
	if bytes > 0 {
		l.moved = now
	}
	paused := elapsed > silentAfter // this process did not run
	if paused || now.Sub(l.moved) > silentAfter || bytes == 0 && state == sendIdle {
		return
	}
	sample := Usage{Bytes: bytes, Active: elapsed}
	if state != sendIdle {
		sample.InFlight = elapsed
	}
	switch state {
	case sendAwaitsLink:
		sample.LinkWait, sample.WaitBytes = elapsed, bytes
	case sendAwaitsPeer:
		sample.PeerWait, sample.WaitBytes = elapsed, bytes
	case sendIdle, sendInFlight:
	}
	if now.Sub(l.steps[l.last].began) >= usageStep {
		l.last = (l.last + 1) % usageSteps
		l.steps[l.last].Usage, l.steps[l.last].began = Usage{}, now
	}
	l.steps[l.last].add(sample)
}

// RecentUsage returns the Usage of each peer to which m has seen chunks sent.
func RecentUsage(m *Monitor) (all []Usage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, p := range m.peers {
		sum := Usage{Peer: id}
		for _, step := range &p.usage.steps {
			if time.Since(step.began) < usageSteps*usageStep {
				sum.add(step.Usage)
			}
		}
		if sum.Bytes > 0 {
			all = append(all, sum)
		}
	}
	return all
}
