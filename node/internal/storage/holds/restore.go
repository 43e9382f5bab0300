package holds

import (
	"context"
	"slices"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/cluster/calls"
	"github.com/partstore/partstore/node/internal/cluster/view"
)

// Restore checks the whole cluster for the holds that follow a restore. All fields are required.
type Restore struct {
	Own      *Holds
	Registry *metadata.Raft
	View     *view.Tracker
	Calls    *calls.Client
}

// restoreReport is the part of the response to calls.Status that Restore reads.
type restoreReport struct {
	RestoreHold bool `json:"restore_hold"`
}

// Held reports whether deletions are suspended because the registry was restored from a backup, and an operator
// has not released the holds yet. It checks the version hold, which is stored in the registry. It also checks the
// restore hold, which each node stores separately, on every node that responds.
//
// Checking only this node would not be enough. A node that joined after the restore has no hold of its own, but it
// can become the leader, and would then start deletions for the whole cluster.
func (r Restore) Held(ctx context.Context) bool {
	self := r.Own.dir.Identity()
	if self.RestoreHold || VersionsHeld(r.Registry) {
		return true
	}
	held := fanout.Map(r.View.Nodes(), func(node admin.NodeRef) bool {
		return node.ID != self.Node && r.heldOn(ctx, node.ID)
	})
	return slices.Contains(held, true)
}

// heldOn reports whether another node responds and has a hold.
func (r Restore) heldOn(ctx context.Context, node layout.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	report, err := calls.Ask[restoreReport](ctx, r.Calls, node, calls.Status, struct{}{})
	return err == nil && report.RestoreHold
}
