package layout

import "strings"

// This file computes fault tolerance as a Level, which is a kind of failure domain. The kinds are, in ascending
// order, drive, node, rack and zone. The level of some data is the highest kind for which the data survives the
// loss of any one domain. A placement group has one drive in each of its slots, and can lose as many slots as its
// scheme has parity shards.

// place is the location of a drive: the numbers that identify its node, rack and zone (see `places` below). A
// node's zone setting may be a path, such as eu1/r12. The first element of the path names the zone, and the whole
// path names the rack.
type place struct{ node, rack, zone int32 }

// emptySlot stands for a slot without a drive, in code that identifies drives by an int32 index (see Plan).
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

// domainCounts holds a number of slots for each kind of failure domain. It is used to count how many slots of a
// group share a node, a rack or a zone.
type domainCounts struct{ node, rack, zone int }

// add increments the count for each domain (zone, rack, node) that the two places have in common.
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

// level returns the highest level at which the loss of one domain costs at most mayLose slots. c must hold three
// maximums: the most slots on one node, the most in one rack, and the most in one zone.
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

// Level returns the highest level at which the group survives the loss of one failure domain. The result is
// LevelNone if a slot is empty or its data is still moving to a new drive. The callback returns the node and zone
// of a drive.
//
// The registry's state machine calls Level, and refuses to set the group's recorded level (g.Survives) higher than
// the result. The result for a given input must therefore never change.
func (g Group) Level(where func(DriveID) Candidate) Level {
	all, slots := newPlaces(), make([]place, len(g.Slots))
	for i, s := range g.Slots {
		if s.IsZero() || g.Unsettled(uint8(i)) {
			return LevelNone
		}
		slots[i] = all.of(where(s))
	}
	return level(slots, int(g.Scheme.Parity))
}

func (v *View) where(s DriveID) Candidate {
	node := v.Drives[s].Node
	return Candidate{Drive: s, Node: node, Zone: v.Nodes[node].Zone}
}

// Spread is like Group.Level, but assumes that all moves in the group have finished.
func (v *View) Spread(g Group) Level {
	g.Moves = nil
	return g.Level(v.where)
}

// Survives returns the highest level at which every group would survive the loss of one more failure domain now.
// Drives that are down count as already lost. While a slot is moving, its chunks are divided between its new drive
// and its former drives, so the slot counts as lost if any of those drives is lost.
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

// NodesSurvive returns the highest level at which the loss of one failure domain costs at most mayLose of the nodes.
func (v *View) NodesSurvive(nodes []NodeID, mayLose int) Level {
	if mayLose < 1 {
		return LevelNone
	}
	all, places := newPlaces(), make([]place, 0, len(nodes))
	for _, id := range nodes {
		places = append(places, all.of(Candidate{Node: id, Zone: v.Nodes[id].Zone}))
	}
	return level(places, mayLose)
}
