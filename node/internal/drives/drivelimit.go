package drives

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster"
)

// A node with more than cluster.MaxStores drives announces them in a form that only cluster
// version 7 knows. Below that version it announces and registers cluster.MaxStores of them. The
// others stay unregistered, so they get no data, until the node starts in an upgraded cluster.

var errDriveHeldBack = fmt.Errorf("the drive is not used: more than %d drives per node need a finished upgrade (see partctl upgrade status); finish it, then restart this node",
	cluster.MaxStores)

// allowsManyDrives reports whether all nodes of the cluster read the compact announcement.
func (dm *Manager) allowsManyDrives(t metadata.Topology) bool {
	return dm.open.Registry.Knows(metadata.Version7) || len(t.Members) == 0 && dm.minVersionAllowsManyDrives()
}

// minVersionAllowsManyDrives is allowsManyDrives for a node whose registry is unusable or still empty.
func (ds *Set) minVersionAllowsManyDrives() bool {
	return ds.cfg.Dir.Identity().Version >= metadata.Version7
}

// usableStores returns the open drives that the node may announce and register. If these are not
// all, drives that are in service come first, then those that are registered.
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

// announcement returns what to gossip, given the states of all open drives.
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
	for _, id := range ds.knownStores() { // the compact form must tell these from the open ones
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

// ToRegister returns the drives for this start of the node, and marks the others as held
// back. The local registry must have caught up.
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
			continue // it is registered when it is back
		}
		if err != nil {
			return nil, fmt.Errorf("drive %s: %w", s.Dir, err)
		}
		stores = append(stores, metadata.Store{ID: s.ID(), Node: dm.cfg.Self, Zone: dm.open.Zone, CapacityBytes: space.CapacityBytes})
	}
	return stores, nil
}
