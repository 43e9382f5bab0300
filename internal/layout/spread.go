package layout

import "strings"

// place is where a store is. A zone may be a path, such as eu1/r12: the zone first, and
// the whole of it is a rack.
type place struct{ node, rack, zone int32 }

// nobody is the place of who holds an empty slot.
const nobody int32 = 1<<31 - 1

// places numbers where stores are.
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

// crowd is how many slots of a group are in a place besides one.
type crowd struct{ node, rack, zone int }

func (c *crowd) add(at, other place) {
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

// level is the widest level at which nothing has more slots than may be lost.
func level(slots []place, mayLose int) Level {
	var most crowd
	for i, at := range slots {
		c := crowd{1, 1, 1}
		for j, other := range slots {
			if i != j {
				c.add(at, other)
			}
		}
		most = crowd{max(most.node, c.node), max(most.rack, c.rack), max(most.zone, c.zone)}
	}
	if mayLose < 1 && len(slots) > 0 {
		return LevelNone
	}
	return most.level(mayLose)
}

// level is the widest level at which c has no more slots than may be lost.
func (c crowd) level(mayLose int) Level {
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

// Level is the widest level of which the group survives the loss of one, with chunks in
// all its slots: what Survives may say. The registry decides by it, so it must never give
// another answer than it did.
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

// Spread is the widest level of which a group would survive the loss of one, were all its
// chunks there.
func (v *View) Spread(g Group) Level {
	g.Moves = nil
	return g.Level(v.where)
}

// Survives is the widest level of which no group would lose a part now, were one lost. What is
// down is lost already. A moving slot is lost with its holder or with any of its former holders.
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

// MajoritySurvives is the widest level at which one loss leaves a majority of the voters, and so
// a copy of every acknowledged record. A voter that is offline counts: the others have the records.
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
