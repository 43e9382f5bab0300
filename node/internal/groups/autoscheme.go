package groups

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/plan"
)

// steadyInterval is how often the leader looks whether the stores are the same as before, or
// more often if the grace is short.
const steadyInterval = 10 * time.Second

// firstScheme chooses the scheme of a new cluster that has none configured. A wide scheme suits only
// the nodes that it was chosen for, so the cluster gets none if more nodes are joining than were expected.
// Nor does it below version 9, where small parts would be spread over all slots.
func (k *Keeper) firstScheme(t metadata.Topology, stores []layout.Candidate) layout.Scheme {
	scheme := layout.AutoScheme(stores)
	if scheme.IsTop() && (len(t.Members) > max(k.cfg.BootstrapExpect, 1) || !k.cfg.Registry.Knows(metadata.Version9)) {
		return layout.BaseScheme
	}
	return scheme
}

// FollowDrives raises the scheme of a cluster where nobody named one, while this node leads:
// once the stores have been the same, and all there, for as long as an absent one counts as
// lost. It never goes back.
func (k *Keeper) FollowDrives(ctx context.Context) error {
	var last []layout.Candidate
	since := time.Now()
	reset := func() { last, since = nil, time.Now() }
	return tick.EveryWhileLeading(ctx, k.cfg.Registry.Leads, min(k.cfg.OutGrace/8+1, steadyInterval), reset, func(ctx context.Context) {
		t, _ := k.cfg.Registry.LocalTopology()
		stores, steady := k.steadyStores(t)
		if !steady || !slices.Equal(stores, last) {
			last, since = stores, time.Now()
		}
		if time.Since(since) < k.cfg.OutGrace {
			return
		}
		since = time.Now() // to look again later, if it is not possible now
		class := t.Class(layout.StandardClass)
		if to := class.Scheme.Raised(stores); to != class.Scheme {
			k.cfg.Logger.Info("changing the erasure coding scheme because drives were added", "scheme", class.Scheme, "to", to, "stores", len(stores))
			if _, err := k.cfg.Planner.TryScheme(ctx, admin.SchemeChange{To: to}, true); err != nil {
				k.cfg.Logger.Info("cannot change the scheme yet; will retry", "err", err)
				return
			}
			k.cfg.Events.Record(metadata.EventScheme, layout.StoreID{}, fmt.Sprintf("changed to %s from %s because there are %d drives", to, class.Scheme, len(stores)))
		}
	})
}

// steadyStores are the stores that a scheme may count on, if this node is to choose one now:
// all are there, and no slot is on its way.
func (k *Keeper) steadyStores(t metadata.Topology) (stores []layout.Candidate, steady bool) {
	if class := t.Class(layout.StandardClass); !class.Auto || class.Paused || !k.cfg.Rebalance {
		return nil, false
	}
	view := k.cfg.View.Current()
	stores = plan.Candidates(t)
	for _, s := range stores {
		if !view.Stores[s.Store].Alive {
			return stores, false
		}
	}
	return stores, !slices.ContainsFunc(t.Groups, func(g layout.Group) bool {
		return g.HasEmpty() || g.AnyUnsettled()
	})
}
