package node

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// neededGroups returns the groups without the slots that scheme 1+0 has made unnecessary,
// assuming that the stores in gone are removed too.
func neededGroups(t metadata.Topology, gone ...layout.StoreID) []layout.Group {
	return layout.WithoutSecondCopies(t.Groups, func(s layout.StoreID) bool {
		return t.Duty(s).State == metadata.DutyIn && !slices.Contains(gone, s)
	})
}

// allowSingleCopy returns an error unless the cluster may change to scheme 1+0.
func (n *Node) allowSingleCopy(c admin.SchemeChange) error {
	if err := n.registry.Require(metadata.Version7); err != nil {
		return fmt.Errorf("%w; if a node is permanently offline, remove it first: partctl member remove NODE --yes", err)
	}
	if !c.NoMargin && !c.DryRun {
		return fmt.Errorf("%w: %s", admin.ErrMargin, singleCopyProblem)
	}
	return nil
}

const singleCopyProblem = "1+0 keeps one copy of each object, so a drive failure loses data; to accept that, add --override no-margin"

// homeDrives returns the takers of the one node that holds all data under scheme 1+0. That is the
// registry's only voter, which the cluster needs anyway, or else this node, or else any.
func (n *Node) homeDrives(takers []layout.Candidate) []layout.Candidate {
	var homes []layout.NodeID
	for _, s := range n.registry.Status().Servers {
		if s.Voter {
			homes = append(homes, s.Node)
		}
	}
	if len(homes) != 1 {
		homes = nil
	}
	homes = append(homes, n.id)
	for _, c := range slices.SortedStableFunc(slices.Values(takers), func(a, b layout.Candidate) int { return cmp.Compare(b.FreeBytes, a.FreeBytes) }) {
		homes = append(homes, c.Node)
	}
	for _, home := range homes {
		if drives := slices.DeleteFunc(slices.Clone(takers), func(c layout.Candidate) bool { return c.Node != home }); len(drives) > 0 {
			return drives
		}
	}
	return nil
}

// garbageHolder is the store that must delete chunk i of a discarded part, or zero if none
// must. An old group ends only when its garbage is gone, so it does not wait for an offline
// store that the cluster has given up or, under scheme 1+0, no longer uses. If that store
// returns, its orphan sweep frees the chunks.
func (n *Node) garbageHolder(l layout.Layout, i int) (layout.StoreID, bool) {
	store, known := n.holders.ID(l, i)
	view := n.currentView()
	if g, _ := view.GroupOf(l); !known || !g.Old || view.Stores[store].Alive {
		return store, known
	}
	if t, _ := n.registry.LocalTopology(); t.Scheme() == layout.SingleCopy || t.Duty(store).State >= metadata.DutyOut {
		return layout.StoreID{}, true
	}
	return store, true
}
