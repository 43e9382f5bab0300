package bottleneck

import (
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/links"
)

const (
	// minWait is for how much of the last 30 seconds data must have waited on a route that limits uploads.
	minWait = 3 * time.Second
	// minBytes is how much a route must have carried to be compared with.
	minBytes = 1 << 20
	// fastEnough is a rate, in bytes per second, that is never slow.
	fastEnough = 128 << 20
	// slowFactor is how many times longer data takes to reach a slow node.
	slowFactor = 4
	// senderFactor is how many times more a single route carries than all those of a slow sender together.
	senderFactor = 2
)

// route is the traffic from one node to another.
type route struct {
	links.Usage
	from, to *Node
}

func (r route) waited() time.Duration { return r.LinkWait + r.PeerWait }
func (r route) limits() bool          { return r.waited() >= minWait }
func (r route) awaitsPeer() bool      { return r.limits() && r.PeerWait >= r.LinkWait }

// awaitsLink requires waits for most of the time, because busy CPUs also delay some acknowledgements.
func (r route) awaitsLink() bool { return r.limits() && r.LinkWait > r.Active/2 }

// rate returns the bytes per second while data waited.
func (r route) rate() float64 { return float64(r.WaitBytes) / r.waited().Seconds() }

// provenRate returns a rate that the route has at least.
func (r route) provenRate() float64 { return float64(r.Bytes) / r.Active.Seconds() }

func (r route) secondsPerByte() float64 { return r.InFlight.Seconds() / float64(r.Bytes) }

type routes []route

func routesBetween(nodes []Node) (all routes) {
	for i, from := range nodes {
		for _, u := range from.Sent {
			if to := slices.IndexFunc(nodes, func(n Node) bool { return n.ID == u.Peer }); to >= 0 {
				all = append(all, route{u, &nodes[i], &nodes[to]})
			}
		}
	}
	return all
}

func (all routes) where(keep func(route) bool) (kept routes) {
	for _, r := range all {
		if keep(r) {
			kept = append(kept, r)
		}
	}
	return kept
}

// mostly reports whether there are routes, and at least half of them have a property.
func (all routes) mostly(has func(route) bool) bool {
	return len(all) > 0 && 2*len(all.where(has)) >= len(all)
}

// rate returns the bytes per second of routes that waited at about the same time.
func (all routes) rate() float64 {
	var bytes int64
	var longest time.Duration
	for _, r := range all {
		bytes += r.WaitBytes
		longest = max(longest, r.waited())
	}
	return float64(bytes) / longest.Seconds()
}

// bestRate returns the highest rate. Those of different senders cannot be added, because they may have taken turns.
func (all routes) bestRate() (best float64) {
	for _, r := range all {
		best = max(best, r.rate())
	}
	return best
}

func rateText(rate float64) string { return "about " + units.FormatBytes(int64(rate)) + "/s" }

func (all routes) senders() string {
	var names []string
	for _, r := range all {
		names = append(names, r.from.Name)
	}
	return words.First(names, maxNamed, ", ")
}

// isSlow reports whether r is much slower than the other routes of its sender. An upload that needs all its chunks
// sends them at the same rate, so only the time for which data is in flight differs.
func (all routes) isSlow(r route) bool {
	if !r.limits() || r.rate() >= fastEnough {
		return false
	}
	lowRate := slices.Contains(r.from.SlowPeers, r.to.Ref())
	if r.awaitsPeer() && (!lowRate || r.to.hasDriveLimit()) { // behind a proxy, a slow link looks like a peer that does not read
		return false
	}
	others := all.where(func(o route) bool { return o.from == r.from && o.to != r.to && o.Bytes >= minBytes })
	return others.mostly(func(o route) bool {
		// If the sender's own link is full, all routes are in use equally long, however little some of them carry.
		standsOut := lowRate || r.InFlight >= 2*o.InFlight
		return standsOut && r.secondsPerByte() >= slowFactor*o.secondsPerByte()
	})
}

// sendsSlowly reports whether n waits for all its routes, although those between other nodes are much faster.
func (all routes) sendsSlowly(n *Node) bool {
	own := all.where(func(r route) bool { return r.from == n })
	full := own.where(route.awaitsLink)
	if len(full) < 2 || !own.mostly(route.awaitsLink) || slices.ContainsFunc(full, all.isSlow) {
		return false
	}
	rate := own.rate()
	others := all.where(func(r route) bool { return r.from != n && r.to != n && r.Bytes >= minBytes })
	return rate < fastEnough && others.mostly(func(r route) bool { return r.provenRate() >= senderFactor*rate })
}

func (n *Node) hasDriveLimit() bool {
	return len(n.BusyDrives) > 0 || slices.ContainsFunc(n.Stores, func(d admin.Store) bool { return d.SlowLatencySeconds > 0 || d.Hung })
}

// linkLimits returns the slow links or, if there are none, the routes that are merely full.
func linkLimits(nodes []Node) []admin.UploadLimit {
	all := routesBetween(nodes)
	var full, notReading subjects
	slow := subjects{slow: true}
	for i, n := range nodes {
		in := all.where(func(r route) bool { return r.to.ID == n.ID })
		out := all.where(func(r route) bool { return r.from.ID == n.ID })
		switch slowIn := in.where(all.isSlow); {
		case len(slowIn) > 0:
			slow.add(n, fmt.Sprintf("%s (receives %s from %s)", n.Name, rateText(slowIn.bestRate()), slowIn.senders()))
		case all.sendsSlowly(&nodes[i]):
			slow.add(n, fmt.Sprintf("%s (sends %s)", n.Name, rateText(out.rate())))
		case slices.ContainsFunc(out, route.awaitsLink):
			full.add(n, fmt.Sprintf("%s sends %s", n.Name, rateText(out.rate())))
		}
		if in.mostly(route.awaitsPeer) && !n.hasDriveLimit() {
			notReading.add(n, n.Name)
		}
	}
	if len(slow.nodes) > 0 {
		return slow.limit(admin.LimitLink, "the slow network link of %s")
	}
	return slices.Concat(
		full.limit(admin.LimitLink, "the network between the nodes: %s"),
		notReading.limit(admin.LimitNode, "the CPUs or drives of %s, where data arrives faster than it is stored"),
	)
}
