// Package links watches the chunk streams from this node to its peers. It tells a stream that waits
// for a full link from one whose peer has stopped, and measures the rate of each peer.
//
// All of this affects only which chunks are waited for, never what counts as durable. DESIGN.md has
// the rules and their reasons.
package links

import (
	"context"
	"sync"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

const (
	// interval is the time between samples while any stream is open.
	interval = 25 * time.Millisecond
	// pingAfter is how long a peer on a congested link is silent before each further ping.
	pingAfter = 2 * interval
	// pingTimeout also limits the pings in flight to one peer, to pingTimeout / pingAfter.
	pingTimeout = time.Second
)

// Direction is the way that the data of a stream flows.
type Direction int

// The directions, as this node sees them.
const (
	Send Direction = iota
	Receive
)

// Monitor watches the streams of one node. It is safe for concurrent use.
type Monitor struct {
	timeout    time.Duration
	ping       func(context.Context, layout.NodeID) bool
	readSocket func(syscall.RawConn, Direction) (socketState, bool)
	ctx        context.Context // of the pings
	cancel     context.CancelFunc
	pings      sync.WaitGroup

	mu       sync.Mutex
	streams  map[*Stream]struct{}
	peers    map[layout.NodeID]*peer
	running  bool      // the next sample is scheduled
	sampled  time.Time // the last sample
	own      [2]throughput
	lastLoss time.Time // of a packet, on any stream
}

// peer is what is known about another node. Monitor.mu guards it.
type peer struct {
	id       layout.NodeID
	loopback bool
	rtt      time.Duration // without queues; 0 if unknown
	heard    time.Time     // the last progress of any of its drives, or response to a ping
	acked    time.Time     // when it last acknowledged a full-size packet, on any stream
	pinged   time.Time
	tried    time.Time                       // when a read last switched to it to learn its rate
	progress [2]map[layout.DriveID]time.Time // of each drive on any stream, by direction
	rates    [2]rate
	window   window
	probe    probe
	usage    usageLog

	busy      []layout.DriveID // see NoteBusy
	busyUntil time.Time
	blocked   time.Time // when a stream was last found to be blocked
}

// NewMonitor returns a Monitor that ends a stream after timeout without progress. ping reports
// whether a node's process responds, and may be nil.
func NewMonitor(timeout time.Duration, ping func(context.Context, layout.NodeID) bool) *Monitor {
	m := &Monitor{timeout: timeout, ping: ping, readSocket: readSocket, streams: map[*Stream]struct{}{}, peers: map[layout.NodeID]*peer{}}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m
}

// Close ends the pings. Open streams keep their timeout.
func (m *Monitor) Close() {
	m.mu.Lock()
	m.cancel()
	m.mu.Unlock()
	m.pings.Wait()
}

func (m *Monitor) peer(id layout.NodeID) *peer {
	p := m.peers[id]
	if p == nil {
		p = &peer{id: id, progress: [2]map[layout.DriveID]time.Time{{}, {}}, window: window{size: minWindow, holders: map[*Stream]int64{}}}
		m.peers[id] = p
	}
	return p
}

func (m *Monitor) run() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sample(time.Now())
	if m.running = len(m.streams) > 0; m.running {
		time.AfterFunc(interval, m.run)
	}
}

// sample reads the state of all streams, and then acts on those that wait.
func (m *Monitor) sample(now time.Time) {
	elapsed := now.Sub(m.sampled)
	if elapsed < interval/2 {
		return
	}
	m.sampled = now
	for s := range m.streams {
		s.sample(now)
	}
	for _, p := range m.peers {
		p.adjustWindow(now)
		p.usage.endSample(p.rates[Send].bytes, now, elapsed)
	}
	m.updateRates(Send, now, elapsed)
	m.updateRates(Receive, now, elapsed)
	for s := range m.streams {
		s.supervise(now)
	}
}

// pingIfSilent does not wait for earlier pings, whose packets may have been lost too.
func (m *Monitor) pingIfSilent(p *peer, now time.Time) {
	if m.ping == nil || now.Sub(Latest(p.heard, p.pinged)) < pingAfter || m.ctx.Err() != nil {
		return
	}
	p.pinged = now
	m.pings.Go(func() {
		ctx, cancel := context.WithTimeout(m.ctx, pingTimeout)
		defer cancel()
		if m.ping(ctx, p.id) {
			m.mu.Lock()
			defer m.mu.Unlock()
			p.heard = time.Now()
		}
	})
}

// Latest returns the later of two times.
func Latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// extend returns the later of t and to, but at most limit after t.
func extend(t, to time.Time, limit time.Duration) time.Time {
	return t.Add(min(max(to.Sub(t), 0), limit))
}
