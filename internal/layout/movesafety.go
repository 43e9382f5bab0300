package layout

import (
	"math/bits"
	"slices"
)

// This file checks whether moving a slot (one drive's position in a placement group) to another drive would lower
// the group's fault tolerance. A group's "level" is the largest failure domain (drive, node, rack or zone) whose
// loss the group survives. A slot is "unsettled" until its new drive has all its chunks, and "settled" afterwards.
// An int32 identifies a drive by its index in Plan.places, which holds each drive's node, rack and zone.

// Keeps reports whether moving the slot to the given drive leaves the group at or above its required level. The
// required level is the lower of the level that the registry has recorded for the group (Group.Survives) and the
// level that the group actually has before the move. The group must also survive as many disk failures as
// before, unless the slot's drive is offline and so protects nothing.
//
// If the group already has unsettled slots, Keeps also checks the level that the group has while the moves are in
// progress. That is a stricter condition, because the chunks of an unsettled slot are divided between its new
// drive and its former drives, and the failure of any of them can lose some. This second check is skipped while
// Plan.Schedule runs, because a schedule assumes that the moves in progress have finished.
func (p *Plan) Keeps(group GroupID, slot uint8, to DriveID) bool {
	return p.keeps(group, slot, p.index[to])
}

func (p *Plan) keeps(group GroupID, slot uint8, to int32) bool {
	g := p.Groups[group]
	if p.levelWith(group, slot, to) < min(g.Survives, p.level(group)) {
		return false
	}
	if !p.keepsDisks(group, slot, to) && !p.fleet.Offline[g.Slots[slot]] {
		return false
	}
	if p.schedule != nil || !g.AnyUnsettled() {
		return true
	}
	var all []slotAt
	for i, holder := range p.slots[group] {
		if holder != emptySlot {
			all = append(all, slotAt{uint8(i), p.places[holder]})
		}
		for _, former := range g.Formers(uint8(i)) {
			all = append(all, slotAt{uint8(i), p.places[p.index[former]]})
		}
	}
	mayLose := int(g.Scheme.Parity)
	return levelInTransit(append(all, slotAt{slot, p.places[to]}), mayLose) >= min(g.Survives, levelInTransit(all, mayLose))
}

// keepsNodesInTransit reports whether a change may run together with the moves that its group has in progress. It
// may if the group meanwhile survives as many node failures as it would once those moves had finished. A moving
// slot counts on each node that has some of its chunks, so the answer errs towards waiting.
func (p *Plan) keepsNodesInTransit(c Change) bool {
	g := p.Groups[c.Group.ID]
	if !g.AnyUnsettled() {
		return true
	}
	var slots [][]DriveID
	for slot, holder := range g.Slots {
		if slot == int(c.Slot) {
			slots = append(slots, append(g.drivesOf(c.Slot), c.To))
		} else if !holder.IsZero() {
			slots = append(slots, g.drivesOf(uint8(slot)))
		}
	}
	byNode := slotsBy(slots, func(s DriveID) int32 { return p.places[p.index[s]].node })
	return FailuresTolerated(byNode, int(g.Scheme.Parity)) >= p.tolerance(g.ID, 0, p.slots[g.ID][0]).nodes
}

// tolerance describes the failures that a group survives: its level, and how many nodes and disks it can lose.
type tolerance struct {
	level Level
	nodes int
	disks int
}

func (t tolerance) covers(other tolerance) bool {
	return t.level >= other.level && t.nodes >= other.nodes && t.disks >= other.disks
}

// tolerance returns the tolerance that a group would have if the given slot were on the given drive and all slots
// were settled.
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
	return tolerance{level(places, mayLose), FailuresTolerated(byNode, mayLose), p.disksWith(group, slot, holder)}
}

// keepsTolerance reports whether moving a slot to the given drive lowers neither the group's level nor the number
// of node or disk failures that the group survives.
func (p *Plan) keepsTolerance(group GroupID, slot uint8, to int32) bool {
	return p.tolerance(group, slot, to).covers(p.tolerance(group, slot, p.slots[group][slot]))
}

// level returns the largest failure domain whose loss a group survives once its slots are settled.
func (p *Plan) level(group GroupID) Level { return p.levelWith(group, 0, p.slots[group][0]) }

// levelWith is like Plan.level, but assumes that the given slot is on the given drive.
func (p *Plan) levelWith(group GroupID, slot uint8, holder int32) Level {
	return level(p.placesWith(make([]place, 0, 16), group, slot, holder), int(p.Groups[group].Scheme.Parity))
}

// placesWith appends the node, rack and zone of each non-empty slot of a group to places. It assumes that the
// given slot is on the given drive.
func (p *Plan) placesWith(places []place, group GroupID, slot uint8, holder int32) []place {
	for i, s := range p.slots[group] {
		if s == emptySlot {
			continue
		}
		if i == int(slot) {
			s = holder
		}
		places = append(places, p.places[s])
	}
	return places
}

// slotAt records the location (node, rack and zone) of one drive that has chunks of a slot.
type slotAt struct {
	slot uint8
	at   place
}

// levelInTransit returns the largest failure domain whose loss affects at most mayLose slots. `all` has one entry
// for each drive that has chunks of a slot, so a moving slot has several entries. The loss of a domain affects a
// slot if any of the slot's entries is in that domain.
func levelInTransit(all []slotAt, mayLose int) Level {
	var most domainCounts
	for _, one := range all {
		var node, rack, zone uint64 // bit sets of the slots that share a node, rack or zone with this entry
		for _, other := range all {
			var shared domainCounts
			shared.add(one.at, other.at)
			node, rack, zone = node|uint64(shared.node)<<other.slot, rack|uint64(shared.rack)<<other.slot, zone|uint64(shared.zone)<<other.slot
		}
		most = domainCounts{max(most.node, bits.OnesCount64(node)), max(most.rack, bits.OnesCount64(rack)), max(most.zone, bits.OnesCount64(zone))}
	}
	return most.level(mayLose)
}
