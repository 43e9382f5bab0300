package status

import (
	"context"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/census"
)

// pendingWork is what part records leave to the healers.
type pendingWork struct {
	census.Pending
	awaiting metadata.Awaiting // the parts that a restore has yet to store
	current  bool              // it covers every write that was acknowledged before the request
	caughtUp bool              // this node's copy of the registry has all those writes
}

// pending counts that work. Status must respond without a quorum too, so pending waits only briefly for this node's
// copy of the registry to catch up.
func (cl *Cluster) pending(ctx context.Context) pendingWork {
	caughtUp := cl.catchUp(ctx)
	p, err := cl.open.Census.Pending(ctx)
	awaiting, awaitingErr := cl.open.Census.Awaiting(ctx)
	return pendingWork{Pending: p, awaiting: awaiting, caughtUp: caughtUp, current: caughtUp && err == nil && awaitingErr == nil}
}

// awaitingData returns nil unless a restore onto new drives is unfinished.
func (p pendingWork) awaitingData(t metadata.Topology) *admin.AwaitingData {
	if p.awaiting.Parts == 0 && !layout.AwaitsGroups(t.Groups) {
		return nil
	}
	return &admin.AwaitingData{Parts: p.awaiting.Parts, Bytes: p.awaiting.Bytes}
}

func (cl *Cluster) catchUp(ctx context.Context) bool {
	if cl.open.Registry.Status().Leader.IsZero() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
	defer cancel()
	_, err := cl.open.Registry.Topology(ctx)
	return err == nil
}

// withSkipped returns a copy of node in which skipped chunks count as missing.
func (p pendingWork) withSkipped(node admin.Node) admin.Node {
	node.Stores = slices.Clone(node.Stores)
	for i, s := range node.Stores {
		node.Stores[i].MissingChunks = max(s.MissingChunks, int(p.Skipped[s.ID]))
	}
	return node
}

// limitSurvives lowers s.Survives, which follows from the groups, to what parts with a skipped chunk survive.
func (p pendingWork) limitSurvives(s *admin.Status) {
	switch {
	case len(p.Skipped) == 0:
	case s.Tolerance.DataDrives == 0:
		s.Survives = layout.LevelNone.String()
	case s.Tolerance.Nodes == 0:
		s.Survives = layout.LevelDrive.String()
	case s.Survives != layout.LevelDrive.String(): // a rack or zone may hold all that a complete part can lose
		s.Survives = layout.LevelNode.String()
	}
}
