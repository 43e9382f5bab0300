package metadata

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// virtualNet is a simulated network for registries in a synctest bubble. It carries calls (the Peers interface)
// and streams (Raft's connections). It delays, loses, duplicates and reorders calls. It stalls and resets streams,
// and replays their data on new connections. All waits use channels, so that virtual time can advance.
type virtualNet struct {
	mu        sync.Mutex
	rng       *rand.Rand
	hosts     map[layout.NodeID]*virtualHost
	weather   weather
	blocked   map[direction]bool
	callsPass bool          // blocked applies only to streams, not to calls
	changed   chan struct{} // closed and replaced when blocked changes
	streams   map[*virtualConn]bool
	recording []recording
	hits      map[string]int
	busy      sync.WaitGroup // tracks the goroutines that deliver calls and replay streams
}

// direction is one direction between two nodes.
type direction struct{ from, to layout.NodeID }

// weather describes the random faults that apply to every message.
type weather struct {
	delay           time.Duration // the maximum delay
	loss, duplicate float64       // the probabilities that a call is lost, and that it is delivered twice
	late            time.Duration // the maximum extra delay of a duplicate
}

// virtualHost is the network endpoint of one process.
type virtualHost struct {
	node   layout.NodeID
	accept chan net.Conn
	done   chan struct{}
	once   sync.Once
	raft   *Raft // nil until the registry is open
}

// recording is the data that the dialing side sent on a stream, from the start.
type recording struct {
	direction
	data []byte
}

const (
	maxRecording        = 64 << 10
	raftInstallSnapshot = 2 // the first byte of Raft's InstallSnapshot request
)

var (
	errVirtualReset   = errors.New("virtual connection reset")
	errVirtualRefused = errors.New("virtual connection refused")
	errVirtualLost    = errors.New("virtual host does not answer")
)

func newVirtualNet(rng *rand.Rand) *virtualNet {
	return &virtualNet{
		rng: rng, hosts: map[layout.NodeID]*virtualHost{}, blocked: map[direction]bool{},
		changed: make(chan struct{}), streams: map[*virtualConn]bool{}, hits: map[string]int{},
	}
}

func (n *virtualNet) hit(what string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hits[what]++
}

// host creates the endpoint of a new process, which replaces the node's previous endpoint.
func (n *virtualNet) host(node layout.NodeID) *virtualHost {
	h := &virtualHost{node: node, accept: make(chan net.Conn, 64), done: make(chan struct{})}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[node] = h
	return h
}

func (n *virtualNet) opened(h *virtualHost, r *Raft) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h.raft = r
}

// unplug makes a process unreachable and breaks its streams. The other ends notice after the duration silent. Zero
// simulates a killed process, whose connections are reset; a longer time simulates a power loss.
func (n *virtualNet) unplug(h *virtualHost, silent time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts[h.node] == h {
		delete(n.hosts, h.node)
	}
	for c := range n.streams {
		if c.host != h && c.other.host != h {
			continue
		}
		delete(n.streams, c)
		if c.host == h {
			c.reset()
		} else {
			time.AfterFunc(silent, c.reset)
		}
	}
}

func (n *virtualNet) setWeather(w weather) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.weather = w
}

// block stops messages in the given directions until the returned function is called. Stream data is delayed until
// then, and calls are lost.
func (n *virtualNet) block(links ...direction) (heal func()) {
	set := func(on bool) {
		n.mu.Lock()
		defer n.mu.Unlock()
		for _, l := range links {
			if on {
				n.blocked[l] = true
			} else {
				delete(n.blocked, l)
			}
		}
		close(n.changed)
		n.changed = make(chan struct{})
	}
	set(true)
	return func() { set(false) }
}

// held returns nil if the direction is not blocked. Otherwise it returns a channel that is closed when the set of
// blocked directions changes.
func (n *virtualNet) held(l direction) <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.blocked[l] {
		return nil
	}
	return n.changed
}

func (n *virtualNet) delay() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.someDelay(n.weather.delay)
}

func (n *virtualNet) someDelay(most time.Duration) time.Duration {
	return time.Duration(n.rng.Int64N(int64(most) + 1))
}

// passage decides whether one request or response is delayed, lost or duplicated.
func (n *virtualNet) passage(l direction) (delay time.Duration, lost bool, duplicate time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	w := n.weather
	if n.rng.Float64() < w.duplicate {
		duplicate = 1 + n.someDelay(w.late)
	}
	switch {
	case n.blocked[l] && !n.callsPass:
		n.hits["calls cut"]++
		lost = true
	case n.rng.Float64() < w.loss:
		n.hits["messages lost"]++
		lost = true
	}
	return n.someDelay(w.delay), lost, duplicate
}

func (n *virtualNet) find(node layout.NodeID) *Raft {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h := n.hosts[node]; h != nil {
		return h.raft
	}
	return nil
}

// virtualPeers implements Peers for one process.
type virtualPeers struct {
	net  *virtualNet
	host *virtualHost
}

type virtualHandler func(*Raft, context.Context, []byte) ([]byte, error)

// call sends a request and waits for the response. If a message is lost, the caller waits until ctx ends. A
// request is still delivered after its caller has stopped waiting.
func (p virtualPeers) call(ctx context.Context, to layout.NodeID, b []byte, h virtualHandler) ([]byte, error) {
	type reply struct {
		b   []byte
		err error
	}
	there, back := direction{p.host.node, to}, direction{to, p.host.node}
	replies := make(chan reply, 1)
	p.net.mu.Lock()
	on := p.net.hosts[there.from] == p.host
	p.net.mu.Unlock()
	if !on { // a crashed process cannot send
		<-ctx.Done()
		return nil, ctx.Err()
	}
	b = slices.Clone(b)
	delay, lost, duplicate := p.net.passage(there)
	if duplicate > 0 {
		p.net.hit("calls repeated")
		p.net.busy.Go(func() { p.net.deliver(ctx, delay+duplicate, to, b, h) })
	}
	if !lost {
		p.net.busy.Go(func() {
			answer, err := p.net.deliver(ctx, delay, to, b, h)
			delay, lost, _ := p.net.passage(back)
			if lost {
				return
			}
			time.Sleep(delay)
			replies <- reply{answer, err}
		})
	}
	select {
	case r := <-replies:
		return r.b, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (n *virtualNet) deliver(ctx context.Context, delay time.Duration, to layout.NodeID, b []byte, h virtualHandler) ([]byte, error) {
	time.Sleep(delay)
	r := n.find(to)
	if r == nil {
		return nil, errVirtualRefused
	}
	deadline, _ := ctx.Deadline() // a handler runs for as long as its caller waits, and may outlast it
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(2*callTimeout, time.Until(deadline)))
	defer cancel()
	answer, err := h(r, ctx, slices.Clone(b))
	if n.find(to) != r {
		return nil, errVirtualRefused // the receiver crashed during the call
	}
	return answer, err
}

func (p virtualPeers) Propose(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	return p.call(ctx, to, b, (*Raft).HandlePropose)
}

func (p virtualPeers) ReadIndex(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	return p.call(ctx, to, b, (*Raft).HandleReadIndex)
}

func (p virtualPeers) Term(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	return p.call(ctx, to, b, (*Raft).HandleTerm)
}

// virtualStreams implements StreamLayer for one process.
type virtualStreams struct {
	net  *virtualNet
	host *virtualHost
}

func (s virtualStreams) Accept() (net.Conn, error) {
	select {
	case c := <-s.host.accept:
		return c, nil
	case <-s.host.done:
		return nil, net.ErrClosed
	}
}

func (s virtualStreams) Close() error {
	s.host.once.Do(func() { close(s.host.done) })
	return nil
}

func (s virtualStreams) Dial(to layout.NodeID, timeout time.Duration) (net.Conn, error) {
	there, back := direction{s.host.node, to}, direction{to, s.host.node}
	if s.net.held(there) != nil || s.net.held(back) != nil {
		s.net.hit("dials cut")
		time.Sleep(timeout)
		return nil, errVirtualLost
	}
	time.Sleep(s.net.delay() + s.net.delay())
	n := s.net
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[to]
	if h == nil || n.hosts[s.host.node] != s.host {
		return nil, errVirtualRefused
	}
	mine, theirs := n.join(s.host, h)
	mine.record = true
	select {
	case h.accept <- theirs:
		return mine, nil
	default:
		return nil, errVirtualRefused
	}
}

// join creates a stream between two processes. The caller holds n.mu.
func (n *virtualNet) join(a, b *virtualHost) (*virtualConn, *virtualConn) {
	there, back := newVirtualPipe(n, direction{a.node, b.node}), newVirtualPipe(n, direction{b.node, a.node})
	x := &virtualConn{host: a, in: back, out: there}
	y := &virtualConn{host: b, in: there, out: back}
	x.other, y.other = y, x
	n.streams[x], n.streams[y] = true, true
	return x, y
}

// resetOne resets a random stream, which discards the data in flight.
func (n *virtualNet) resetOne() {
	n.mu.Lock()
	defer n.mu.Unlock()
	var all []*virtualConn
	for c := range n.streams {
		all = append(all, c)
	}
	if len(all) == 0 {
		return
	}
	c := all[n.rng.IntN(len(all))]
	delete(n.streams, c)
	delete(n.streams, c.other)
	c.reset()
	c.other.reset()
	n.hits["streams reset"]++
}

// replayStream sends the recorded data of a random earlier stream on a new connection, and discards the responses.
func (n *virtualNet) replayStream(listen time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.recording) == 0 {
		return
	}
	old := n.recording[n.rng.IntN(len(n.recording))]
	from, to := &virtualHost{node: old.from}, n.hosts[old.to]
	if to == nil {
		return
	}
	mine, theirs := n.join(from, to)
	select {
	case to.accept <- theirs:
	default:
		return
	}
	n.hits["streams repeated"]++
	n.busy.Go(func() {
		_, _ = mine.Write(old.data)
		_ = mine.SetReadDeadline(time.Now().Add(listen))
		_, _ = io.Copy(io.Discard, mine)
		_ = mine.Close()
	})
}

// virtualConn is one end of a stream.
type virtualConn struct {
	host    *virtualHost
	in, out *virtualPipe
	other   *virtualConn

	record bool // record the written data in sent, for replayStream; both fields are guarded by virtualNet.mu
	sent   []byte
}

func (c *virtualConn) Read(b []byte) (int, error) { return c.in.read(b) }

func (c *virtualConn) Write(b []byte) (int, error) {
	c.note(b)
	return c.out.write(b)
}

// note records written data for replayStream.
func (c *virtualConn) note(b []byte) {
	n := c.in.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if c.record {
		// Do not replay snapshots: TCP never duplicates a stream, and Raft does not handle a repeated snapshot.
		// The first byte of a request identifies its type.
		if len(c.sent)+len(b) > maxRecording || len(b) > 0 && b[0] == raftInstallSnapshot {
			c.record, c.sent = false, nil
		} else {
			c.sent = append(c.sent, b...)
		}
	}
}

func (c *virtualConn) Close() error {
	c.in.closeReader()
	c.out.closeWriter()
	n := c.in.net
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.streams, c)
	if c.record && len(c.sent) > 0 {
		s := recording{c.out.direction, c.sent}
		c.record = false
		if len(n.recording) < 32 {
			n.recording = append(n.recording, s)
		} else {
			n.recording[n.rng.IntN(len(n.recording))] = s
		}
	}
	return nil
}

func (c *virtualConn) reset() {
	c.in.reset()
	c.out.reset()
}

func (c *virtualConn) LocalAddr() net.Addr               { return virtualAddr(c.out.direction.from) }
func (c *virtualConn) RemoteAddr() net.Addr              { return virtualAddr(c.out.direction.to) }
func (c *virtualConn) SetWriteDeadline(time.Time) error  { return nil } // writes do not block
func (c *virtualConn) SetReadDeadline(t time.Time) error { return c.in.setDeadline(t) }
func (c *virtualConn) SetDeadline(t time.Time) error     { return c.in.setDeadline(t) }

// virtualPipe is one direction of a stream. Chunks of data arrive in order, each after its delay. None arrive
// while the direction is blocked.
type virtualPipe struct {
	net       *virtualNet
	direction direction

	mu           sync.Mutex
	chunks       []virtualChunk
	deadline     time.Time
	broken       bool // the stream was reset, so reads and writes fail immediately
	readerClosed bool // the reading end is closed
	changed      chan struct{}
}

type virtualChunk struct {
	at   time.Time
	data []byte // nil marks the end of the stream
}

func newVirtualPipe(n *virtualNet, l direction) *virtualPipe {
	return &virtualPipe{net: n, direction: l, changed: make(chan struct{})}
}

// wake tells a blocked reader that the state has changed. The caller holds p.mu.
func (p *virtualPipe) wake() {
	close(p.changed)
	p.changed = make(chan struct{})
}

func (p *virtualPipe) write(b []byte) (int, error) {
	delay := p.net.delay()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.broken || p.readerClosed {
		return 0, errVirtualReset
	}
	p.push(delay, slices.Clone(b))
	return len(b), nil
}

func (p *virtualPipe) push(delay time.Duration, data []byte) {
	at := time.Now().Add(delay)
	if n := len(p.chunks); n > 0 && p.chunks[n-1].at.After(at) {
		at = p.chunks[n-1].at
	}
	p.chunks = append(p.chunks, virtualChunk{at, data})
	p.wake()
}

func (p *virtualPipe) closeWriter() {
	delay := p.net.delay()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.push(delay, nil)
}

func (p *virtualPipe) closeReader() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readerClosed = true
	p.wake()
}

func (p *virtualPipe) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.broken = true
	p.wake()
}

func (p *virtualPipe) setDeadline(t time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.deadline = t
	p.wake()
	return nil
}

func (p *virtualPipe) read(b []byte) (int, error) {
	for {
		held := p.net.held(p.direction)
		p.mu.Lock()
		now, changed, until := time.Now(), p.changed, p.deadline
		switch {
		case p.readerClosed:
			p.mu.Unlock()
			return 0, net.ErrClosed
		case p.broken:
			p.mu.Unlock()
			return 0, errVirtualReset
		case !until.IsZero() && !now.Before(until):
			p.mu.Unlock()
			return 0, os.ErrDeadlineExceeded
		}
		if held == nil && len(p.chunks) > 0 {
			if c := &p.chunks[0]; !now.Before(c.at) {
				if c.data == nil {
					p.mu.Unlock()
					return 0, io.EOF
				}
				n := copy(b, c.data)
				if c.data = c.data[n:]; len(c.data) == 0 {
					p.chunks = p.chunks[1:]
				}
				p.mu.Unlock()
				return n, nil
			} else if until.IsZero() || c.at.Before(until) {
				until = c.at
			}
		}
		stalled := held != nil && len(p.chunks) > 0
		p.mu.Unlock()
		if stalled {
			p.net.hit("streams held")
		}
		p.wait(until, changed, held)
	}
}

func (p *virtualPipe) wait(until time.Time, changed, held <-chan struct{}) {
	var timeout <-chan time.Time
	if !until.IsZero() {
		timer := time.NewTimer(time.Until(until))
		defer timer.Stop()
		timeout = timer.C
	}
	select {
	case <-changed:
	case <-held:
	case <-timeout:
	}
}

type virtualAddr layout.NodeID

func (virtualAddr) Network() string  { return "virtual" }
func (a virtualAddr) String() string { return layout.NodeID(a).String() }
