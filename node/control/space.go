package control

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// arrival is a slot whose data may be missing from its holder's last report of free space.
type arrival struct {
	store   layout.StoreID
	settled time.Time // when that was first seen; zero before
}

// noteArrivals remembers the unsettled slots, until a report from after they have settled.
func (c *Controller) noteArrivals(t metadata.Topology) {
	for id, a := range c.arrivals {
		store, _ := t.Store(a.store)
		switch node := c.seen[store.Node]; {
		case int(id.group) >= len(t.Groups) || t.Groups[id.group].Ended || t.Groups[id.group].Slots[id.slot] != a.store:
			delete(c.arrivals, id)
		case t.Groups[id.group].Unsettled(id.slot):
		case a.settled.IsZero():
			c.arrivals[id] = arrival{a.store, c.cfg.Now()}
		case node == nil || node.at.After(a.settled):
			delete(c.arrivals, id)
		}
	}
	for _, g := range t.Groups {
		for slot := range uint8(len(g.Moves)) {
			if g.Unsettled(slot) {
				c.arrivals[slotID{g.ID, slot}] = arrival{store: g.Slots[slot]}
			}
		}
	}
}

// awaitsReport reports whether a slot has settled on a store since its node was asked. Its free space is
// then too low by up to that slot's size, which is no reason to give up a plan.
func (c *Controller) awaitsReport(store layout.StoreID) bool {
	for _, a := range c.arrivals {
		if a.store == store && !a.settled.IsZero() {
			return true
		}
	}
	return false
}

// The sizes of the slots are counted again after restFactor times as long as that took, within these limits.
const (
	minCountAge, maxCountAge = time.Second, 10 * time.Minute
	restFactor               = 50
)

// measure gives a fleet the sizes of its slots, and corrects its free space for the slots that have
// arrived since the nodes were asked.
func (c *Controller) measure(ctx context.Context, t metadata.Topology, f *layout.Fleet) error {
	if began := c.cfg.Now(); len(c.bytes) != len(t.Groups) || !began.Before(c.recount) {
		bytes, err := c.cfg.SlotBytes(ctx, t)
		if err != nil {
			return err
		}
		c.bytes, c.recount = bytes, c.cfg.Now().Add(min(max(restFactor*c.since(began), minCountAge), maxCountAge))
	}
	unreported := map[layout.StoreID]int64{}
	for id, a := range c.arrivals {
		if !a.settled.IsZero() {
			unreported[a.store] += c.bytes[id.group][id.slot]
		}
	}
	f.Bytes, f.Takers, unreported = c.bytes, slices.Clone(f.Takers), f.BySpace(unreported)
	for i, taker := range f.Takers {
		f.Takers[i].FreeBytes -= unreported[taker.Store]
	}
	return nil
}
