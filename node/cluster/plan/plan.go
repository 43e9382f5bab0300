// Package plan decides whether it is safe to stop nodes, change the state of a drive or change the
// erasure coding scheme. It applies such a change only if it is safe, or if the operator overrides
// the refusal (safety rule 9).
package plan

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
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
}

// searchTimeout limits how long a check looks for a part that would be unreadable.
const searchTimeout = 5 * time.Second

// safety returns the present state of the cluster.
func (p *Planner) safety(ctx context.Context, t metadata.Topology, nodes []admin.Node, count PartCounter) (Safety, error) {
	tallies, err := count(ctx)
	return Safety{
		Groups: t.Groups, Nodes: nodes, Tallies: tallies, ForgetsOrigins: !p.Registry.Knows(metadata.Version9),
		Parts: p.Registry, Locate: p.Locate,
	}, err
}

// AllReadable counts the parts anew, and reports whether each is proven to be readable without the given drives.
func (p *Planner) AllReadable(ctx context.Context, t metadata.Topology, nodes []admin.Node, without []layout.DriveID) (bool, error) {
	s, err := p.safety(ctx, t, nodes, p.Registry.PartTallies)
	if err != nil {
		return false, err
	}
	s.Unresponsive = p.testDrives(ctx, s, without)
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	outlook, err := s.Without(ctx, Loss{Drives: without, Permanent: true})
	return outlook.AllReadable, err
}

// testDrives tests the online drives that would remain, and returns those that cannot be relied on.
func (p *Planner) testDrives(ctx context.Context, s Safety, gone []layout.DriveID) []layout.DriveID {
	var stalled, untested []layout.DriveID
	view := p.View()
	for id, d := range s.drives() {
		switch {
		case d.offline() || d.Slots+d.Leaving == 0 || slices.Contains(gone, id):
		case view.Drives[id].Pace == layout.PaceStalled:
			stalled = append(stalled, id)
		default:
			untested = append(untested, id)
		}
	}
	return append(stalled, p.Unresponsive(ctx, untested)...)
}
