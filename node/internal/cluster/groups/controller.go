package groups

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/control"
	"github.com/partstore/partstore/node/internal/ops/plan"
)

// NewController returns a control.Controller that is connected to this node's registry, gossip and status reports.
// On the leader, the controller marks drives in or out, and moves the slots of placement groups between drives.
func (k *Keeper) NewController() *control.Controller {
	return control.New(control.Config{
		Registry: k.cfg.Registry, Leads: k.controls, RestoreHold: k.cfg.Member.RestoreHold,
		Ask: func(ctx context.Context, node layout.NodeID) (control.Report, error) {
			s, err := k.cfg.Status.Of(ctx, node)
			r := control.Report{Fenced: s.Fenced, Missing: s.Missing, Free: map[layout.StoreID]int64{}, Starting: len(s.Stores) == 0 && s.FreeBytes == 0}
			// A removed node cannot finish its start or heal, so its drives stay out until it is a member again.
			isMember := slices.ContainsFunc(k.cfg.Registry.Status().Servers, func(s metadata.Server) bool { return s.Node == node })
			r.Starting = r.Starting || !isMember
			r.Spaces = s.Spaces()
			r.Disks = disksIn(s)
			r.Replaces = map[layout.StoreID]layout.StoreID{}
			// A node whose registry hangs cannot heal, so it must lose its slots like a node that is down.
			hangs := s.RegistryStalled && s.Fault != ""
			for _, x := range s.Stores {
				r.Free[x.ID] = x.FreeBytes
				r.Replaces[x.ID] = x.Replaces
				// s.Missing lists only closed drives, so add those that have disappeared or hang but are still open
				if (hangs || x.MissingSeconds > 0) && !slices.Contains(r.Missing, x.ID) {
					r.Missing = append(r.Missing, x.ID)
				}
			}
			return r, err
		},
		SlotBytes: func(ctx context.Context, t metadata.Topology) (layout.SlotBytes, error) {
			return plan.CountSlotFootprints(ctx, k.cfg.Registry.PartTallies, t)
		},
		Split:   k.cfg.Registry.SplitGroups,
		Gossips: func(node layout.NodeID) bool { _, alive := k.cfg.Gossip.Member(node); return alive },
		View:    k.cfg.View.Current,
		Pace:    controlPace, Moves: layout.LeastMoves, LiveGrace: k.cfg.OutGrace, LiveRebalance: k.cfg.Rebalance,
		Logger: k.cfg.Logger.With("component", "controller"),
	})
}

// controls reports whether this node's controller should work. It has nothing to decide before there are groups.
func (k *Keeper) controls() bool {
	t, _ := k.cfg.Registry.LocalTopology()
	return k.cfg.Registry.Leads() && !layout.AwaitsGroups(t.Groups)
}

// controlPace is the pause between two decisions of the controller.
const controlPace = 20 * time.Millisecond
