package links

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// stallFactor scales for how long other streams can excuse one that makes no progress: the timeout
// times this on a congested link, and the timeout divided by it otherwise.
const stallFactor = 5

// ErrBlocked reports a write that was abandoned because of Progress.Blocked.
var ErrBlocked = errors.New("the network does not deliver data to the node; check the MTU and the firewall")

// Progress is how a stream is doing. It is zero for a chunk on this node.
type Progress struct {
	Own       time.Time // the last progress of the stream itself
	Drive     time.Time // the last progress of any stream of its drive
	Alive     time.Time // the last reason to expect that it will continue; never before Own
	Congested bool      // the network may explain a pause
	Slow      bool      // the peer is much slower than the others
	Blocked   bool      // the network has delivered no data to the peer for the timeout, although pings may pass
}

// Tracker finds the stream that was begun with a context, through any number of layers.
type Tracker struct{ stream atomic.Pointer[Stream] }

type trackerKey struct{}

// Track returns the context with which to open or create a chunk.
func (t *Tracker) Track(ctx context.Context) context.Context {
	return context.WithValue(ctx, trackerKey{}, t)
}

// Progress returns that of the latest stream.
func (t *Tracker) Progress() Progress {
	if s := t.stream.Load(); s != nil {
		return s.Progress()
	}
	return Progress{}
}

// Progress returns how the stream is doing.
func (s *Stream) Progress() Progress {
	m := s.monitor
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if now.Sub(m.sampled) > 2*interval { // this process has paused, which is not the peer's fault
		m.sample(now)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	blocked := s.blocked(now)
	if blocked {
		s.peer.blocked = now
	}
	return Progress{
		Own: s.own, Drive: s.peer.progress[s.direction][s.drive], Alive: s.alive(now),
		Congested: s.congested(now), Slow: s.peer.rates[s.direction].confirmed && m.slow(s.peer, s.direction, now, retryAfter),
		Blocked: blocked,
	}
}

// alive needs both locks.
func (s *Stream) alive(now time.Time) time.Time {
	drive, timeout := s.peer.progress[s.direction][s.drive], s.monitor.timeout
	if s.peer.isBusy(s.drive, now) { // pings still have to show that the peer is running
		return extend(s.own, s.peer.heard, MaxBusyWait)
	}
	if s.queued { // behind other streams, which time out by themselves
		return Latest(s.own, s.peer.heard)
	}
	if !s.congested(now) {
		return extend(s.own, drive, timeout/stallFactor)
	}
	return extend(extend(s.own, drive, stallFactor*timeout), s.peer.heard, timeout)
}

// blocked needs both locks. A peer whose drive stands still does not count, because its kernel acknowledges what it
// receives and then closes its window.
func (s *Stream) blocked(now time.Time) bool {
	inTransit := s.socket.unacked > 0 || s.conn == nil
	return inTransit && now.Sub(Latest(s.own, s.peer.acked)) >= s.monitor.timeout
}

// congested needs both locks.
func (s *Stream) congested(now time.Time) bool {
	return s.queued || s.socket.unacked > 0 || s.conn == nil || s.monitor.losesPackets(now) || s.peer.rates[s.direction].atLimit(now, s.monitor.timeout)
}

func (m *Monitor) losesPackets(now time.Time) bool { return now.Sub(m.lastLoss) < m.timeout }
