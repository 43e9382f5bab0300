package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/drives"
)

// unfenceTimeout limits the wait for a node to say whether it has begun to lift a fence.
const unfenceTimeout = 4 * time.Second

// DecideStore records an operator's change to the state of a drive. A dry run only returns the plan. If the
// change is not safe, the error wraps admin.ErrMargin.
// The Planner records drive states, but that alone does not return a fenced or
// missing drive to service.
func (o *Operator) DecideStore(ctx context.Context, d admin.StoreDecision) (admin.StorePlan, error) {
	if d.Duty != "in" {
		return o.Planner.DecideStore(ctx, d)
	}
	t, err := o.open.Registry.Topology(ctx)
	if err != nil {
		return admin.StorePlan{}, err
	}
	node, drive, known := findDrive(o.open.Status.Nodes(ctx), d.Store)
	state := t.DriveState(d.Store)
	byOperator := !state.Auto && state.State != metadata.DriveIn
	if !known || byOperator && state.Version != d.Version {
		return o.Planner.DecideStore(ctx, d) // which refuses both
	}
	unfence := calls.Question[drives.UnfenceRequest, drives.UnfenceReply]{Service: calls.Unfence, Local: o.open.Drives.HandleUnfence, Timeout: unfenceTimeout}
	reply, err := unfence.AskOne(ctx, o.cfg.Calls, node.ID, drives.UnfenceRequest{Drive: d.Store, Version: state.Version, Reason: d.Reason, DryRun: d.DryRun})
	switch {
	case reply.Fenced:
		return admin.StorePlan{Unfences: true}, nil
	case err != nil && drive.State == admin.StoreFenced:
		return admin.StorePlan{}, fmt.Errorf("%w: drive %s is fenced, and node %s cannot verify it: %w", admin.ErrUnavailable, d.Store, node.Name, err)
	case byOperator:
	case !node.Alive:
		return admin.StorePlan{}, fmt.Errorf("%w: node %s is offline; drive %s returns to service automatically when the node is back", admin.ErrRefused, node.Name, d.Store)
	case drive.MissingSeconds > 0:
		return admin.StorePlan{}, fmt.Errorf("%w: drive %s is down: %s; it returns to service automatically when node %s can open it", admin.ErrRefused, d.Store, drive.Fault, node.Name)
	}
	return o.Planner.DecideStore(ctx, d)
}

func findDrive(nodes []admin.Node, id layout.DriveID) (admin.Node, admin.Store, bool) {
	for _, node := range nodes {
		for _, drive := range node.Stores {
			if drive.ID == id {
				return node, drive, true
			}
		}
	}
	return admin.Node{}, admin.Store{}, false
}
