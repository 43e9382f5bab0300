package drives

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster"
)

// This file limits the number of drives that a node uses until the cluster has been upgraded.
//
// A node with more than cluster.MaxStores drives must announce them through gossip in a compact format, which
// requires cluster version 7. Below that version, the node announces and registers only cluster.MaxStores drives.
// The remaining drives are "held back": they stay unregistered, and so receive no data, until the node restarts in
// an upgraded cluster.

var errDriveHeldBack = fmt.Errorf("the drive is not used: more than %d drives per node need a finished upgrade (see partctl upgrade status); finish it, then restart this node",
	cluster.MaxStores)

// allowsManyDrives reports whether all nodes of the cluster can decode the compact format.
func (dm *Manager) allowsManyDrives(t metadata.Topology) bool {
	return dm.open.Registry.Knows(metadata.Version7) || len(t.Members) == 0 && dm.minVersionAllowsManyDrives()
}

// minVersionAllowsManyDrives is like allowsManyDrives, for a node whose registry is unusable or still empty. It
// uses the minimum cluster version that the node has recorded in node.json.
func (ds *Set) minVersionAllowsManyDrives() bool {
	return ds.cfg.Dir.Identity().Version >= metadata.Version7
}

// usableDrives returns the open drives that the node may announce and register. If many is true, it returns all of
// them. Otherwise it returns at most cluster.MaxStores, chosen in this order: registered drives that are not
// marked dead, dead drives, unregistered drives.
func (ds *Set) usableStores(t metadata.Topology, many bool) []*Drive {
	open := ds.List()
	if many || len(open) <= cluster.MaxStores {
		return open
	}
	rank := func(s *Drive) int {
		switch _, registered := t.Store(s.ID()); {
		case !registered:
			return 2
		case t.Duty(s.ID()).State == metadata.DutyDead:
			return 1
		}
		return 0
	}
	return slices.SortedStableFunc(slices.Values(open), func(a, b *Drive) int { return cmp.Compare(rank(a), rank(b)) })[:cluster.MaxStores]
}

// announcement returns the list of drive states to gossip, given the states of all open drives. many says whether
// the compact format may be used.
func (ds *Set) announcement(open []cluster.StoreInfo, t metadata.Topology, many bool) []cluster.StoreInfo {
	if len(open) <= cluster.MaxStores {
		return open
	}
	infos := slices.Clone(open)
	if !many {
		usable := ds.usableStores(t, false)
		return slices.DeleteFunc(infos, func(info cluster.StoreInfo) bool {
			return !slices.ContainsFunc(usable, func(s *Drive) bool { return s.ID() == info.ID })
		})
	}
	// The compact format abbreviates IDs, so list the closed drives too. Otherwise their IDs could match an open
	// drive.
	for _, id := range ds.knownStores() {
		infos = withMissing(infos, cluster.StoreInfo{ID: id})
	}
	return infos
}

// withMissing appends missing to infos, unless infos already lists that drive.
func withMissing(infos []cluster.StoreInfo, missing cluster.StoreInfo) []cluster.StoreInfo {
	if slices.ContainsFunc(infos, func(info cluster.StoreInfo) bool { return info.ID == missing.ID }) {
		return infos
	}
	return append(infos, missing)
}

// ToRegister returns the drives that the node registers when it starts, and marks the drives over the limit as
// held back. The local copy of the registry must have caught up with the leader.
func (dm *Manager) ToRegister() ([]metadata.Store, error) {
	t, _ := dm.open.Registry.LocalTopology()
	usable := dm.usableStores(t, dm.open.Registry.Knows(metadata.Version7))
	open := dm.List()
	if unused := len(open) - len(usable); unused > 0 {
		dm.cfg.Logger.Warn("some drives are not used until the cluster is upgraded; finish the upgrade, then restart this node",
			"used", len(usable), "unused", unused, "required_version", metadata.Version7)
	}
	var stores []metadata.Store
	for _, s := range open {
		if s.heldBack.Store(!slices.Contains(usable, s)); s.heldBack.Load() {
			continue
		}
		space, err := s.Space()
		if err != nil && s.absence() != nil {
			continue // finishDriveChanges registers the drive when it returns
		}
		if err != nil {
			return nil, fmt.Errorf("drive %s: %w", s.Dir, err)
		}
		stores = append(stores, metadata.Store{ID: s.ID(), Node: dm.cfg.Self, Zone: dm.open.Zone, CapacityBytes: space.CapacityBytes})
	}
	return stores, nil
}
