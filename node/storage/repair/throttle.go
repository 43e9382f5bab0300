package repair

import (
	"context"
	"time"
)

// The window is how many chunks a node heals, moves or re-encodes at a time. A window below 1 is the fraction of
// the time in which the node works on a single chunk. Once a second, the window shrinks if client requests are
// being slowed down, and grows if they are not. The Healers of a node share one window, which is stored in their
// Pacer. See "Pace" in DESIGN.md.

const (
	maxWindow      = 256
	adjustInterval = time.Second
	// After windowLifetime without work, the old window is discarded. The window restarts at its maximum if there
	// are almost no clients, and near its minimum if there are more.
	windowLifetime = 30 * time.Second

	// Clients count as slowed if more than lateShare of their requests are late, and as badly slowed if more than
	// veryLateShare are.
	lateShare, veryLateShare = 0.01, 0.1

	// Healing does not slow down for a trickle of requests. Requests count as a trickle if Clients.UsualLoad is
	// below trickleLoad, and Clients.Load is below busyLoad. The second test is needed for a client that waits for
	// each response before it sends the next request. Such a client sends few requests once healing has slowed it
	// down, so its UsualLoad is low. But it nearly always has a request in progress, so its Load is high.
	trickleLoad, busyLoad = 0.1, 0.8
)

// Clients describes the client requests of about the last second. Use Add to combine the values of several nodes.
type Clients struct {
	Requests float64 `json:"requests"` // number of requests; a large request counts once per MiB
	Late     float64 `json:"late"`     // requests that took clearly longer than they do without healing
	// Load is the average number of requests in progress. UsualLoad is what that number would be if the same
	// requests had taken as long as they do without healing.
	Load      float64 `json:"load"`
	UsualLoad float64 `json:"usual_load"`
}

// Add returns the sum of c and o.
func (c Clients) Add(o Clients) Clients {
	return Clients{c.Requests + o.Requests, c.Late + o.Late, c.Load + o.Load, c.UsualLoad + o.UsualLoad}
}

// ClientsAt estimates a Clients value from the load alone, which ranges from 0 to 1. If the load is 0.4 or more,
// all requests count as late. A lower load counts as a trickle (see trickleLoad).
func ClientsAt(load float64) Clients {
	if load < busyLoad/2 {
		return Clients{Load: load}
	}
	return Clients{Requests: 100, Late: 100, Load: load, UsualLoad: load}
}

func (c Clients) trickle() bool { return c.UsualLoad < trickleLoad && c.Load < busyLoad }

// exceeds reports whether more than the given share of the requests, rounded to whole requests, were late.
func (c Clients) exceeds(share float64) bool { return c.Late > share*c.Requests+0.5 }

// nextWindow returns the new window after one second. `peak` is the highest number of chunks that were in progress
// at once during that second. If the window must shrink, nextWindow starts from the smaller of the window and the
// peak. A new window that is still above the peak would not reduce the work, and so would not help the clients.
func nextWindow(window float64, peak int, c Clients) float64 {
	used := min(window, float64(max(peak, 1)))
	switch {
	case c.trickle():
		return min(max(4*window, 2), maxWindow)
	case c.exceeds(veryLateShare):
		return used / 4
	case c.exceeds(lateShare):
		return used * 0.7
	}
	return min(window*1.25, 2*used+1, maxWindow)
}

// urgency ranks repair work. Higher values are more urgent.
type urgency int

const (
	reencoding urgency = iota // re-encoding for a scheme change: restores no redundancy, and loads all drives of two groups
	moving                    // copying a chunk to its slot's new drive: restores no redundancy
	reduced                   // the part can survive two or more further failures
	degraded                  // the part can survive one further failure
	critical                  // the part cannot survive a further failure
)

// minWindows holds, for each urgency, the window that such work gets no matter how much it slows down clients.
var minWindows = [...]float64{reencoding: 1.0 / 32, moving: 1.0 / (yieldShare * CopyDrives), reduced: 0.25, degraded: 0.5, critical: 1}

// urgencyOf returns the urgency of healing a part. `spare` is how many further failures the part can survive.
func urgencyOf(spare int) urgency { return critical - urgency(min(max(spare, 0), 2)) }

// minWindow returns the guaranteed window of the most urgent work that is waiting or in progress. The caller must
// hold p.mu.
func (p *Pacer) minWindow() float64 {
	for u := critical; u > reencoding; u-- {
		if p.demand[u] > 0 {
			return minWindows[u]
		}
	}
	return minWindows[reencoding]
}

// currentWindow returns the window that applies now. The caller must hold p.mu.
func (p *Pacer) currentWindow() float64 { return max(p.window, p.minWindow()) }

// adjustWindow updates the window if adjustInterval has passed since the last update. It is called by the
// goroutines that heal chunks or wait to do so, so an idle node needs no timer. If the operator has given repair
// priority over clients (RepairPolicy.Hurries), the window stays at its maximum.
func (h *Healer) adjustWindow(ctx context.Context) {
	p := h.cfg.Pacer
	p.mu.Lock()
	age := time.Since(p.adjusted)
	if age < adjustInterval {
		p.mu.Unlock()
		return
	}
	fresh := age > windowLifetime && p.making == 0
	if p.adjusted = time.Now(); fresh {
		p.window = 0
	}
	aboveMinimum := p.window > p.minWindow()
	p.mu.Unlock()

	policy, err := h.cfg.Records.RepairPolicy()
	hurries := err == nil && policy.Hurries
	clients := h.clients(ctx, aboveMinimum || hurries)

	p.mu.Lock()
	defer p.mu.Unlock()
	if hurries || fresh && clients.trickle() {
		p.window = maxWindow
	} else {
		p.window = nextWindow(p.currentWindow(), p.peak, clients)
	}
	p.peak = p.counted.Len()
	p.wake()
}

func (h *Healer) clients(ctx context.Context, aboveMinimum bool) Clients {
	switch c := h.cfg; {
	case c.Clients != nil:
		return c.Clients(ctx, aboveMinimum)
	case c.Load != nil:
		return ClientsAt(c.Load(ctx))
	case c.Served != nil && c.Served(ctx), c.Quiet != nil && !c.Quiet():
		return ClientsAt(1)
	}
	return Clients{}
}
