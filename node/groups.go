package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/plan"
)

// makeGroups makes the groups of a new cluster, if this node leads it, and ends once there
// are any.
func (n *Node) makeGroups(ctx context.Context) error {
	tick := time.NewTicker(groupsInterval)
	defer tick.Stop()
	var complete time.Time // since when all expected nodes have been there
	for {
		topology, version := n.registry.LocalTopology()
		if topology.Scheme() != (layout.Scheme{}) {
			return nil
		}
		if complete.IsZero() || len(topology.Members) < max(n.cfg.BootstrapExpect, 1) {
			complete = time.Now()
		}
		if n.Leading() {
			if err := n.createGroups(ctx, topology, time.Since(complete) < startPeriod); err != nil && !errors.Is(err, metadata.ErrGroupsExist) {
				n.log.Warn("cannot create placement groups; will retry", "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-n.registry.TopologyChanged(version):
		case <-tick.C:
		}
	}
}

// groupsInterval is how often the leader looks whether the groups can be made.
const groupsInterval = 250 * time.Millisecond

// createGroups makes the groups once all nodes that form the cluster have
// registered their stores, and there are enough for the scheme. Where nobody named one,
// the stores there are decide. If patient, it also waits for slow nodes to accept the newest version.
func (n *Node) createGroups(ctx context.Context, t metadata.Topology, patient bool) error {
	nodes, stores := map[layout.NodeID]bool{}, candidates(t)
	for _, c := range stores {
		nodes[c.Node] = true
	}
	if len(t.Members) < n.cfg.BootstrapExpect || len(stores) == 0 {
		return nil
	}
	class := layout.Class{Name: layout.StandardClass, Scheme: n.cfg.Scheme}
	if len(stores) < class.Scheme.Total() {
		return nil
	}
	// Nodes are ready once there are groups, and their first client may need the newest version.
	if again := n.raiseNow(ctx); again && patient {
		return nil
	}
	// Only a new cluster has no groups, so an upgrade never gives the root key more permissions.
	if n.registry.Knows(metadata.Version7) {
		if err := n.iam.MakeRootAdmin(ctx); err != nil {
			return fmt.Errorf("attach the admin policy to the root user: %w", err)
		}
	}
	if class.Scheme == (layout.Scheme{}) {
		class.Scheme = n.firstScheme(t, stores)
		class.Auto = !class.Scheme.IsTop()
	}
	bySize := class.Scheme.Data > layout.BySizeAbove && n.registry.Knows(metadata.Version9) // CreateGroups cannot record that
	if class.Auto || bySize || len(nodes) < class.Scheme.Total() {
		return n.provide(ctx, t, class)
	}
	groups, err := plan.NewGroups(class.Scheme, stores)
	if err != nil {
		return err
	}
	n.log.Info("creating placement groups", "groups", len(groups), "scheme", class.Scheme, "stores", len(stores))
	return n.registry.CreateGroups(ctx, class.Scheme, groups)
}

// candidates are the stores that groups may be made of.
func candidates(t metadata.Topology) (stores []layout.Candidate) {
	for _, s := range t.Stores {
		if t.Duty(s.ID).State == metadata.DutyIn {
			stores = append(stores, layout.Candidate{Store: s.ID, Node: s.Node, Zone: s.Zone, CapacityBytes: s.CapacityBytes})
		}
	}
	return stores
}

// provide has new parts go to groups of a class's scheme from now on. It makes those that
// are not there yet: whoever did it before may have got to any point.
func (n *Node) provide(ctx context.Context, t metadata.Topology, class layout.Class) error {
	if err := n.registry.Require(metadata.Version3); err != nil {
		return err
	}
	stores := candidates(t)
	groups, err := plan.GroupsFor(t, class.Scheme, stores)
	if err != nil {
		return err
	}
	if len(groups) > 0 {
		n.log.Info("adding placement groups", "groups", len(groups), "scheme", class.Scheme, "stores", len(stores))
		if err := n.registry.AddGroups(ctx, groups); err != nil {
			return err
		}
	}
	return n.registry.SetClass(ctx, class)
}
