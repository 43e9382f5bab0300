package layout

import "strings"

// This file computes fault tolerance as a Level: the largest kind of failure domain (drive, node, rack or zone) of
// which any one can be lost without losing data. A placement group has one drive in each of its slots, and can
// lose as many slots as its scheme has parity shards.

// place is the location of a drive, as numbers that a places value has assigned. A node's zone setting may be a
// path, such as eu1/r12. Its first element is the zone, and the whole path is the rack.
type place struct{ node, rack, zone int32 }

// emptySlot is the drive index that stands for a slot without a drive.
const emptySlot int32 = 1<<31 - 1

// places assigns consecutive numbers to nodes, racks and zones.
type places struct {
	nodes        map[NodeID]int32
	racks, zones map[string]int32
}

func newPlaces() places {
	return places{map[NodeID]int32{}, map[string]int32{}, map[string]int32{}}
}

func (p places) of(c Candidate) place {
	return place{number(p.nodes, c.Node), number(p.racks, c.Zone), number(p.zones, zoneOf(c.Zone))}
}

func zoneOf(path string) string {
	zone, _, _ := strings.Cut(path, "/")
	return zone
}

// domainCounts counts slots of a group that are in the same node, the same rack and the same zone.
type domainCounts struct{ node, rack, zone int }

// add counts a slot at the place other in each domain that it shares with the place at.
func (c *domainCounts) add(at, other place) {
	if at.zone != other.zone {
		return
	}
	c.zone++
	if at.rack == other.rack {
		c.rack++
	}
	if at.node == other.node {
		c.node++
	}
}

// level returns the highest level at which no failure domain has more than mayLose of the slots.
func level(slots []place, mayLose int) Level {
	var most domainCounts
	for i, at := range slots {
		c := domainCounts{1, 1, 1}
		for j, other := range slots {
			if i != j {
				c.add(at, other)
			}
		}
		most = domainCounts{max(most.node, c.node), max(most.rack, c.rack), max(most.zone, c.zone)}
	}
	if mayLose < 1 && len(slots) > 0 {
		return LevelNone
	}
	return most.level(mayLose)
}

// level returns the highest level at which c does not exceed mayLose.
func (c domainCounts) level(mayLose int) Level {
	switch {
	case c.node > mayLose:
		return LevelDrive
	case c.rack > mayLose:
		return LevelNode
	case c.zone > mayLose:
		return LevelRack
	}
	return LevelZone
}

// Level returns the highest level at which the group survives the loss of one failure domain. This is the highest
// value that g.Survives may have. It is LevelNone if a slot is empty or still moving. The function where returns
// the node and zone of a drive.
//
// The registry's state machine calls Level, so its results must never change.
func (g Group) Level(where func(StoreID) Candidate) Level {
	all, slots := newPlaces(), make([]place, len(g.Slots))
	for i, s := range g.Slots {
		if s.IsZero() || g.Unsettled(uint8(i)) {
			return LevelNone
		}
		slots[i] = all.of(where(s))
	}
	return level(slots, int(g.Scheme.Parity))
}

func (v *View) where(s StoreID) Candidate {
	node := v.Stores[s].Node
	return Candidate{Store: s, Node: node, Zone: v.Nodes[node].Zone}
}

// Spread is like Group.Level, but assumes that all moves in the group have finished.
func (v *View) Spread(g Group) Level {
	g.Moves = nil
	return g.Level(v.where)
}

// Survives returns the highest level at which every group would survive the loss of one more failure domain now.
// Drives that are down count as already lost. A moving slot is lost if its new drive or any of its former drives
// is lost.
func (v *View) Survives() Level {
	least, any := LevelZone, false
	for _, g := range v.Groups {
		if !g.Ended {
			least, any = min(least, levelOfSlots(v.completeSlots(g), int(g.Scheme.Data), v.where)), true
		}
	}
	if !any {
		return LevelNone
	}
	return least
}

// MajoritySurvives returns the highest level at which the loss of one failure domain leaves a majority of the Raft
// voters, and so a copy of every acknowledged record. Offline voters are counted like the others, because what is
// acknowledged without them is still stored on a majority.
func (v *View) MajoritySurvives(voters []NodeID) Level {
	all, places := newPlaces(), make([]place, 0, len(voters))
	for _, id := range voters {
		places = append(places, all.of(Candidate{Node: id, Zone: v.Nodes[id].Zone}))
	}
	spare := len(voters) - (len(voters)/2 + 1)
	if spare < 1 {
		return LevelNone
	}
	return level(places, spare)
}
