package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
)

// PrepareRestore checks that the parts that await their data fit on the drives. In a cluster that was restored onto
// other machines and has no scheme yet, it also creates the placement groups. Their scheme is the given one, or else
// Config.Scheme, or else the automatic one.
//
// It changes nothing with dryRun, or if the result has a Problem. It may be called on any node, and again after an
// interruption.
func (k *Keeper) PrepareRestore(ctx context.Context, scheme layout.Scheme, dryRun bool) (r plan.Restore, err error) {
	err = plan.RetryOnConflict(func() error {
		t, err := k.awaitDrives(ctx)
		if err != nil {
			return err
		}
		if layout.AwaitsGroups(t.Groups) {
			r, err = k.createForRestore(ctx, t, scheme, dryRun)
		} else {
			r, err = k.checkForRestore(ctx, t, scheme)
		}
		return err
	})
	return r, err
}

// checkForRestore is PrepareRestore for a cluster whose groups it must not create.
func (k *Keeper) checkForRestore(ctx context.Context, t metadata.Topology, scheme layout.Scheme) (plan.Restore, error) {
	class := t.Class(layout.StandardClass)
	switch {
	case class.Scheme == (layout.Scheme{}):
		return plan.Restore{}, fmt.Errorf("%w: this is a new cluster that is still forming; begin with partctl backup restore", admin.ErrRefused)
	case cmp.Or(scheme, class.Scheme) != class.Scheme:
		return plan.Restore{}, fmt.Errorf("%w: the cluster already has scheme %s; leave out --scheme, or first run partctl scheme set %s",
			admin.ErrRefused, class.Scheme, scheme)
	}
	return k.cfg.Planner.SpaceForRestore(ctx, t, class, nil, k.cfg.Rebalance.Get())
}

func (k *Keeper) createForRestore(ctx context.Context, t metadata.Topology, scheme layout.Scheme, dryRun bool) (plan.Restore, error) {
	drives := k.awaitDisks(ctx, plan.Candidates(t))
	class := layout.Class{Name: layout.StandardClass, Scheme: cmp.Or(scheme, k.cfg.Scheme)}
	if class.Scheme == (layout.Scheme{}) {
		class.Scheme = layout.AutoScheme(drives) // unlike in firstScheme, the operator has said that all nodes are there
		class.Auto = !class.Scheme.IsTop()
	}
	if err := class.Scheme.ValidateStored(); err != nil {
		return plan.Restore{}, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	severalNodes := slices.ContainsFunc(drives, func(d layout.Candidate) bool { return d.Node != drives[0].Node })
	if class.Scheme == layout.SingleCopy && severalNodes {
		return plan.Restore{}, fmt.Errorf("%w: scheme 1+0 is only for a single node; choose a scheme with parity", admin.ErrRefused)
	}
	groups, err := plan.GroupsFor(t, class.Scheme, drives)
	if err != nil {
		return plan.Restore{}, fmt.Errorf("%w: %w; add drives or nodes, or choose another scheme with --scheme", admin.ErrRefused, err)
	}
	r, err := k.cfg.Planner.SpaceForRestore(ctx, t, class, groups, k.cfg.Rebalance.Get())
	if err != nil || dryRun || r.Problem != "" {
		return r, err
	}
	if err := k.activateClass(ctx, t, class, drives); err != nil {
		return r, err
	}
	_, err = k.cfg.Registry.Topology(ctx) // waits until this node has the groups
	return r, err
}

// joinWait is how long PrepareRestore waits for a node that has just joined to register and announce its drives.
const joinWait = 3 * time.Second

// awaitDrives returns the current topology. If the groups are still to be created, all drives must be there.
func (k *Keeper) awaitDrives(ctx context.Context) (metadata.Topology, error) {
	for began := time.Now(); ; {
		t, err := k.cfg.Registry.Topology(ctx)
		if err != nil || !layout.AwaitsGroups(t.Groups) {
			return t, err
		}
		err = cmp.Or(k.checkMembers(t), checkOnline(t, k.cfg.Nodes(ctx)))
		if err == nil || time.Since(began) >= joinWait || tick.Sleep(ctx, groupsInterval) != nil {
			return t, err
		}
	}
}

// checkMembers refuses while a node is expected or is joining.
func (k *Keeper) checkMembers(t metadata.Topology) error {
	if len(t.Members) < k.cfg.BootstrapExpect {
		return fmt.Errorf("%w: only %d of the %d nodes that bootstrap_expect requires have joined; start the others first",
			admin.ErrRefused, len(t.Members), k.cfg.BootstrapExpect)
	}
	for _, s := range k.cfg.Registry.Status().Servers {
		if !slices.ContainsFunc(t.Members, func(m metadata.Member) bool { return m.ID == s.Node }) {
			return fmt.Errorf("%w: node %s is still joining; wait until it is ready, or remove it with partctl member remove",
				admin.ErrRefused, cmp.Or(k.cfg.View.Ref(s.Node).Name, s.Node.String()))
		}
	}
	return nil
}

// checkOnline refuses while a drive is out of service, unless an operator has given it up.
func checkOnline(t metadata.Topology, nodes []admin.Node) error {
	for _, n := range nodes {
		for _, s := range n.Stores {
			if t.DriveState(s.ID).State == metadata.DriveIn && (s.State != admin.StoreUp || s.FreeBytes < 0) {
				return fmt.Errorf("%w: drive %s of node %s is offline; bring it back, or leave it out with partctl drive out %[2]s",
					admin.ErrRefused, s.ID, n.Name)
			}
		}
	}
	return nil
}

// awaitDisks gives the nodes disksWait to say which of their drives share a disk.
func (k *Keeper) awaitDisks(ctx context.Context, drives []layout.Candidate) []layout.Candidate {
	for began := time.Now(); ; {
		identified, complete := k.withDisksOfEachNode(ctx, drives)
		if complete || time.Since(began) >= disksWait || tick.Sleep(ctx, groupsInterval) != nil {
			return identified
		}
	}
}
