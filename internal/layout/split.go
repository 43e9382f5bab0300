package layout

import (
	"encoding/binary"
	"iter"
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
