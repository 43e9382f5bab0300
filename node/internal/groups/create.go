// Package groups does the leader's work on placement groups. It creates the groups of a new cluster,
// widens an automatic scheme when drives are added, and retires the groups of old schemes. It also
// connects the controller, which moves slots (see package control).
package groups

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/iam"
	"github.com/partstore/partstore/node/internal/events"
	"github.com/partstore/partstore/node/internal/membership"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/internal/status"
	"github.com/partstore/partstore/node/internal/upgrade"
	"github.com/partstore/partstore/node/internal/view"
)

// Config is what a Keeper needs. The settings are those of node.Config.
type Config struct {
	Registry *metadata.Raft
	Member   *membership.Member
	View     *view.Tracker
	Status   *status.Cluster
	Upgrade  *upgrade.Raiser
	Planner  *plan.Planner
	IAM      *iam.Service
	Gossip   *cluster.Cluster
	Events   *events.Recorder
	Logger   *slog.Logger

	Scheme               layout.Scheme
	BootstrapExpect      int
	Rebalance            bool
	OutGrace, GCInterval time.Duration
}

// Keeper has the loops of this package. They do nothing while the node is not the leader.
type Keeper struct{ cfg Config }

// NewKeeper returns a Keeper.
func NewKeeper(cfg Config) *Keeper { return &Keeper{cfg} }

// CreateFirst makes the groups of a new cluster, if this node leads it, and ends once there
// are any.
func (k *Keeper) CreateFirst(ctx context.Context) error {
	tick := time.NewTicker(groupsInterval)
	defer tick.Stop()
	var complete time.Time // since when all expected nodes have been there
	for {
		topology, version := k.cfg.Registry.LocalTopology()
		if topology.Scheme() != (layout.Scheme{}) {
			return nil
		}
		if complete.IsZero() || len(topology.Members) < max(k.cfg.BootstrapExpect, 1) {
			complete = time.Now()
		}
		if k.cfg.Registry.Leads() {
			if err := k.createGroups(ctx, topology, time.Since(complete) < view.StartPeriod); err != nil && !errors.Is(err, metadata.ErrGroupsExist) {
				k.cfg.Logger.Warn("cannot create placement groups; will retry", "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-k.cfg.Registry.TopologyChanged(version):
		case <-tick.C:
		}
	}
}

// groupsInterval is how often the leader looks whether the groups can be made.
const groupsInterval = 250 * time.Millisecond

// createGroups makes the groups once all nodes that form the cluster have
// registered their stores, and there are enough for the scheme. Where nobody named one,
// the stores there are decide. If waitForUpgrade, it also waits for slow nodes to accept the newest version.
func (k *Keeper) createGroups(ctx context.Context, t metadata.Topology, waitForUpgrade bool) error {
	nodes, stores := map[layout.NodeID]bool{}, plan.Candidates(t)
	for _, c := range stores {
		nodes[c.Node] = true
	}
	if len(t.Members) < k.cfg.BootstrapExpect || len(stores) == 0 {
		return nil
	}
	class := layout.Class{Name: layout.StandardClass, Scheme: k.cfg.Scheme}
	if len(stores) < class.Scheme.Total() {
		return nil
	}
	// Nodes are ready once there are groups, and their first client may need the newest version.
	if again := k.cfg.Upgrade.RaiseNow(ctx); again && waitForUpgrade {
		return nil
	}
	// Only a new cluster has no groups, so an upgrade never gives the root key more permissions.
	if k.cfg.Registry.Knows(metadata.Version7) {
		if err := k.cfg.IAM.MakeRootAdmin(ctx); err != nil {
			return fmt.Errorf("attach the admin policy to the root user: %w", err)
		}
	}
	if class.Scheme == (layout.Scheme{}) {
		class.Scheme = k.firstScheme(t, stores)
		class.Auto = !class.Scheme.IsTop()
	}
	bySize := class.Scheme.Data > layout.BySizeAbove && k.cfg.Registry.Knows(metadata.Version9) // CreateGroups cannot record that
	if class.Auto || bySize || len(nodes) < class.Scheme.Total() {
		return k.provide(ctx, t, class)
	}
	groups, err := plan.NewGroups(class.Scheme, stores)
	if err != nil {
		return err
	}
	k.cfg.Logger.Info("creating placement groups", "groups", len(groups), "scheme", class.Scheme, "stores", len(stores))
	return k.cfg.Registry.CreateGroups(ctx, class.Scheme, groups)
}

// provide has new parts go to groups of a class's scheme from now on. It makes those that
// are not there yet: whoever did it before may have got to any point.
func (k *Keeper) provide(ctx context.Context, t metadata.Topology, class layout.Class) error {
	if err := k.cfg.Registry.Require(metadata.Version3); err != nil {
		return err
	}
	stores := plan.Candidates(t)
	groups, err := plan.GroupsFor(t, class.Scheme, stores)
	if err != nil {
		return err
	}
	if len(groups) > 0 {
		k.cfg.Logger.Info("adding placement groups", "groups", len(groups), "scheme", class.Scheme, "stores", len(stores))
		if err := k.cfg.Registry.AddGroups(ctx, groups); err != nil {
			return err
		}
	}
	return k.cfg.Registry.SetClass(ctx, class)
}
