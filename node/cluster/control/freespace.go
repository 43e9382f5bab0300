package control

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// This file keeps the controller's figures for free space accurate between its periodic polls, in which each node
// reports the free space of its drives.
//
// A slot (a position in a placement group) that moves to a drive is "unsettled" until the drive has all its
// chunks. During that time, the planner (layout.Plan) reserves space on the drive for the slot. Once the slot has
// settled, the planner stops reserving that space. However, the node's latest report may date from before the
// slot's data arrived, and would then overstate the free space. Until the next report, the controller therefore
// subtracts the slot's size from the reported free space.

// arrival is a slot that has moved to a drive, and whose data may not be reflected in the drive's last reported
// free space.
type arrival struct {
	drive   layout.DriveID
	settled time.Time // when the controller first saw the slot settled; zero until then
}

// noteArrivals updates c.arrivals. It adds every unsettled slot. After a slot has settled, its entry stays until
// the drive's node has been polled again.
func (c *Controller) noteArrivals(t metadata.Topology) {
	for id, a := range c.arrivals {
		store, _ := t.Store(a.drive)
		switch node := c.seen[store.Node]; {
		case int(id.group) >= len(t.Groups) || t.Groups[id.group].Ended || t.Groups[id.group].Slots[id.slot] != a.drive:
			delete(c.arrivals, id)
		case t.Groups[id.group].Unsettled(id.slot):
		case a.settled.IsZero():
			c.arrivals[id] = arrival{a.drive, c.cfg.Now()}
		case node == nil || node.at.After(a.settled):
			delete(c.arrivals, id)
		}
	}
	for _, g := range t.Groups {
		for slot := range uint8(len(g.Moves)) {
			if g.Unsettled(slot) {
				c.arrivals[slotID{g.ID, slot}] = arrival{drive: g.Slots[slot]}
			}
		}
	}
}

// awaitsReport reports whether a slot has settled on the drive since its node was last polled. The drive's free
// space may then be underestimated: Controller.measure subtracts the slot's whole size, although the latest report
// may already account for some of the slot's data. So if a planned move no longer seems to fit on the drive, the
// caller should wait for the next report before it plans again.
func (c *Controller) awaitsReport(drive layout.DriveID) bool {
	for _, a := range c.arrivals {
		if a.drive == drive && !a.settled.IsZero() {
			return true
		}
	}
	return false
}

// The sizes of the slots are cached after they have been counted. The lifetime of the cache is the duration of the
// count multiplied by cacheFactor, but at least minCountAge and at most maxCountAge.
const (
	minCountAge, maxCountAge = time.Second, 10 * time.Minute
	cacheFactor              = 50
)

// measure prepares f, the planner's description of the drives. It sets f.Bytes to the sizes of the slots. For each
// drive that may be given slots (f.Takers), it also reduces the free space by the size of the slots that have
// settled there since the last poll.
func (c *Controller) measure(ctx context.Context, t metadata.Topology, f *layout.Fleet) error {
	if began := c.cfg.Now(); len(c.bytes) != len(t.Groups) || !began.Before(c.recount) {
		bytes, err := c.cfg.SlotBytes(ctx, t)
		if err != nil {
			return err
		}
		c.bytes, c.recount = bytes, c.cfg.Now().Add(min(max(cacheFactor*c.since(began), minCountAge), maxCountAge))
	}
	unreported := map[layout.DriveID]int64{}
	for id, a := range c.arrivals {
		if !a.settled.IsZero() {
			unreported[a.drive] += c.bytes[id.group][id.slot]
		}
	}
	f.Bytes, f.Takers, unreported = c.bytes, slices.Clone(f.Takers), f.BySpace(unreported)
	for i, taker := range f.Takers {
		f.Takers[i].FreeBytes -= unreported[taker.Drive]
	}
	return nil
}
