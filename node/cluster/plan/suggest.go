package plan

import (
	"context"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// SuggestScheme returns a scheme that suits the drives better than the current one, or nil. It suggests
// nothing during an upgrade or a change of scheme, or while a drive is offline or leaving.
func (p *Planner) SuggestScheme(ctx context.Context) (*admin.SchemeSuggestion, error) {
	t, err := p.Registry.Topology(ctx)
	if err != nil || !p.Registry.Knows(metadata.Version9) || !t.Scheme().IsTop() {
		return nil, err
	}
	nodes := p.Nodes(ctx)
	fleet := onlineFleet(nodes)
	if !isSteady(t.Groups, fleet.Takers) {
		return nil, nil
	}
	to, ok := t.Scheme().Suggested(fleet.Takers)
	if !ok {
		return nil, nil
	}
	groups, err := GroupsFor(t, to, fleet.Takers)
	if err != nil {
		return nil, err
	}
	plan, err := p.planScheme(ctx, t, to, groups, nodes, fleet)
	if err != nil {
		return nil, err
	}
	return &admin.SchemeSuggestion{Benefit: benefit(plan.From, to), Plan: plan}, nil
}

// isSteady reports whether all groups have the current scheme, and all their drives are among the takers.
func isSteady(groups []layout.Group, takers []layout.Candidate) bool {
	takes := map[layout.DriveID]bool{}
	for _, c := range takers {
		takes[c.Drive] = true
	}
	return !slices.ContainsFunc(groups, func(g layout.Group) bool {
		return !g.Ended && (g.Old || slices.ContainsFunc(g.Slots, func(s layout.DriveID) bool { return !takes[s] }))
	})
}

// benefit describes a change that Scheme.Suggested returned.
func benefit(from, to layout.Scheme) string {
	figures := fmt.Sprintf("%.0f%% of the space is usable (now %.0f%%), and %d drives may fail (now %d)",
		100*to.UsableShare(), 100*from.UsableShare(), to.Parity, from.Parity)
	if small := (layout.Purpose{Scheme: to, BySize: true}).ForPart(layout.BySizeAbove * layout.BlockSize); small != to {
		figures += fmt.Sprintf("; with objects of up to 256 KiB, only %.0f%% is usable", 100*small.UsableShare())
	}
	if from != layout.BaseScheme && to.UsableShare() <= from.UsableShare() {
		return "it tolerates more node, rack or zone failures; " + figures
	}
	return figures
}
