package layout

import (
	"encoding/binary"
	"iter"
	"slices"
)

// A split replaces a placement group with two new groups, its halves, which start with the same drives in their
// slots. Part records keep the group ID that they were written with, and a hash of the part's attempt ID says
// which half has the part. So a split changes no record and moves no data.
//
// The split group is marked Ended and has no slots. Code that looks it up by a record's group ID without following
// the split therefore finds no drive instead of a wrong one.

// IsSplit reports whether the group was replaced by two halves.
func (g Group) IsSplit() bool { return g.Halves != 0 }

// half returns which half of a split group has the attempt: 0 or 1. Stored data depends on the
// result, so it must never change. It is independent of the hash with which Place picks a group.
func half(group GroupID, attempt AttemptID) GroupID {
	const domain = 0x73706c6974 // "split"
	return GroupID(mix(domain, uint64(group), binary.BigEndian.Uint64(attempt[:8]), binary.BigEndian.Uint64(attempt[8:])) >> 63)
}

// Resolve returns the ID of the group that has the part now: l.Group, or the half that its splits
// lead to. An ID that is not in groups is returned as it is.
func Resolve(groups []Group, l Layout) GroupID {
	id := l.Group
	for int64(id) < int64(len(groups)) && groups[id].IsSplit() {
		id = groups[id].Halves + half(id, l.Attempt)
	}
	return id
}

// GroupOf returns the group that has the part now. It returns false if the group has ended or
// is not known yet.
func (v *View) GroupOf(l Layout) (Group, bool) { return v.Group(Resolve(v.Groups, l)) }

// CurrentGroups yields the groups that now hold the parts recorded under id: the group itself or, if it was split,
// all the groups that its splits lead to. Each group comes with the number of splits between id and that group, so
// it has about n>>splits of the n parts. Groups that have ended or are not in groups are left out.
func CurrentGroups(groups []Group, id GroupID) iter.Seq2[Group, int] {
	return func(yield func(Group, int) bool) { yieldCurrentGroups(groups, id, 0, yield) }
}

func yieldCurrentGroups(groups []Group, id GroupID, splits int, yield func(Group, int) bool) bool {
	if int64(id) >= int64(len(groups)) {
		return true
	}
	g := &groups[id]
	if g.IsSplit() {
		return yieldCurrentGroups(groups, g.Halves, splits+1, yield) && yieldCurrentGroups(groups, g.Halves+1, splits+1, yield)
	}
	return g.Ended || yield(*g, splits)
}

// Halve splits g. It returns g in its ended state, and the two halves, whose IDs are first and first+1. The halves
// inherit g's slots and unfinished moves and continue its epoch numbering, so what a drive learned about its slot
// before the split stays valid. The registry's state machine calls Halve, so the result must never change.
func (g Group) Halve(first GroupID) (ended, a, b Group) {
	g.Epoch++
	a, b = g, g
	a.ID, b.ID = first, first+1
	g.Ended, g.Halves, g.Slots, g.Moves, g.Past = true, first, nil, nil, nil
	return g, a, b
}

// Split returns the groups after splitting all that accept new parts, as the registry would.
func Split(groups []Group) []Group {
	after := slices.Clone(groups)
	for i, g := range groups {
		if !g.Old {
			ended, a, b := g.Halve(GroupID(len(after)))
			ended.Old = true
			after[i] = ended
			after = append(after, a, b)
		}
	}
	return after
}

const (
	// MaxGroups limits the number of groups of one scheme, both at creation and through splits.
	MaxGroups = 4096
	// splitBelow is the average number of slots per drive below which groups are split. With 16,
	// one slot more or less changes a drive's load by at most 6%.
	splitBelow = 16
)

// NeedsSplit reports whether the groups that accept new parts have too few slots to load f.Takers evenly, and can
// be doubled without exceeding MaxGroups.
func (f *Fleet) NeedsSplit(groups []Group) bool {
	current, slots, homes := 0, 0, map[NodeID]bool{}
	for _, g := range groups {
		if g.Old {
			continue
		}
		current, slots = current+1, slots+len(g.Slots)
		if g.Scheme == SingleCopy {
			homes[f.Places[g.Slots[0]].Node] = true
		}
	}
	drives := 0
	for _, c := range f.Takers {
		if len(homes) == 0 || homes[c.Node] { // balancing never moves SingleCopy slots to other nodes
			drives++
		}
	}
	return current > 0 && 2*current <= MaxGroups && slots < splitBelow*drives
}
