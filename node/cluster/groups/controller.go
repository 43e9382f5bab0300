package groups

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/control"
	"github.com/partstore/partstore/node/cluster/plan"
)

// NewController returns a control.Controller that is connected to this node's registry, gossip and status reports.
// On the leader, the controller marks drives in or out, and moves the slots of placement groups between drives.
func (k *Keeper) NewController() *control.Controller {
	return control.New(control.Config{
		Registry: k.cfg.Registry, Leads: k.controls, RestoreHold: k.cfg.Member.RestoreHold,
		Ask: k.cfg.Ask,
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
