package drives

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

// Announce tells the other nodes through gossip whether each drive is writable, full, fenced (read-only after a
// failed fsync) or missing. It runs until ctx ends. Announce needs no registry, and is run by a node whose copy of
// the registry cannot be used. All other nodes run Manager.Watch instead.
func (ds *Set) Announce(ctx context.Context) error {
	var last announced
	for {
		ds.announce(&last, metadata.Topology{}, ds.minVersionAllowsManyDrives())
		ds.reopenIfSpaceFreed()
		if !ds.awaitChange(ctx) {
			return nil
		}
	}
}

// Watch is like Set.Announce, but also does two tasks that need the registry. It updates the space that each drive
// reserves for healing (keepFree), and the list of drives in node.json, the node's identity file
// (saveDriveStates).
func (dm *Manager) Watch(ctx context.Context) error {
	defer dm.saveDriveStates() // save once more on exit, because an operator may stop the node right after marking a drive dead
	var last announced
	for {
		dm.keepFree()
		t, _ := dm.open.Registry.LocalTopology()
		dm.announce(&last, t, dm.allowsManyDrives(t))
		dm.saveDriveStates()
		dm.reopenIfSpaceFreed()
		if !dm.awaitChange(ctx) {
			return nil
		}
	}
}

// AnnounceSoon has the drives' states checked and announced without waiting for the next periodic check.
func (ds *Set) AnnounceSoon() { tick.Wake(ds.changed) }

// awaitChange waits until the drives should be checked again. It returns false if ctx has ended.
func (ds *Set) awaitChange(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-ds.changed:
	case <-tick.EndOf(checkInterval):
	}
	return true
}

// announced holds the drive states from the previous call of announce.
type announced struct {
	states []gossip.DriveInfo // states of all open drives, and of closed drives that are fenced
	// gossiped is the list that was sent to the other nodes. It may omit drives, because older cluster versions
	// limit how many drives a node can announce.
	gossiped []gossip.DriveInfo
}

// announce determines the state of each drive, and compares the states with the previous ones, which are in
// `last`. It logs each change, gossips the list if it has changed, and stores the new states in `last`. manyDrives
// says whether the cluster version allows announcing more than gossip.MaxDrives drives.
func (ds *Set) announce(last *announced, t metadata.Topology, manyDrives bool) {
	drives := ds.table.list()
	var infos []gossip.DriveInfo
	for _, d := range drives.open {
		before := d.fill
		info := gossip.DriveInfo{ID: d.ID(), State: d.state()}
		if infos = append(infos, info); info.State == gossip.DriveMissing {
			ds.reportMissing(d)
		} else {
			d.reportedMissing.Store(false)
		}
		if !slices.Contains(last.states, info) {
			ds.cfg.Logger.Info("drive status", "store", d.ID(), "dir", d.Dir, "state", info.State)
		}
		if d.fill > before {
			ds.cfg.Logger.Warn("drive is filling up", "store", d.ID(), "dir", d.Dir, "taken", d.fill)
		}
	}
	for _, c := range drives.closed {
		if c.fenced() {
			infos = append(infos, gossip.DriveInfo{ID: c.ID, State: gossip.DriveFenced})
		}
	}
	last.states = infos
	if now := ds.announcement(infos, t, manyDrives); !slices.Equal(now, last.gossiped) {
		last.gossiped = now
		if err := ds.cfg.Gossip.Update(func(self *gossip.Member) { self.Drives = now }); err != nil {
			ds.cfg.Logger.Warn("cannot announce drive states to other nodes", "err", err)
		}
	}
}

// reportMissing logs an error and records an event for a missing drive, unless this absence has already been
// reported.
func (ds *Set) reportMissing(d *Drive) {
	why, message := chunkstore.ErrMissing, "drive is missing; check that it is mounted"
	if gone := d.gone.Load(); gone != nil {
		if why = *gone; !errors.Is(why, chunkstore.ErrMissing) {
			message = "drive cannot be used; check the kernel log"
		}
	} else if d.absentFor() > 0 {
		why, message = vfs.ErrPending, "drive is not responding; check the kernel log"
	}
	if !d.reportedMissing.Swap(true) {
		ds.cfg.Logger.Error(message, "store", d.ID(), "dir", d.Dir, "err", why)
		ds.cfg.Events.RecordMissing(d.ID(), d.Dir, why)
	}
}

// state returns the state to announce for the drive. It also updates d.fill, which says how full the drive is.
// While a drive is announced as missing, other nodes treat it as if this node had started without it.
func (d *Drive) state() gossip.DriveStatus {
	if d.absence() != nil {
		return gossip.DriveMissing
	}
	if err := d.Fenced(); errors.Is(err, chunkstore.ErrFenced) {
		return gossip.DriveFenced
	} else if err != nil { // the drive has just been closed
		return gossip.DriveMissing
	}
	if space, err := d.LastSpace(); err == nil {
		space.FreeBytes -= d.KeptFree()
		d.fill = d.fill.next(space)
	}
	if d.fill == fillFull {
		return gossip.DriveFull
	}
	return gossip.DriveWritable
}

// saveDriveStates records in node.json which drives the registry lists for this node, and which of them are marked
// dead. The node needs this information at its next start, before it opens the registry. At that point it expects
// to find every listed drive that is not dead, and creates no new drive while any of those is missing.
func (dm *Manager) saveDriveStates() {
	topology, _ := dm.open.Registry.LocalTopology()
	dm.saveRetired(topology)
	for _, s := range topology.Stores {
		if s.Node != dm.cfg.Self {
			continue
		}
		dead := topology.DriveState(s.ID).State == metadata.DriveDead
		if known := dm.cfg.Dir.Identity(); !known.Remember(s.ID, dead) {
			continue
		}
		if err := dm.cfg.Dir.Update(func(id *datadir.Identity) { id.Remember(s.ID, dead) }); err != nil {
			dm.cfg.Logger.Warn("cannot save a drive's state in node.json", "store", s.ID, "err", err)
			return
		}
		if dead {
			dm.cfg.Logger.Info("drive is marked dead; a new drive can replace it", "store", s.ID)
		} else {
			dm.cfg.Logger.Info("drive is no longer marked dead", "store", s.ID)
		}
	}
}

// saveRetired records in node.json whether the drive in the data directory is retired, which means that it is
// marked dead and has no slots (positions in placement groups) left. The node can then start without that drive.
func (dm *Manager) saveRetired(t metadata.Topology) {
	id := dm.cfg.Dir.Identity()
	var retired layout.DriveID
	if t.DriveState(id.Drive).State == metadata.DriveDead {
		if slots := plan.CountSlots(t)[id.Drive]; slots.Held+slots.Leaving == 0 {
			retired = id.Drive
		}
	}
	if retired == id.Retired {
		return
	}
	if err := dm.cfg.Dir.Update(func(id *datadir.Identity) { id.Retired = retired }); err != nil {
		dm.cfg.Logger.Warn("cannot save a drive's state in node.json", "store", id.Drive, "err", err)
	}
}
