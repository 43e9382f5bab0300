package view

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/erasure"
	"github.com/partstore/partstore/node/internal/plan"
)

const (
	// rescueTimeout bounds how long an upload waits for the leader to reassign a slot, or for this
	// node to finish its start.
	rescueTimeout = 8 * time.Second
	// slowDriveTimeout bounds how long it waits for drives that are only slow.
	slowDriveTimeout = 20 * time.Second
	// StartPeriod is for how long a node counts as starting, if it cannot finish its start.
	StartPeriod = time.Minute
	// startPoll is how often it checks on a start.
	startPoll = 20 * time.Millisecond
)

// AwaitPlacement is called before an upload is refused, so that the client sees a delay instead of an
// error. It waits for a node that has just started, and tries the avoided stores again. It then waits
// for drives that are only slow, and for the leader to reassign a slot if no group accepts parts
// although enough drives are healthy.
func (tr *Tracker) AwaitPlacement(ctx context.Context) {
	tr.awaitStart(ctx)
	tr.recheckStores(ctx)
	for began := time.Now(); ctx.Err() == nil; {
		t, version := tr.cfg.Registry.LocalTopology()
		switch view, waited := tr.Current(), time.Since(began); {
		case waited < slowDriveTimeout && tr.needsSlowDrives(view):
			tr.Avoid.AllowSlow()
		case waited >= rescueTimeout || !rescuable(t, view):
			return
		}
		select {
		case <-ctx.Done():
		case <-tr.cfg.Registry.TopologyChanged(version):
		case <-time.After(viewInterval / 4):
		}
	}
}

// awaitStart waits until a node that has just started can place parts.
func (tr *Tracker) awaitStart(ctx context.Context) {
	for began := time.Now(); time.Since(began) < rescueTimeout && time.Since(tr.cfg.ServingSince()) < StartPeriod; {
		if tr.hasStarted() || tick.Sleep(ctx, startPoll) != nil {
			return
		}
	}
}

// hasStarted reports whether the node is registered and has announced its drives, and the cluster has a
// scheme. The groups of a new cluster exist earlier, but accept no parts until the scheme is set.
func (tr *Tracker) hasStarted() bool {
	self, _ := tr.cfg.Gossip.Member(tr.cfg.Self)
	t, _ := tr.cfg.Registry.LocalTopology()
	return tr.cfg.Attempts.Begun() && (len(self.Stores) > 0 || !tr.cfg.HasDrives()) && t.Scheme() != (layout.Scheme{})
}

// needsSlowDrives reports whether uploads are refused only because drives of online nodes were too slow.
func (tr *Tracker) needsSlowDrives(view *layout.View) bool {
	if _, err := layout.Place(view, layout.AttemptID{}, -1); err == nil {
		return false
	}
	with := *view
	with.Stores = maps.Clone(view.Stores)
	for id, s := range with.Stores {
		if why := tr.Avoid.Why(id); view.Nodes[s.Node].Alive && (errors.Is(why, erasure.ErrSlow) || errors.Is(why, context.DeadlineExceeded)) {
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
	for _, s := range plan.Candidates(t) {
		if view.Writable(s.Store) {
			healthy++
		}
	}
	return t.Scheme().Parity > 0 && healthy >= t.Scheme().FewestStores()
}

// refreshTimeout bounds how long a write waits for nodes that seem offline.
const refreshTimeout = 500 * time.Millisecond

// recheckStores brings the View up to date: it asks the nodes whose drives seem offline, and
// tries the avoided stores. In a rolling restart, the next node can stop before gossip has
// told this node that the previous one is back.
func (tr *Tracker) recheckStores(ctx context.Context) {
	var offline []layout.NodeID
	for _, s := range tr.Current().Stores {
		if !s.Alive {
			offline = append(offline, s.Node)
		}
	}
	asking, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	tr.cfg.Gossip.Refresh(asking, offline)
	tr.Avoid.Recheck(ctx)
	tr.Refresh()
}
