package links

import (
	"cmp"
	"context"
	"slices"
	"time"
)

const (
	minWindow = 256 << 10
	maxWindow = 256 << 20
	// smallWrite is the largest write that does not wait for the window.
	smallWrite = 16 << 10
	// While a stream waits, the sockets are read each time that a quarter of the window should have been acknowledged.
	minPoll, maxPoll = time.Millisecond, 5 * time.Millisecond

	// The window grows while packets are queued for less than shortQueue. It shrinks if they are
	// queued for more than longQueue, or more than one in lossShare is lost.
	shortQueue = 10 * time.Millisecond
	longQueue  = 80 * time.Millisecond
	lossShare  = 50

	// stuckAfter, plus two round trips, is when a stream without progress stops holding up the others.
	stuckAfter = 100 * time.Millisecond
)

// window limits the unacknowledged bytes of all streams to one peer. TCP keeps a few packets in flight
// on each connection even on a full link, so without it, many streams overflow the link's queue.
// Monitor.mu guards it.
type window struct {
	size    int64
	holders map[*Stream]int64 // bytes that are admitted and may not be acknowledged
	queue   []*admission
	polling bool

	// The sample that is being collected.
	limited         bool // a stream has waited
	delivered, lost int64
	rttSum          time.Duration // over the delivered packets
}

type admission struct {
	stream   *Stream
	bytes    int64
	asked    time.Time
	admitted chan struct{}
}

// MaxWrite returns how many bytes the stream should ask for at a time. Admit lets any write exceed the
// window, so large ones would overflow the queue of a slow link.
func (s *Stream) MaxWrite() int64 {
	if !s.windowed {
		return maxWindow
	}
	s.monitor.mu.Lock()
	defer s.monitor.mu.Unlock()
	return s.peer.window.size / 2
}

// Admit waits until the stream may write n bytes, or ctx ends.
func (s *Stream) Admit(ctx context.Context, n int64) error {
	if n <= smallWrite || !s.windowed {
		return nil
	}
	m, w := s.monitor, &s.peer.window
	a := &admission{s, n, time.Now(), make(chan struct{})}
	m.mu.Lock()
	s.mu.Lock()
	s.queued, s.own = true, a.asked
	s.mu.Unlock()
	w.queue = append(w.queue, a)
	if w.admit(); len(w.queue) > 0 && !w.polling {
		m.poll(s.peer)
	}
	m.mu.Unlock()
	select {
	case <-a.admitted:
		return nil
	case <-ctx.Done():
		return ctx.Err() // End removes it from the queue
	}
}

// admit lets streams write in the order in which they asked. A stream never waits for its own bytes.
func (w *window) admit() {
	var used int64
	for _, bytes := range w.holders {
		used += bytes
	}
	for len(w.queue) > 0 && used-w.holders[w.queue[0].stream] < w.size {
		a, s := w.queue[0], w.queue[0].stream
		w.queue = slices.Delete(w.queue, 0, 1)
		w.holders[s] += a.bytes
		used += a.bytes
		s.mu.Lock()
		s.queued, s.unwritten, s.own = false, a.bytes, time.Now()
		s.mu.Unlock()
		close(a.admitted)
	}
}

// poll frees what has been acknowledged, and repeats while streams wait. The kernel has no event for that.
func (m *Monitor) poll(p *peer) {
	w, now := &p.window, time.Now()
	for s := range w.holders {
		left, rtt := s.outstanding(now)
		if left < w.holders[s] && rtt > 0 { // on a fast link, most streams end before they are sampled
			w.delivered++
			w.rttSum += rtt
		}
		if w.holders[s] = min(w.holders[s], left); left == 0 {
			delete(w.holders, s)
		}
	}
	if len(w.queue) > 0 && now.Sub(Latest(w.queue[0].asked, p.heard)) > m.timeout/stallFactor {
		clear(w.holders) // the streams to a silent peer time out together, not one after the other
	}
	w.admit()
	if w.polling = len(w.queue) > 0; w.polling {
		w.limited = true
		quarter := time.Duration(float64(w.size) / 4 / cmp.Or(p.rates[Send].known(now), fastEnough) * float64(time.Second))
		time.AfterFunc(min(max(quarter, minPoll), maxPoll), func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.poll(p)
		})
	}
}

// outstanding returns zeros for a stream that is stuck, or that waits for its receiver and not for the link.
func (s *Stream) outstanding(now time.Time) (bytes int64, rtt time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	state, ok := s.monitor.readSocket(s.raw, Send)
	if !ok || state.receiverFull || now.Sub(s.own) > stuckAfter+2*state.rtt {
		return 0, 0
	}
	return s.unwritten + state.unsent + state.unacked, state.rtt
}

// cancel removes a stream from the queue. What it has written counts until poll finds it acknowledged.
func (w *window) cancel(s *Stream) {
	w.queue = slices.DeleteFunc(w.queue, func(a *admission) bool { return a.stream == s })
}

// adjust changes the size by up to a quarter for each sample, or for each round trip if that is longer.
func (w *window) adjust(rtt time.Duration) {
	if w.delivered > 0 {
		step := w.size / 4 * int64(interval) / int64(max(rtt, interval))
		switch queued := w.rttSum/time.Duration(w.delivered) - rtt; {
		case w.lost*lossShare > w.delivered || queued > longQueue:
			w.size = max(w.size-step, minWindow)
		case w.limited && queued < shortQueue:
			w.size = min(w.size+step, maxWindow)
		}
	}
	w.limited, w.delivered, w.lost, w.rttSum = false, 0, 0, 0
}
