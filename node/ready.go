package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/manage"
	"github.com/partstore/partstore/node/internal/probe"
)

// Ready returns nil if the node can serve clients: it is registered, can read
// the registry, knows the placement groups, its clock is not far off, and a store of its
// own takes writes, or is merely full. The error says what is missing.
func (n *Node) Ready(ctx context.Context) error {
	switch {
	case n.draining.Load():
		return errors.New("node is shutting down")
	case n.leaving.Load():
		return errors.New("node is leaving the registry")
	case n.otherHistory() != "":
		return fmt.Errorf("node is quarantined: %s", n.otherHistory())
	case n.outdated.Load() != nil:
		return n.tooOld()
	case !n.isOpen():
		return n.starting()
	case !n.attempts.Begun() && n.registry.Status().Room == "none":
		return errors.New(n.volumeIsFull())
	case !n.attempts.Begun():
		return errors.New("node is not registered yet")
	}
	topology, err := n.registry.Topology(ctx)
	if damage := n.formation.identity().Damage; err != nil && damage != "" {
		return fmt.Errorf("the registry was damaged and is resyncing from other nodes: %w (%s)", err, damage)
	}
	if err != nil {
		return err
	}
	if len(topology.Groups) == 0 {
		return errors.New("there are no placement groups yet")
	}
	if len(n.currentView().Groups) == 0 {
		return errors.New("placement groups have not reached this node yet")
	}
	if !n.servesClients.Load() {
		return errors.New("the configured buckets or the provisioning document are not applied yet")
	}
	if err := n.checkClock(ctx); err != nil {
		return err
	}
	return n.checkDrives(ctx)
}

// checkDrives is tryStores, except on an idle node whose last trial passed. A probe must not keep
// its drives awake, so there it only looks for a reason to doubt that result.
func (n *Node) checkDrives(ctx context.Context) error {
	if n.trialPassed.Load() && (n.registry.Idle() || n.registry.Waking()) && n.drivesLookHealthy() {
		return nil
	}
	err := n.tryStores(ctx)
	n.trialPassed.Store(err == nil)
	return err
}

// drivesLookHealthy reports whether a drive responds and none has failed. It reads only their
// identities, which stay in the page cache.
func (n *Node) drivesLookHealthy() (responds bool) {
	for _, s := range n.stores.open() {
		_, err := s.probes.identity.Start(func() (struct{}, error) {
			_, _, err := chunkstore.Identify(cmp.Or[vfs.FS](n.cfg.StoreFS, vfs.OS{}), s.dir)
			return struct{}{}, err
		}).Result()
		if err != nil && !errors.Is(err, probe.ErrPending) || s.Fenced() != nil {
			return false
		}
		responds = responds || err == nil
	}
	return responds
}

var errStarting = manage.ErrStarting

// starting returns nil once the node has opened its registry, and until then what it
// waits for.
func (n *Node) starting() error {
	if n.isOpen() {
		return nil
	}
	if err := errors.Join(n.tooOld(), n.needsRecovery()); err != nil {
		return err
	}
	n.formation.mu.Lock()
	defer n.formation.mu.Unlock()
	if text := n.formation.waits.text; text != "" && (!n.formation.id.Formed || n.formation.waits.space) {
		return fmt.Errorf("%w: %s", errStarting, text)
	}
	return errStarting
}

// tooOld returns an error if the node waits for a newer program.
func (n *Node) tooOld() error {
	if why := n.outdated.Load(); why != nil {
		return fmt.Errorf("%w: upgrade this node: %s", metadata.ErrUnavailable, *why)
	}
	return nil
}
