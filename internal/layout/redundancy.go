package layout

import (
	"math"
	"math/bits"
)

// This file computes the redundancy that placement groups and parts have left, given the drives that a View
// considers alive. Each chunk of a part is stored in one slot of a group, and each slot is assigned to one drive.
// A group has "ended" if it holds no parts and accepts no new ones.

// Spare returns how many more drives a group could lose and still be readable. It is negative if the group is
// unreadable now.
func (v *View) Spare(g Group) int {
	spare := -int(g.Scheme.Data)
	for slot := range uint8(len(g.Slots)) {
		if v.reaches(g, slot) && !g.Filling(slot) {
			spare++
		}
	}
	return spare
}

// PartSpare is like Spare, for a part of the group.
func (v *View) PartSpare(g Group, l Layout) int {
	spare := -int(l.Scheme.Data)
	for i := range l.Slots {
		if v.ReachesChunk(g, l, i) {
			spare++
		}
	}
	return spare
}

// ReachesChunk reports whether chunk i of a part is durable, and all drives that may have it are alive.
func (v *View) ReachesChunk(g Group, l Layout, i int) bool {
	return l.IsDurable(i) && v.reaches(g, l.Slots[i])
}

// reaches reports whether all drives that may have chunks of a slot are alive: its current drive and, if the slot
// is still moving, its former drives.
func (v *View) reaches(g Group, slot uint8) bool {
	for _, former := range g.Formers(slot) {
		if !v.Drives[former].Alive {
			return false
		}
	}
	return v.Drives[g.Slots[slot]].Alive
}

// Unreached counts the drives that may have chunks and are not alive.
func (v *View) Unreached() int {
	unreached := map[DriveID]bool{}
	for _, g := range v.Groups {
		for slot, holder := range g.Slots {
			for _, s := range append([]DriveID{holder}, g.Formers(uint8(slot))...) {
				if !s.IsZero() && !v.Drives[s].Alive {
					unreached[s] = true
				}
			}
		}
	}
	return len(unreached)
}

// GroupsBySpare returns the number of groups for each value of Spare. All unreadable groups are counted under -1.
// Groups that have ended are left out.
func (v *View) GroupsBySpare() map[int]int64 {
	counts := map[int]int64{}
	for _, g := range v.Groups {
		if !g.Ended {
			counts[max(v.Spare(g), -1)]++
		}
	}
	return counts
}

// Census counts parts by their group and by the set of slots in which they have durable chunks. It does not refer
// to drives, so it stays valid when drives fail and slots move. Its size grows with the number of groups, not with
// the number of parts.
type Census map[censusKey]int64

// censusKey identifies a set of parts that survive the same drive failures.
type censusKey struct {
	group GroupID
	slots uint32 // bit set of the slots that have a durable chunk
	data  uint8  // number of chunks needed to read a part
}

// Add adds the parts counted by t to the census. It ignores empty parts, which have no chunks.
func (c Census) Add(t Tally) {
	l := t.Layout
	if len(l.Slots) == 0 {
		return
	}
	f := censusKey{group: l.Group, data: l.Scheme.Data}
	for i, slot := range l.Slots {
		if l.IsDurable(i) {
			f.slots |= 1 << slot
		}
	}
	c[f] += t.Parts
}

// BySpare counts the parts by how many more chunks they could lose. All unreadable parts are counted under -1.
//
// Groups may have changed since the census was taken. If a group was split, its parts are divided evenly among the
// groups that replaced it, and the least redundant of those groups gets the remainder of the division. If a group
// has ended without a split, its parts have been deleted or re-encoded, and are left out.
func (c Census) BySpare(v *View) map[int]int64 {
	reached := make([]uint32, len(v.Groups))
	for i, g := range v.Groups {
		for slot := range uint8(len(g.Slots)) {
			if v.reaches(g, slot) {
				reached[i] |= 1 << slot
			}
		}
	}
	counts := map[int]int64{}
	for f, parts := range c {
		worst, left := math.MaxInt, parts
		for g, splits := range CurrentGroups(v.Groups, f.group) {
			spare := max(bits.OnesCount32(f.slots&reached[g.ID])-int(f.data), -1)
			if share := parts >> splits; share > 0 {
				counts[spare] += share
				left -= share
			}
			worst = min(worst, spare)
		}
		if left > 0 && worst != math.MaxInt {
			counts[worst] += left
		}
	}
	return counts
}
