package status

import (
	"context"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
)

// This file asks package safety about the changes that health reports on or advises.

// neededMembers returns the voters and offline members whose removal would be refused.
func (cl *Cluster) neededMembers(nodes []admin.Node, leader layout.NodeID) (needed []admin.NodeRef) {
	c := safety.Cluster{Members: cl.appliedMembers(nodes), Leader: leader}
	for _, m := range c.Members {
		if m.Online && !c.Members.Votes(m.ID) {
			continue
		}
		if safety.Judge(c, safety.VoteChange{Verb: safety.Remove, Node: m.ID}).Answer != safety.Safe {
			needed = append(needed, cl.open.View.Ref(m.ID))
		}
	}
	return needed
}

// appliedMembers returns the members in this node's copy of the registry.
func (cl *Cluster) appliedMembers(nodes []admin.Node) safety.Members {
	applied, _ := cl.open.Registry.LocalMembers() // an unreadable registry has its own finding
	members := metadata.FactsOf(applied.Members)
	admin.AddReports(members, nodes)
	return members
}

// unsafeMaintenance returns why the announced stops are unsafe, if that is certain. Once the nodes are offline, other findings
// describe the effects.
func (cl *Cluster) unsafeMaintenance(ctx context.Context, s *admin.Status, view *layout.View, nodes []admin.Node) []string {
	if s.Leader == nil || !slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Alive && !n.MaintenanceUntil.IsZero() }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	facts, err := cl.facts(ctx, view, nodes)
	if err != nil {
		return nil
	}
	facts.Members, facts.Leader = cl.appliedMembers(nodes), s.Leader.ID
	v, err := facts.Judge(ctx, safety.Stop{})
	if err != nil || v.Unchecked && len(v.Reasons) == 1 {
		return nil
	}
	return v.Reasons
}

func (cl *Cluster) facts(ctx context.Context, view *layout.View, nodes []admin.Node) (plan.Facts, error) {
	registry := cl.open.Registry
	tallies, err := registry.PartTallies(ctx)
	return plan.Facts{
		Groups: view.Groups, Nodes: nodes, Tallies: tallies, Uploads: view, ForgetsOrigins: !registry.Knows(metadata.Version9),
		Parts: registry, Locate: cl.open.Background.Locate, Lost: cl.open.Background.LostOn,
	}, err
}
