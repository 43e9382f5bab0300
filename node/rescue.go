package node

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
)

const (
	// rescuePatience bounds how long an upload waits for the leader to reassign a slot, or for this
	// node to finish its start.
	rescuePatience = 8 * time.Second
	// busyPatience bounds how long it waits for drives that are only slow.
	busyPatience = 20 * time.Second
	// startPeriod is for how long a node counts as starting, if it cannot finish its start.
	startPeriod = time.Minute
	// startPoll is how often it checks on a start.
	startPoll = 20 * time.Millisecond
)

// awaitPlacement is called before an upload is refused, so that the client sees a delay instead of an
// error. It waits for a node that has just started, and tries the avoided stores again. It then waits
// for drives that are only slow, and for the leader to reassign a slot if no group accepts parts
// although enough drives are healthy.
func (n *Node) awaitPlacement(ctx context.Context) {
	n.awaitStart(ctx)
	n.recheckStores(ctx)
	for began := time.Now(); ctx.Err() == nil; {
		t, version := n.registry.LocalTopology()
		switch view, waited := n.currentView(), time.Since(began); {
		case waited < busyPatience && n.needsSlowDrives(view):
			n.avoid.AllowSlow()
		case waited >= rescuePatience || !rescuable(t, view):
			return
		}
		select {
		case <-ctx.Done():
		case <-n.registry.TopologyChanged(version):
		case <-time.After(viewInterval / 4):
		}
	}
}

// awaitStart waits until a node that has just started can place parts.
func (n *Node) awaitStart(ctx context.Context) {
	for began := time.Now(); time.Since(began) < rescuePatience && time.Since(n.serving) < startPeriod; {
		if n.hasStarted() || tick.Sleep(ctx, startPoll) != nil {
			return
		}
	}
}

// hasStarted reports whether the node is registered and has announced its drives, and the cluster has a
// scheme. The groups of a new cluster exist earlier, but accept no parts until the scheme is set.
func (n *Node) hasStarted() bool {
	self, _ := n.gossip.Member(n.id)
	t, _ := n.registry.LocalTopology()
	return n.attempts.Begun() && (len(self.Stores) > 0 || len(n.stores.open()) == 0) && t.Scheme() != (layout.Scheme{})
}

// needsSlowDrives reports whether uploads are refused only because drives of online nodes were too slow.
func (n *Node) needsSlowDrives(view *layout.View) bool {
	if _, err := layout.Place(view, layout.AttemptID{}, -1); err == nil {
		return false
	}
	with := *view
	with.Stores = maps.Clone(view.Stores)
	for id, s := range with.Stores {
		if why := n.avoid.Why(id); view.Nodes[s.Node].Alive && (errors.Is(why, erasure.ErrSlow) || errors.Is(why, context.DeadlineExceeded)) {
			s.Alive, s.Writable = true, true
			with.Stores[id] = s
		}
	}
	_, err := layout.Place(&with, layout.AttemptID{}, -1)
	return err == nil
}

// rescuable reports whether uploads are refused only because the healthy drives share no group.
func rescuable(t metadata.Topology, view *layout.View) bool {
	if _, err := layout.Place(view, layout.AttemptID{}, -1); err == nil || errors.Is(err, layout.ErrDrivesFull) {
		return false
	}
	healthy := 0
	for _, s := range candidates(t) {
		if view.Writable(s.Store) {
			healthy++
		}
	}
	return t.Scheme().Parity > 0 && healthy >= t.Scheme().FewestStores()
}
