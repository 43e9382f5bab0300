package layout

import (
	"encoding/binary"
	"iter"
	"slices"
)

// A split replaces a group with two new groups, its halves, which start with the same slots.
// Part records keep the ID that they were written with, and a hash of the attempt ID says which
// half has the part. So a split changes no record and moves no data.
//
// The split group is Ended and has no slots. Code that looks it up by a record's ID, and does not
// follow the split, therefore finds no drive instead of a wrong one.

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

// Successors yields the groups that have the parts recorded under an ID: the group itself, or
// all the halves that its splits lead to. Each comes with the number of splits in between, so it
// has about n>>splits of n parts. Groups that have ended or are not known are left out.
func Successors(groups []Group, id GroupID) iter.Seq2[Group, int] {
	return func(yield func(Group, int) bool) { successors(groups, id, 0, yield) }
}

func successors(groups []Group, id GroupID, splits int, yield func(Group, int) bool) bool {
	if int64(id) >= int64(len(groups)) {
		return true
	}
	g := &groups[id]
	if g.IsSplit() {
		return successors(groups, g.Halves, splits+1, yield) && successors(groups, g.Halves+1, splits+1, yield)
	}
	return g.Ended || yield(*g, splits)
}

// Halve returns the group as a split leaves it, and the two groups that replace it, whose IDs
// begin at first. They take over its slots and unfinished moves, and continue its epochs, so what
// a drive learned about its slot before the split stays valid. The registry applies it, so the
// result must never change.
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
	// MaxGroups is the most groups that creating or splitting gives a scheme.
	MaxGroups = 4096
	// splitBelow is the average number of slots per drive below which groups are split. With 16,
	// one slot more or less changes a drive's load by at most 6%.
	splitBelow = 16
)

// NeedsSplit reports whether the groups that accept new parts have too few slots to load the
// takers evenly, and may still be doubled.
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
		if len(homes) == 0 || homes[c.Node] { // balancing keeps single copies on their node
			drives++
		}
	}
	return current > 0 && 2*current <= MaxGroups && slots < splitBelow*drives
}
