// Package plan gathers the facts for stopping nodes, changing the state of a drive or changing the
// erasure coding scheme. It applies such a change only if package safety accepts it, or if the operator
// overrides the refusal (safety rule 9).
package plan

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Planner serves these admin operations on one node. All fields are required.
type Planner struct {
	Self     layout.NodeID
	Registry *metadata.Raft
	GCGrace  tunable.Duration

	Now     func() time.Time
	View    func() *layout.View
	Nodes   func(context.Context) []admin.Node
	Members func(context.Context) (admin.MemberList, []admin.Node, error) // also returns what Nodes does

	// Seconds estimates how long nodes take to move bytes, if each step keeps that many drives busy.
	Seconds func(ctx context.Context, policy metadata.RepairPolicy, bytes int64, nodes, drives int) int64
	// Speed is how fast each of so many nodes rebuilds and copies chunks.
	Speed func(ctx context.Context, policy metadata.RepairPolicy, nodes int) layout.Speed

	// Unresponsive tests the given drives, and returns those that fail or do not respond.
	Unresponsive func(context.Context, []layout.DriveID) []layout.DriveID
	Locate       Locator
	Lost         LostLister
}

// facts returns the present state of the cluster, without the members of the registry.
func (p *Planner) facts(ctx context.Context, t metadata.Topology, nodes []admin.Node, count PartCounter) (Facts, error) {
	tallies, err := count(ctx)
	return Facts{
		Groups: t.Groups, Nodes: nodes, Tallies: tallies, Uploads: AsReported(p.View(), nodes),
		ForgetsOrigins: !p.Registry.Knows(metadata.Version9), Parts: p.Registry, Locate: p.Locate, Lost: p.Lost,
	}, err
}

// AllReadable counts the parts anew, and reports whether each is proven to be readable without the given drives.
func (p *Planner) AllReadable(ctx context.Context, t metadata.Topology, nodes []admin.Node, without []layout.DriveID) (bool, error) {
	s, err := p.facts(ctx, t, nodes, p.Registry.PartTallies)
	if err != nil {
		return false, err
	}
	s.Unresponsive = p.testDrives(ctx, nodes, without)
	outlook, err := s.Without(ctx, safety.Loss{Drives: without, Permanent: true})
	return outlook.AllReadable, err
}

// testDrives tests the online drives that would remain, and returns those that cannot be relied on.
func (p *Planner) testDrives(ctx context.Context, nodes []admin.Node, gone []layout.DriveID) []layout.DriveID {
	var stalled, untested []layout.DriveID
	view := p.View()
	for _, node := range nodes {
		for _, d := range node.Stores {
			switch {
			case d.State == admin.StoreDown || d.Slots+d.Leaving == 0 || slices.Contains(gone, d.ID):
			case view.Drives[d.ID].Pace == layout.PaceStalled:
				stalled = append(stalled, d.ID)
			default:
				untested = append(untested, d.ID)
			}
		}
	}
	return append(stalled, p.Unresponsive(ctx, untested)...)
}
