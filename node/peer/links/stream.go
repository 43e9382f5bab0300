package links

import (
	"context"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// slowStartTrips is for how many round trips a stream says nothing about the limit of its link.
const slowStartTrips = 8

// Stream is one read or write of a chunk on another node.
type Stream struct {
	monitor   *Monitor
	peer      *peer
	drive     layout.DriveID
	direction Direction
	began     time.Time
	windowed  bool // its writes wait for the peer's window

	mu        sync.Mutex // taken after Monitor.mu
	conn      net.Conn   // nil until it is connected
	raw       syscall.RawConn
	waiting   bool
	forData   bool      // it waits to transfer data, not for a response
	since     time.Time // start of the wait
	own       time.Time // its last progress, or the start of the wait
	delivered time.Time // its last progress that a frozen peer's buffers are unlikely to explain
	moved     int64     // bytes read or written since the last sample
	queued    bool      // for the window
	unwritten int64     // bytes that the window has admitted
	socket    socketState
	forRead   bool // see ServeRead
	hasSocket bool // socket has been read
}

// Begin starts to watch a stream, which at first waits for its connection. The caller must End it.
func (m *Monitor) Begin(ctx context.Context, node layout.NodeID, drive layout.DriveID, d Direction) *Stream {
	now := time.Now()
	s := &Stream{monitor: m, drive: drive, direction: d, began: now, waiting: true, since: now, own: now}
	m.mu.Lock()
	defer m.mu.Unlock()
	s.peer, m.streams[s] = m.peer(node), struct{}{}
	if !m.running {
		m.running, m.sampled = true, now
		time.AfterFunc(interval, m.run)
	}
	if t, ok := ctx.Value(trackerKey{}).(*Tracker); ok {
		t.stream.Store(s)
	}
	return s
}

// Use gives the stream its connection, and the result of Socket for it. If a wait times out, the
// Monitor sets a deadline that has passed.
func (s *Stream) Use(conn net.Conn, raw syscall.RawConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conn, s.raw, s.waiting = conn, raw, false
	s.windowed = raw != nil && !IsLoopback(conn)
}

// Wait is called before a read or write of the connection. forData is false for a request, and for
// the start of a response.
func (s *Stream) Wait(forData bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting, s.forData, s.since = true, forData, time.Now()
	s.own = s.since
}

// Done ends a wait, in which n bytes of the chunk were transferred.
func (s *Stream) Done(n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting, s.own, s.unwritten = false, time.Now(), max(s.unwritten-n, 0)
	if s.moved += n; n > 0 && (s.direction == Receive || s.own.Sub(s.since) >= interval) {
		s.delivered = s.own
	}
}

// End stops watching. complete says that the peer has responded in full.
func (s *Stream) End(complete bool) {
	s.monitor.mu.Lock()
	defer s.monitor.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.monitor.streams, s)
	s.peer.window.cancel(s)
	if !complete {
		return
	}
	s.noteDelivery(s.own)
	if !s.hasSocket {
		s.peer.rates[s.direction].bytes += s.moved
	}
}

func (s *Stream) noteDelivery(at time.Time) {
	drives := s.peer.progress[s.direction]
	drives[s.drive], s.peer.heard = Latest(drives[s.drive], at), Latest(s.peer.heard, at)
}

// sample adds the stream's progress to that of its peer. It needs Monitor.mu.
func (s *Stream) sample(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	bytes := s.moved
	if state, ok := s.monitor.readSocket(s.raw, s.direction); ok {
		bytes = s.noteSocket(state, now)
	}
	s.moved = 0
	s.noteDelivery(s.delivered)
	r, blocked := &s.peer.rates[s.direction], s.queued || s.waiting && s.forData || s.socket.unsent > 0
	s.peer.usage.state = max(s.peer.usage.state, s.sendState(now))
	r.bytes += bytes
	r.blocked = r.blocked || blocked && now.Sub(s.began) > slowStartTrips*s.peer.rtt
	r.busy = r.busy || blocked || s.socket.unacked > 0 || s.direction == Receive && bytes > 0
}

// noteSocket returns how many bytes have crossed the link since the last sample.
func (s *Stream) noteSocket(state socketState, now time.Time) int64 {
	before, first := s.socket, !s.hasSocket
	if s.socket, s.hasSocket = state, true; first { // the counters include earlier streams
		return max(s.moved-state.unsent-state.unacked, 0)
	}
	if state.recovering || state.outOfOrder != before.outOfOrder {
		s.monitor.lastLoss = now
	}
	if w, packets := &s.peer.window, int64(state.packets-before.packets); s.direction == Send {
		if state.bytes-before.bytes >= state.packetSize {
			s.peer.acked = now
		}
		w.delivered += packets
		w.lost += int64(state.resent - before.resent)
		w.rttSum += time.Duration(packets) * state.rtt
	}
	if state.packets != before.packets || state.bytes != before.bytes {
		s.own = now
		if s.direction == Receive || state.unsent+state.unacked > 0 {
			s.delivered = now
		}
	}
	if s.monitor.losesPackets(now) && state.packets > 0 { // the byte count stands still until a gap is filled
		return int64(state.packets-before.packets) * state.packetSize
	}
	return state.bytes - before.bytes
}

// supervise ends a wait that has timed out, and pings the peer of one that is late. It needs Monitor.mu.
func (s *Stream) supervise(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.waiting && !s.queued || now.Sub(s.own) < pingAfter {
		return
	}
	// The drive of a peer that responds may be spinning up.
	alive, timeout := s.alive(now), s.monitor.timeout
	if s.waiting && s.conn != nil && now.Sub(Latest(alive, extend(s.own, s.peer.heard, stallFactor*timeout))) >= timeout {
		_ = s.conn.SetDeadline(s.began) // this fails only if the connection is closed already
	} else if s.congested(now) || now.Sub(Latest(alive, s.peer.heard)) >= timeout/2 {
		s.monitor.pingIfSilent(s.peer, now)
	}
}
