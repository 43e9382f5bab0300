package node

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/control"
)

// newController decides which stores count, and who holds the slots of the others.
func (n *Node) newController() *control.Controller {
	return control.New(control.Config{
		Registry: n.registry, Leads: n.Leading,
		Ask: func(ctx context.Context, node layout.NodeID) (control.Report, error) {
			s, err := n.statusOf(ctx, node)
			r := control.Report{Fenced: s.Fenced, Missing: s.Missing, Free: map[layout.StoreID]int64{}}
			for _, x := range s.Stores {
				r.Free[x.ID] = x.FreeBytes
			}
			return r, err
		},
		SlotBytes: func(ctx context.Context, t metadata.Topology) (layout.SlotBytes, error) {
			return countSlotBytes(ctx, n.registry.PartTallies, t)
		},
		Split:   n.registry.SplitGroups,
		Gossips: func(node layout.NodeID) bool { _, there := n.gossip.Member(node); return there },
		View:    n.currentView,
		Grace:   n.cfg.OutGrace, Pace: controlPace, Moves: controlMoves, Rebalance: n.cfg.Rebalance == "on",
		Logger: n.log.With("component", "controller"),
	})
}

// countSlotBytes returns what the chunks in each slot take up now.
func countSlotBytes(ctx context.Context, count partCounter, t metadata.Topology) (layout.SlotBytes, error) {
	tallies, err := count(ctx)
	return slotBytes(tallies, t.Groups), err
}

// Bounds of the controller.
const (
	controlPace  = 20 * time.Millisecond // between two decisions
	controlMoves = 16                    // slots under way from stores that still serve
)
