package holders

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/peer/links"
)

// The distances of a chunk. A peer with a long round trip adds one.
const (
	local     = 0
	sameZone  = 1
	otherZone = 3
)

const (
	// fasterFactor is how many times faster a peer must be to replace another one.
	fasterFactor = 3
	// A round trip is long if it exceeds twice the shortest by more than roundTripNoise.
	roundTripNoise = 2 * time.Millisecond
)

// Prefer says which chunks of a part to read: those of this node, then those of its zone, then those
// with a short round trip. Peers that are much slower than another one come last.
func (f *Lookup) Prefer(l layout.Layout) (p erasure.Preference) {
	view := f.View()
	group, known := view.GroupOf(l)
	if !known || f.Links == nil || len(view.Nodes) < 2 {
		return p
	}
	var peers [layout.MaxShards]links.Link
	now, fastest, nearest := time.Now(), 0.0, time.Hour
	loopback, network := false, false
	for i, slot := range l.Slots {
		node := view.Drives[group.Slots[slot]].Node
		if node == view.Self {
			continue
		}
		if p.Distance[i] = sameZone; view.Nodes[node].Zone != view.Nodes[view.Self].Zone {
			p.Distance[i] = otherZone
		}
		link := f.Links.Link(node, now)
		if peers[i], fastest = link, max(fastest, link.Rate); link.RoundTrip > 0 {
			nearest = min(nearest, link.RoundTrip)
		}
		loopback, network = loopback || link.Loopback, network || link.AtLimit || !link.Loopback && link.RoundTrip > 0
	}
	for i, link := range peers[:len(l.Slots)] {
		if link.RoundTrip > 2*nearest+roundTripNoise {
			p.Distance[i]++
		}
		if link.AtLimit && fastest > fasterFactor*link.Rate {
			p.Slow |= 1 << i
		}
	}
	p.KeepData = loopback && !network && (!f.Encrypted || l.Size < int64(l.Scheme.StripeSize())) && l.Scheme.Data > 1
	distance, slots, drives := p.Distance, l.Slots, group.Slots
	p.Better = func(spare, current int) bool {
		node := func(i int) layout.NodeID { return view.Drives[drives[slots[i]]].Node }
		return f.better(node(spare), node(current), distance[spare] < distance[current])
	}
	return p
}

// better reports whether a read that waits for the current node should switch to a spare one.
func (f *Lookup) better(spare, current layout.NodeID, nearer bool) bool {
	now := time.Now()
	to, from := f.Links.Link(spare, now), f.Links.Link(current, now)
	switch {
	case !from.AtLimit:
		return false
	case to.Rate > fasterFactor*from.Rate:
		return true
	case nearer:
		return !to.AtLimit || from.Rate < 2*to.Rate // less than fasterFactor, so that it does not switch back
	}
	return !to.AtLimit && f.Links.Try(spare, now)
}
