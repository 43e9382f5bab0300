package layout

import (
	"math/bits"
	"slices"
)

// Keeps reports whether a group would go on to survive what it is said to, as far as it does, were a
// slot another store's. That must also hold during the move: until a slot is settled, the failure of
// any store that has held it can lose it.
func (p *Plan) Keeps(group GroupID, slot uint8, to StoreID) bool {
	return p.keeps(group, slot, p.index[to])
}

func (p *Plan) keeps(group GroupID, slot uint8, to int32) bool {
	g := p.Groups[group]
	if p.levelWith(group, slot, to) < min(g.Survives, p.level(group)) {
		return false
	}
	if p.schedule != nil || !g.AnyUnsettled() {
		return true
	}
	var all []slotAt
	for i, holder := range p.slots[group] {
		if holder != nobody {
			all = append(all, slotAt{uint8(i), p.places[holder]})
		}
		for _, former := range g.Formers(uint8(i)) {
			all = append(all, slotAt{uint8(i), p.places[p.index[former]]})
		}
	}
	mayLose := int(g.Scheme.Parity)
	return levelInTransit(append(all, slotAt{slot, p.places[to]}), mayLose) >= min(g.Survives, levelInTransit(all, mayLose))
}

// tolerance is the widest failure that a group survives, and that of how many nodes.
type tolerance struct {
	level Level
	nodes int
}

func (t tolerance) covers(other tolerance) bool {
	return t.level >= other.level && t.nodes >= other.nodes
}

// tolerance returns that of a group with another holder of a slot, once its slots are settled.
func (p *Plan) tolerance(group GroupID, slot uint8, holder int32) tolerance {
	places, byNode := p.placesWith(make([]place, 0, 16), group, slot, holder), make([]int, 0, 16)
	slices.SortFunc(places, func(a, b place) int { return int(a.node - b.node) })
	for i, at := range places {
		if i == 0 || at.node != places[i-1].node {
			byNode = append(byNode, 0)
		}
		byNode[len(byNode)-1]++
	}
	mayLose := int(p.Groups[group].Scheme.Parity)
	return tolerance{level(places, mayLose), FailuresTolerated(byNode, mayLose)}
}

// keepsTolerance reports whether a group would survive all that it does now.
func (p *Plan) keepsTolerance(group GroupID, slot uint8, to int32) bool {
	return p.tolerance(group, slot, to).covers(p.tolerance(group, slot, p.slots[group][slot]))
}

// level is what a group survives once its slots are settled.
func (p *Plan) level(group GroupID) Level { return p.levelWith(group, 0, p.slots[group][0]) }

// levelWith is level with another holder of a slot.
func (p *Plan) levelWith(group GroupID, slot uint8, holder int32) Level {
	return level(p.placesWith(make([]place, 0, 16), group, slot, holder), int(p.Groups[group].Scheme.Parity))
}

// placesWith appends the places of a group's slots.
func (p *Plan) placesWith(places []place, group GroupID, slot uint8, holder int32) []place {
	for i, s := range p.slots[group] {
		if s == nobody {
			continue
		}
		if i == int(slot) {
			s = holder
		}
		places = append(places, p.places[s])
	}
	return places
}

// slotAt is a place that has chunks of a slot.
type slotAt struct {
	slot uint8
	at   place
}

// levelInTransit is level for slots that may be in several places.
func levelInTransit(all []slotAt, mayLose int) Level {
	var most crowd
	for _, one := range all {
		var node, rack, zone uint64 // a bit for each slot
		for _, other := range all {
			var shared crowd
			shared.add(one.at, other.at)
			node, rack, zone = node|uint64(shared.node)<<other.slot, rack|uint64(shared.rack)<<other.slot, zone|uint64(shared.zone)<<other.slot
		}
		most = crowd{max(most.node, bits.OnesCount64(node)), max(most.rack, bits.OnesCount64(rack)), max(most.zone, bits.OnesCount64(zone))}
	}
	return most.level(mayLose)
}
