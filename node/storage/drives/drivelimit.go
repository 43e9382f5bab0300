package drives

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer/gossip"
)

// This file limits the number of drives that a node uses until the cluster has been upgraded.
//
// A node with more than gossip.MaxDrives drives must announce them through gossip in a compact format, which
// requires cluster version 7. Below that version, the node announces and registers only gossip.MaxDrives drives.
// The remaining drives are "held back": they stay unregistered, and so receive no data, until the node restarts in
// an upgraded cluster.

var errDriveHeldBack = fmt.Errorf("the drive is not used: more than %d drives per node need a finished upgrade (see partctl upgrade status); finish it, then restart this node",
	gossip.MaxDrives)

// allowsManyDrives reports whether all nodes of the cluster can decode the compact format.
func (dm *Manager) allowsManyDrives(t metadata.Topology) bool {
	return dm.open.Registry.Knows(metadata.Version7) || len(t.Members) == 0 && dm.minVersionAllowsManyDrives()
}

// minVersionAllowsManyDrives is like allowsManyDrives, for a node whose registry is unusable or still empty. In
// place of the cluster version, it uses this node's minimum version, which is stored in the identity file
// node.json.
func (ds *Set) minVersionAllowsManyDrives() bool {
	return ds.cfg.Dir.Identity().Version >= metadata.Version7
}

// usableDrives returns the open drives that the node may announce and register. The argument `many` says whether
// the compact format may be used. If it may, usableDrives returns all open drives. Otherwise it returns at most
// gossip.MaxDrives, chosen in this order: registered drives that are not marked dead, dead drives, unregistered
// drives.
func (ds *Set) usableDrives(t metadata.Topology, many bool) []*Drive {
	open := ds.List()
	if many || len(open) <= gossip.MaxDrives {
		return open
	}
	rank := func(d *Drive) int {
		switch _, registered := t.Store(d.ID()); {
		case !registered:
			return 2
		case t.DriveState(d.ID()).State == metadata.DriveDead:
			return 1
		}
		return 0
	}
	return slices.SortedStableFunc(slices.Values(open), func(a, b *Drive) int { return cmp.Compare(rank(a), rank(b)) })[:gossip.MaxDrives]
}

// announcement returns the list of drive states to gossip, given the states of all open drives. The argument
// `many` says whether the compact format may be used.
func (ds *Set) announcement(open []gossip.DriveInfo, t metadata.Topology, many bool) []gossip.DriveInfo {
	if len(open) <= gossip.MaxDrives {
		return open
	}
	infos := slices.Clone(open)
	if !many {
		usable := ds.usableDrives(t, false)
		return slices.DeleteFunc(infos, func(info gossip.DriveInfo) bool {
			return !slices.ContainsFunc(usable, func(d *Drive) bool { return d.ID() == info.ID })
		})
	}
	// The compact format identifies each drive by a short hash of its ID. If a closed drive had the same hash as
	// an open one, other nodes would think that the closed drive is open. The encoder chooses a hash function
	// without collisions among the listed drives, so list the closed drives too.
	for _, id := range ds.knownDrives() {
		infos = withMissing(infos, gossip.DriveInfo{ID: id})
	}
	return infos
}

// withMissing appends the entry `missing` to infos, unless infos already lists a drive with that ID.
func withMissing(infos []gossip.DriveInfo, missing gossip.DriveInfo) []gossip.DriveInfo {
	if slices.ContainsFunc(infos, func(info gossip.DriveInfo) bool { return info.ID == missing.ID }) {
		return infos
	}
	return append(infos, missing)
}

// ToRegister returns the drives that the node registers when it starts, and marks the drives over the limit as
// held back. The local copy of the registry must have caught up with the leader.
func (dm *Manager) ToRegister() ([]metadata.Drive, error) {
	t, _ := dm.open.Registry.LocalTopology()
	usable := dm.usableDrives(t, dm.open.Registry.Knows(metadata.Version7))
	open := dm.List()
	if unused := len(open) - len(usable); unused > 0 {
		dm.cfg.Logger.Warn("some drives are not used until the cluster is upgraded; finish the upgrade, then restart this node",
			"used", len(usable), "unused", unused, "required_version", metadata.Version7)
	}
	var stores []metadata.Drive
	for _, d := range open {
		if d.heldBack.Store(!slices.Contains(usable, d)); d.heldBack.Load() {
			continue
		}
		space, err := d.Space()
		if err != nil && d.absence() != nil {
			continue // the drive is missing; Manager.finishDriveChanges registers it when it returns
		}
		if err != nil {
			return nil, fmt.Errorf("drive %s: %w", d.Dir, err)
		}
		stores = append(stores, metadata.Drive{ID: d.ID(), Node: dm.cfg.Self, Zone: dm.open.Zone, CapacityBytes: space.CapacityBytes})
	}
	return stores, nil
}
