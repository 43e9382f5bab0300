package rebuildwait

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/plan"
)

// slot is a slot of a lost drive that has not been rebuilt yet.
type slot struct {
	group  layout.GroupID
	index  uint8
	lost   layout.DriveID
	holder layout.DriveID // equal to lost until the slot is reassigned
}

func (s slot) assigned() bool { return s.holder != s.lost }

// lostDrives returns the drives whose volumes this node replaces: all those of other nodes with its name, and those
// of its own that were swapped. It returns none if there is no other machine, whose eviction a wait could prevent.
func (cfg Config) lostDrives(t metadata.Topology) (lost []layout.DriveID) {
	names := map[layout.NodeID]string{}
	for _, m := range t.Members {
		names[m.ID] = m.Name
	}
	alone := true
	for _, s := range t.Stores {
		switch {
		case names[s.Node] != cfg.Name:
			alone = alone && t.DriveState(s.ID).State == metadata.DriveDead
		case s.Node != cfg.Self || cfg.Swapped(s.ID):
			lost = append(lost, s.ID)
		}
	}
	if alone {
		return nil
	}
	return lost
}

// slotsOf returns the slots that the lost drives still hold, or that are being rebuilt on any other drive.
func slotsOf(t metadata.Topology, lost []layout.DriveID) (slots []slot) {
	if len(lost) == 0 {
		return nil
	}
	for _, g := range plan.NeededGroups(t) {
		if g.Ended || g.AwaitsData {
			continue
		}
		for i, holder := range g.Slots {
			for _, drive := range append(g.Formers(uint8(i)), holder) {
				if slices.Contains(lost, drive) {
					slots = append(slots, slot{group: g.ID, index: uint8(i), lost: drive, holder: holder})
				}
			}
		}
	}
	return slots
}
