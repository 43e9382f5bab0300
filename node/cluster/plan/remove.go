package plan

import (
	"cmp"
	"context"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// RemoveDrive drains a working drive, or marks a failed one out, so that its node retires it.
func (p *Planner) RemoveDrive(ctx context.Context, q admin.DriveRemoval) (admin.RemovedDrive, error) {
	t, err := p.Registry.Topology(ctx)
	if err != nil {
		return admin.RemovedDrive{}, err
	}
	was := t.DriveState(q.Store)
	r, err := p.planRemoval(ctx, q, was.State)
	if was.AwaitsRetirement() && r.Duty == "draining" { // a repeat changes nothing, and lets the operator wait again
		r.Problem = ""
	}
	if err != nil || q.DryRun {
		return r, err
	}
	if r.Problem != "" && !q.NoRoom {
		return r, fmt.Errorf("%w: %s", admin.ErrMargin, r.Problem)
	}
	repeated := was.AwaitsRetirement() && was.State == driveStates[r.Duty] && q.Reason == ""
	if was.State != metadata.DriveDead && !repeated {
		change := metadata.DriveState{Drive: q.Store, State: driveStates[r.Duty], Version: was.Version, Retires: true}
		change.Reason = change.Describe(q.Reason)
		err = p.Registry.SetDriveState(ctx, change)
	}
	r.Done = err == nil
	return r, err
}

// planRemoval chooses the drive's next state. Every removal must pass the check of a drain, because it never
// finishes unless other drives can take the data. A drive that cannot be read must also be safe to give up.
func (p *Planner) planRemoval(ctx context.Context, q admin.DriveRemoval, was metadata.DriveStateRecord) (admin.RemovedDrive, error) {
	drain, err := p.DecideStore(ctx, admin.StoreDecision{Store: q.Store, Duty: "draining", DryRun: true})
	if err != nil {
		return admin.RemovedDrive{}, err
	}
	if drain.Problem != "" && !drain.Unchecked {
		drain.Problem += `; if you have a new drive, use "partctl drive replace --with" instead`
	}
	r := admin.RemovedDrive{StorePlan: drain, Duty: "out"}
	switch state := currentState(p.Nodes(ctx), q.Store); {
	case was == metadata.DriveDead:
		r.Duty = "dead"
	case state == admin.StoreUp && was != metadata.DriveOut:
		r.Duty = "draining"
	case state == admin.StoreDown:
		r.StorePlan, err = p.DecideStore(ctx, admin.StoreDecision{Store: q.Store, Duty: "dead", DryRun: true})
		if r.Problem != "" && !r.Unchecked && q.NoRoom { // the cluster would wait forever for the chunks of a drive that is only out
			r.Duty = "dead"
		}
		r.Problem = cmp.Or(r.Problem, drain.Problem)
	}
	return r, err
}

// currentState returns the state of a drive. Its node knows that it is missing before gossip does.
func currentState(nodes []admin.Node, id layout.DriveID) admin.StoreState {
	for _, node := range nodes {
		for _, s := range node.Stores {
			if s.ID == id && s.MissingSeconds == 0 {
				return s.State
			}
		}
	}
	return admin.StoreDown
}
