package holds

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// restoreReport is the part of the response to calls.Status that a Gate reads.
type restoreReport struct {
	RestoreHold bool `json:"restore_hold"`
}

// AskRestoreWith returns a function for GateConfig.AskRestore.
func AskRestoreWith(c *calls.Client) func(context.Context, layout.NodeID) (bool, error) {
	return func(ctx context.Context, node layout.NodeID) (bool, error) {
		report, err := calls.Ask[restoreReport](ctx, c, node, calls.Status, struct{}{})
		return report.RestoreHold, err
	}
}

// checkReleased returns nil if neither the other nodes nor the registry have a hold that follows a restore.
//
// The version hold can be in effect although no node has a restore hold. That happens if an operator's release
// reached the nodes but not the registry, or if all nodes that had a restore hold have been replaced.
func (g *Gate) checkReleased(ctx context.Context) error {
	if err := g.checkOtherNodes(ctx); err != nil {
		return err
	}
	if _, err := g.cfg.Registry.Topology(ctx); err != nil { // a new leader may not have applied the hold yet
		return fmt.Errorf("read the registry: %w", err)
	}
	switch held, err := g.cfg.Registry.VersionsHeld(); {
	case err != nil:
		return fmt.Errorf("read the version hold: %w", err)
	case held:
		return errRestoreHold
	}
	return nil
}

// checkOtherNodes returns nil if a majority of the voters responds, and no node reports a restore hold. A node without
// a hold of its own can become the leader, and would otherwise start deletions for the whole cluster.
func (g *Gate) checkOtherNodes(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	nodes := g.cfg.Nodes()
	errs := fanout.Map(nodes, func(node admin.NodeRef) error {
		if node.ID == g.holds.cfg.Self {
			return nil
		}
		held, err := g.cfg.AskRestore(ctx, node.ID)
		if held {
			return fmt.Errorf("on node %s, %w", node.Name, errRestoreHold)
		}
		return err
	})
	responded := map[layout.NodeID]bool{}
	for i, err := range errs {
		if errors.Is(err, errRestoreHold) {
			return err
		}
		responded[nodes[i].ID] = err == nil
	}
	servers := g.holds.cfg.Servers()
	if reachOf(servers, func(i int) bool { return responded[servers[i].Node] }) == minority {
		return errUnconfirmed
	}
	return nil
}
