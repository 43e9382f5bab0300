package groups

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/cluster/view"
)

// CreateFirst runs until the cluster has its first placement groups, or until ctx is done. While this node is the
// leader, it tries to create them. A cluster that was restored onto other machines gets its groups from PrepareRestore.
func (k *Keeper) CreateFirst(ctx context.Context) error {
	ticker := time.NewTicker(groupsInterval)
	defer ticker.Stop()
	var complete time.Time // when the expected number of members was reached
	for {
		topology, version := k.cfg.Registry.LocalTopology()
		if topology.Scheme() != (layout.Scheme{}) || layout.RestoredElsewhere(topology.Groups) {
			return nil
		}
		if complete.IsZero() || len(topology.Members) < max(k.cfg.BootstrapExpect, 1) {
			complete = time.Now()
		}
		if k.cfg.Registry.Leads() {
			if err := k.createGroups(ctx, topology, time.Since(complete)); err != nil && !errors.Is(err, metadata.ErrGroupsExist) {
				k.cfg.Logger.Warn("cannot create placement groups; will retry", "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-k.cfg.Registry.TopologyChanged(version):
		case <-ticker.C:
		}
	}
}

// groupsInterval is how often CreateFirst retries while the topology does not change.
const groupsInterval = 250 * time.Millisecond

// disksWait is how long a new cluster waits for its nodes to say which drives share a disk.
const disksWait = 3 * time.Second

// createGroups creates the first placement groups. If no scheme is configured, it chooses one for the registered
// drives.
//
// It does nothing and returns nil until Config.BootstrapExpect members have registered and there are enough drives
// for the scheme. It then tries to raise the cluster version. If that attempt fails but may succeed soon, and
// the cluster has waited for less than view.StartPeriod, createGroups returns nil without creating groups, and the
// caller tries again. It waits in the same way, up to disksWait, for the nodes to identify their disks.
func (k *Keeper) createGroups(ctx context.Context, t metadata.Topology, waited time.Duration) error {
	nodes, drives := map[layout.NodeID]bool{}, plan.Candidates(t)
	for _, c := range drives {
		nodes[c.Node] = true
	}
	if len(t.Members) < k.cfg.BootstrapExpect || len(drives) == 0 {
		return nil
	}
	class := layout.Class{Name: layout.StandardClass, Scheme: k.cfg.Scheme}
	if len(drives) < class.Scheme.Total() {
		return nil
	}
	// Raise the cluster version first. Nodes become ready as soon as there are groups, and their first client may
	// use a feature that needs the newest version.
	if again := k.cfg.Upgrade.RaiseNow(ctx); again && waited < view.StartPeriod {
		return nil
	}
	if len(drives) > len(nodes) {
		var identified bool
		if drives, identified = k.withDisksOfEachNode(ctx, drives); !identified && waited < disksWait {
			return nil
		}
	}
	// Give the root user the admin policy. This is done here, and not when the cluster version is raised, because
	// this code runs only in a new cluster. An upgrade must not add permissions to the root user of an existing
	// cluster.
	if k.cfg.Registry.Knows(metadata.Version7) {
		if err := k.cfg.IAM.MakeRootAdmin(ctx); err != nil {
			return fmt.Errorf("attach the admin policy to the root user: %w", err)
		}
	}
	if class.Scheme == (layout.Scheme{}) {
		class.Scheme = k.firstScheme(t, drives)
		class.Auto = !class.Scheme.IsTop()
	}
	// bySize is true if small parts should get fewer data chunks than the scheme has. Only activateClass can
	// enable that feature; Registry.CreateGroups cannot.
	bySize := class.Scheme.Data > layout.BySizeAbove && k.cfg.Registry.Knows(metadata.Version9)
	if class.Auto || bySize || len(nodes) < class.Scheme.Total() {
		return k.activateClass(ctx, t, class, drives)
	}
	groups, err := plan.NewGroups(class.Scheme, drives)
	if err != nil {
		return err
	}
	k.cfg.Logger.Info("creating placement groups", "groups", len(groups), "scheme", class.Scheme, "stores", len(drives))
	return k.cfg.Registry.CreateGroups(ctx, class.Scheme, groups)
}

// activateClass sets the cluster's scheme to class.Scheme. A layout.Class is the registry's record of the scheme
// for new parts, and of whether that scheme was chosen automatically. activateClass first adds the placement
// groups that the scheme needs and that do not exist yet. It then stores `class` in the registry.
//
// It is safe to call again if an earlier call, possibly on another leader, was interrupted between these two
// steps.
func (k *Keeper) activateClass(ctx context.Context, t metadata.Topology, class layout.Class, drives []layout.Candidate) error {
	if err := k.cfg.Registry.Require(metadata.Version3); err != nil {
		return err
	}
	groups, err := plan.GroupsFor(t, class.Scheme, drives)
	if err != nil {
		return err
	}
	if len(groups) > 0 {
		k.cfg.Logger.Info("adding placement groups", "groups", len(groups), "scheme", class.Scheme, "stores", len(drives))
		if err := k.cfg.Registry.AddGroupsTo(ctx, t, groups); err != nil {
			return err
		}
	}
	return k.cfg.Registry.SetClass(ctx, class)
}
