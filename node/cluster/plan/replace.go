package plan

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// PlanReplacement says what follows if a drive, which its node finds in the given state, gives way to
// a new one. A drive that can be read stays in use until its data has moved, so that costs no redundancy.
func (p *Planner) PlanReplacement(ctx context.Context, old layout.DriveID, state admin.StoreState, added admin.AddedDrive) (admin.ReplacedDrive, error) {
	r := admin.ReplacedDrive{New: added}
	t, err := p.Registry.Topology(ctx)
	if err != nil {
		return r, err
	}
	assumed, was := metadata.DriveDraining, t.DriveState(old).State
	switch {
	case state == admin.StoreDown || was == metadata.DriveDead:
		r.Duty, assumed = "dead", metadata.DriveDead
	case state == admin.StoreFenced || was == metadata.DriveOut:
		r.Duty = "out"
	default:
		r.Duty = "draining"
	}
	nodes := p.Nodes(ctx)
	at := slices.IndexFunc(nodes, func(n admin.Node) bool { return n.ID == added.Node.ID })
	if at < 0 {
		return r, fmt.Errorf("%w: node %s", admin.ErrNotFound, added.Node.ID)
	}
	fresh := admin.Store{ID: added.ID, State: admin.StoreUp, Duty: "in", CapacityBytes: added.CapacityBytes, FreeBytes: added.FreeBytes, Volume: added.Volume}
	if fresh.ID.IsZero() {
		fresh.ID = layout.NewDriveID()
	}
	drives := slices.DeleteFunc(nodes[at].Stores, func(s admin.Store) bool { return s.ID == fresh.ID })
	for i := range drives {
		if drives[i].ID == old {
			drives[i].State = state // gossip may be behind
			if assumed == metadata.DriveDraining {
				drives[i].State = admin.StoreUp // a fenced drive still supplies its chunks
			}
		}
	}
	nodes[at].Stores = append(drives, fresh)
	if assumed == metadata.DriveDraining { // the schedule needs the successor
		others := slices.DeleteFunc(slices.Clone(t.DriveStates), func(d metadata.DriveState) bool { return d.Drive == old })
		t.DriveStates = append(others, metadata.DriveState{Drive: old, State: assumed, Retires: true, Successor: fresh.ID})
	}
	r.StorePlan, err = p.planDrive(ctx, t, nodes, admin.StoreDecision{Store: old}, assumed)
	return r, err
}

// Retire records the state that PlanReplacement has chosen for the old drive.
func (p *Planner) Retire(ctx context.Context, old layout.DriveID, r admin.ReplacedDrive, reason string) error {
	for {
		t, err := p.Registry.Topology(ctx)
		if err != nil {
			return err
		}
		was := t.DriveState(old)
		change := metadata.DriveState{Drive: old, State: driveStates[r.Duty], Version: was.Version, Retires: true, Successor: r.New.ID}
		change.Reason = change.Describe(reason)
		if was.State == metadata.DriveDead {
			return nil
		}
		// The controller may have marked the drive out meanwhile.
		if err := p.Registry.SetDriveState(ctx, change); !errors.Is(err, metadata.ErrDriveStateChanged) {
			return err
		}
	}
}
