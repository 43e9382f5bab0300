package control

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// maySplit reports whether the settings and the cluster version allow splitting placement groups. A split replaces
// each group with two, so that a cluster that has grown has enough slots to load its drives evenly.
func (c *Controller) maySplit() bool {
	return c.cfg.Split != nil && c.cfg.Rebalance && c.cfg.Registry.Knows(metadata.Version7)
}

// split replaces each group that accepts new parts with two groups, and records an event. drives is the number of
// drives to balance, and is used only in the messages.
func (c *Controller) split(ctx context.Context, t metadata.Topology, drives int) error {
	if err := c.cfg.Split(ctx, t); err != nil {
		return err
	}
	groups := 0
	for _, g := range t.Groups {
		if !g.Old {
			groups++
		}
	}
	c.cfg.Logger.Info("split the placement groups", "from", groups, "to", 2*groups, "drives", drives)
	return c.cfg.Registry.RecordEvents(ctx, layout.NewRequestID(), []metadata.Event{{
		Kind: metadata.EventGroupsSplit, Reason: fmt.Sprintf("%d placement groups were split into %d to balance %d drives", groups, 2*groups, drives),
	}})
}
