package drives

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/plan"
)

// Announce announces the states of the drives by gossip until ctx ends. It is for a node without a
// usable registry; other nodes call Manager.Watch.
func (ds *Set) Announce(ctx context.Context) error {
	var last announced
	for {
		ds.announce(&last, metadata.Topology{}, ds.minVersionAllowsManyDrives())
		ds.reopenForFullStores()
		if !ds.awaitChange(ctx) {
			return nil
		}
	}
}

// Watch announces the states of the drives until ctx ends, and keeps their reserved space and their
// entries in node.json up to date.
func (dm *Manager) Watch(ctx context.Context) error {
	defer dm.rememberStores() // operators stop the node right after they mark a drive dead
	var last announced
	for {
		dm.keepFree()
		t, _ := dm.open.Registry.LocalTopology()
		dm.announce(&last, t, dm.allowsManyDrives(t))
		dm.rememberStores()
		dm.reopenForFullStores()
		if !dm.awaitChange(ctx) {
			return nil
		}
	}
}

// awaitChange waits until the drives should be checked again. It returns false if ctx has ended.
func (ds *Set) awaitChange(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-ds.changed:
	case <-tick.EndOf(storeInterval):
	}
	return true
}

// announced is the result of the previous call of announce.
type announced struct {
	states   []cluster.StoreInfo // of all drives
	gossiped []cluster.StoreInfo // what the other nodes were told
}

// announce checks the drives, and logs and gossips what has changed since last.
func (ds *Set) announce(last *announced, t metadata.Topology, manyDrives bool) {
	drives := ds.table.list()
	var infos []cluster.StoreInfo
	for _, s := range drives.open {
		before := s.fill
		info := cluster.StoreInfo{ID: s.ID(), State: s.state()}
		if infos = append(infos, info); info.State == cluster.StoreMissing {
			ds.reportMissing(s)
		} else {
			s.reportedMissing.Store(false)
		}
		if !slices.Contains(last.states, info) {
			ds.cfg.Logger.Info("drive status", "store", s.ID(), "dir", s.Dir, "state", info.State)
		}
		if s.fill > before {
			ds.cfg.Logger.Warn("drive is filling up", "store", s.ID(), "dir", s.Dir, "taken", s.fill)
		}
	}
	for _, c := range drives.closed {
		if c.fenced() {
			infos = append(infos, cluster.StoreInfo{ID: c.ID, State: cluster.StoreFenced})
		}
	}
	last.states = infos
	if now := ds.announcement(infos, t, manyDrives); !slices.Equal(now, last.gossiped) {
		last.gossiped = now
		if err := ds.cfg.Gossip.Update(func(self *cluster.Member) { self.Stores = now }); err != nil {
			ds.cfg.Logger.Warn("cannot announce drive states to other nodes", "err", err)
		}
	}
}

// reportMissing tells the operator once that a drive has gone.
func (ds *Set) reportMissing(s *Drive) {
	why := chunkstore.ErrMissing
	if gone := s.gone.Load(); gone != nil {
		why = *gone
	}
	if !s.reportedMissing.Swap(true) {
		ds.cfg.Logger.Error("drive is missing; check that it is mounted", "store", s.ID(), "dir", s.Dir, "err", why)
		ds.cfg.Events.Record(metadata.EventStoreMissing, s.ID(), fmt.Sprintf("%s: %v", s.Dir, why))
	}
}

// state is what others hear of the store. One that is missing is the same to them as if
// the node had started without it, until it is back.
func (s *Drive) state() cluster.StoreState {
	if s.absence() != nil {
		return cluster.StoreMissing
	}
	if err := s.Fenced(); errors.Is(err, chunkstore.ErrFenced) {
		return cluster.StoreFenced
	} else if err != nil { // it has just been closed
		return cluster.StoreMissing
	}
	if space, err := s.LastSpace(); err == nil {
		space.FreeBytes -= s.KeptFree()
		s.fill = s.fill.next(space)
	}
	if s.fill == fillFull {
		return cluster.StoreFull
	}
	return cluster.StoreWritable
}

// rememberStores brings node.json up to date with what the registry says of this
// node's stores, for the next start: it opens them all, and makes others only in the
// place of those that were declared lost for good.
func (dm *Manager) rememberStores() {
	topology, _ := dm.open.Registry.LocalTopology()
	dm.rememberRetired(topology)
	for _, s := range topology.Stores {
		if s.Node != dm.cfg.Self {
			continue
		}
		dead := topology.Duty(s.ID).State == metadata.DutyDead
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

// rememberRetired records whether the next start can do without the store in the data directory.
func (dm *Manager) rememberRetired(t metadata.Topology) {
	id := dm.cfg.Dir.Identity()
	var retired layout.StoreID
	if t.Duty(id.Store).State == metadata.DutyDead {
		if slots := plan.CountSlots(t)[id.Store]; slots.Held+slots.Leaving == 0 {
			retired = id.Store
		}
	}
	if retired == id.Retired {
		return
	}
	if err := dm.cfg.Dir.Update(func(id *datadir.Identity) { id.Retired = retired }); err != nil {
		dm.cfg.Logger.Warn("cannot save a drive's state in node.json", "store", id.Store, "err", err)
	}
}
