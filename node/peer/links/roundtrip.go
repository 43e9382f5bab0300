package links

import "time"

// A round trip that has grown looks like a queue, and would keep the window small forever. So if
// packets have seemed queued for staleAfter, the window is held at its minimum for a moment. That
// empties a queue of our own making, and what remains is the new round trip.
const (
	staleAfter   = 10 * time.Second
	minProbeTime = 200 * time.Millisecond
	probeTrips   = 4
)

// probe is the state of that check. Monitor.mu guards it.
type probe struct {
	confirmed time.Time // when the round trip last seemed right
	sampled   time.Time // when packets were last delivered

	until  time.Time // zero unless the window is being held
	lowest time.Duration
	size   int64 // of the window before
}

// adjustWindow ends the sample of the peer's window.
func (p *peer) adjustWindow(now time.Time) {
	w, probe := &p.window, &p.probe
	if w.delivered == 0 || w.rttSum == 0 {
		w.adjust(p.rtt)
		return
	}
	rtt, overflows := w.rttSum/time.Duration(w.delivered), w.lost*lossShare > w.delivered
	w.adjust(p.rtt)
	probe.sampled = now
	switch {
	case !probe.until.IsZero():
		if w.size, probe.lowest = minWindow, min(probe.lowest, rtt); now.After(probe.until) {
			p.rtt, w.size, probe.until, probe.confirmed = probe.lowest, probe.size, time.Time{}, now
		}
	case rtt < p.rtt+shortQueue || overflows:
		p.rtt, probe.confirmed = min(p.rtt, rtt), now
	case now.Sub(probe.confirmed) > staleAfter:
		probe.until, probe.lowest, probe.size = now.Add(max(probeTrips*rtt, minProbeTime)), rtt, w.size
		w.size = minWindow
	}
}

// noteHandshake takes the round trip of a new connection. A longer one counts only if this node has
// not been sending, because its own packets could have delayed it.
func (p *peer) noteHandshake(rtt time.Duration, now time.Time) {
	if rtt > 0 && (p.rtt == 0 || rtt < p.rtt || now.Sub(Latest(p.probe.confirmed, Latest(p.probe.sampled, p.heard))) > staleAfter) {
		p.rtt, p.probe.confirmed = rtt, now
	}
}
