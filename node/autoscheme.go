package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// steadyLook is how often the leader looks whether the stores are the same as before, or
// more often if the grace is short.
const steadyLook = 10 * time.Second

// firstScheme chooses the scheme of a new cluster that has none configured. A wide scheme suits only
// the nodes that it was chosen for, so the cluster gets none if more nodes are joining than were expected.
// Nor does it below version 9, where small parts would be spread over all slots.
func (n *Node) firstScheme(t metadata.Topology, stores []layout.Candidate) layout.Scheme {
	scheme := layout.AutoScheme(stores)
	if scheme.IsTop() && (len(t.Members) > max(n.cfg.BootstrapExpect, 1) || !n.registry.Knows(metadata.Version9)) {
		return layout.BaseScheme
	}
	return scheme
}

// followStores raises the scheme of a cluster where nobody named one, while this node leads:
// once the stores have been the same, and all there, for as long as an absent one counts as
// lost. It never goes back.
func (n *Node) followStores(ctx context.Context) error {
	var last []layout.Candidate
	since := time.Now()
	reset := func() { last, since = nil, time.Now() }
	return n.everyOnLeader(ctx, min(n.cfg.OutGrace/8+1, steadyLook), reset, func(ctx context.Context) {
		t, _ := n.registry.LocalTopology()
		stores, steady := n.steadyStores(t)
		if !steady || !slices.Equal(stores, last) {
			last, since = stores, time.Now()
		}
		if time.Since(since) < n.cfg.OutGrace {
			return
		}
		since = time.Now() // to look again later, if it is not possible now
		class := t.Class(layout.StandardClass)
		if to := class.Scheme.Raised(stores); to != class.Scheme {
			n.log.Info("changing the erasure coding scheme because drives were added", "scheme", class.Scheme, "to", to, "stores", len(stores))
			if _, err := n.planner.TryScheme(ctx, admin.SchemeChange{To: to}, true); err != nil {
				n.log.Info("cannot change the scheme yet; will retry", "err", err)
				return
			}
			n.tell(metadata.EventScheme, layout.StoreID{}, fmt.Sprintf("changed to %s from %s because there are %d drives", to, class.Scheme, len(stores)))
		}
	})
}

// steadyStores are the stores that a scheme may count on, if this node is to choose one now:
// all are there, and no slot is on its way.
func (n *Node) steadyStores(t metadata.Topology) (stores []layout.Candidate, steady bool) {
	if class := t.Class(layout.StandardClass); !class.Auto || class.Paused || n.cfg.Rebalance != "on" {
		return nil, false
	}
	view := n.currentView()
	stores = candidates(t)
	for _, s := range stores {
		if !view.Stores[s.Store].Alive {
			return stores, false
		}
	}
	return stores, !slices.ContainsFunc(t.Groups, func(g layout.Group) bool {
		return g.HasEmpty() || g.AnyUnsettled()
	})
}

// examineScheme returns a passed check if there is a scheme to suggest. Other checks report a registry
// that does not respond.
func (n *Node) examineScheme(ctx context.Context) []admin.Check {
	if !n.isOpen() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, examineTime)
	defer cancel()
	suggestion, err := n.planner.SuggestScheme(ctx)
	if err != nil || suggestion == nil {
		return nil
	}
	return []admin.Check{{Node: n.cfg.Name, Check: "scheme", OK: true, Found: suggestion.String()}}
}
