package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster"
)

// A node with more than cluster.MaxStores drives announces them in a form that only cluster
// version 7 knows. Below that version it announces and registers cluster.MaxStores of them. The
// others stay unregistered, so they get no data, until the node starts in an upgraded cluster.

var errDriveHeldBack = fmt.Errorf("the drive is not used: more than %d drives per node need a finished upgrade (see partctl upgrade status); finish it, then restart this node",
	cluster.MaxStores)

// firstRaiseTimeout bounds how long a node of a new cluster waits for version 7. The wait only
// runs out if another node stays offline. Initializing 64 drives can take that node minutes.
const firstRaiseTimeout = 10 * time.Minute

// allowsManyDrives reports whether all nodes of the cluster read the compact announcement.
// Without a usable registry, the node goes by the version that it has pledged.
func (n *Node) allowsManyDrives() bool {
	if n.isOpen() {
		if t, _ := n.registry.LocalTopology(); len(t.Members) > 0 || n.registry.Knows(metadata.Version7) {
			return n.registry.Knows(metadata.Version7)
		}
	}
	return n.formation.identity().Version >= metadata.Version7
}

// usableStores returns the open drives that the node may announce and register. If these are not
// all, drives that are in service come first, then those that are registered.
func (n *Node) usableStores(many bool) []*localStore {
	open := n.stores.open()
	if many || len(open) <= cluster.MaxStores {
		return open
	}
	var t metadata.Topology
	if n.isOpen() {
		t, _ = n.registry.LocalTopology()
	}
	rank := func(s *localStore) int {
		switch _, registered := t.Store(s.ID()); {
		case !registered:
			return 2
		case t.Duty(s.ID()).State == metadata.DutyDead:
			return 1
		}
		return 0
	}
	return slices.SortedStableFunc(slices.Values(open), func(a, b *localStore) int { return cmp.Compare(rank(a), rank(b)) })[:cluster.MaxStores]
}

// announcement returns what to gossip, given the states of all open drives.
func (n *Node) announcement(open []cluster.StoreInfo) []cluster.StoreInfo {
	if len(open) <= cluster.MaxStores {
		return open
	}
	infos := slices.Clone(open)
	if !n.allowsManyDrives() {
		usable := n.usableStores(false)
		return slices.DeleteFunc(infos, func(info cluster.StoreInfo) bool {
			return !slices.ContainsFunc(usable, func(s *localStore) bool { return s.ID() == info.ID })
		})
	}
	for _, id := range n.knownStores() { // the compact form must tell these from the open ones
		infos = withMissing(infos, cluster.StoreInfo{ID: id})
	}
	return infos
}

func withMissing(infos []cluster.StoreInfo, missing cluster.StoreInfo) []cluster.StoreInfo {
	if slices.ContainsFunc(infos, func(info cluster.StoreInfo) bool { return info.ID == missing.ID }) {
		return infos
	}
	return append(infos, missing)
}

// storesToRegister returns the drives for this start of the node, and marks the others as held
// back. The local registry must have caught up.
func (n *Node) storesToRegister(ctx context.Context) ([]metadata.Store, error) {
	if len(n.stores.open()) > cluster.MaxStores {
		n.awaitFirstRaise(ctx)
	}
	usable := n.usableStores(n.registry.Knows(metadata.Version7))
	open := n.stores.open()
	if unused := len(open) - len(usable); unused > 0 {
		n.log.Warn("some drives are not used until the cluster is upgraded; finish the upgrade, then restart this node",
			"used", len(usable), "unused", unused, "required_version", metadata.Version7)
	}
	var stores []metadata.Store
	for _, s := range open {
		if s.heldBack.Store(!slices.Contains(usable, s)); s.heldBack.Load() {
			continue
		}
		space, err := s.Space()
		if err != nil && s.absence() != nil {
			continue // it is registered when it is back
		}
		if err != nil {
			return nil, fmt.Errorf("drive %s: %w", s.dir, err)
		}
		stores = append(stores, metadata.Store{ID: s.ID(), Node: n.id, Zone: n.cfg.Zone, CapacityBytes: space.CapacityBytes})
	}
	return stores, nil
}

// awaitFirstRaise waits until a new cluster, which begins at version 1, has reached version 7.
// Its first placement groups then use all drives. It does not wait for a member that runs an
// earlier release or holds the upgrade.
func (n *Node) awaitFirstRaise(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, firstRaiseTimeout)
	defer cancel()
	for {
		if t, _ := n.registry.LocalTopology(); len(t.Groups) > 0 || n.registry.Knows(metadata.Version7) {
			return
		}
		if slices.ContainsFunc(n.upgrade(ctx).Members, func(m admin.UpgradeMember) bool { return m.Holds || m.Knows > 0 && m.Knows < metadata.Version7 }) {
			return
		}
		if tick.Sleep(ctx, startRetry) != nil {
			return
		}
	}
}
