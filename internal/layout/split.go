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
// The original group is marked Ended, which means that it holds no parts, and its slots are removed. If code
// mistakenly uses a record's group ID without calling Resolve, it therefore finds no drive rather than a wrong
// one.

// IsSplit reports whether the group was replaced by two halves.
func (g Group) IsSplit() bool { return g.Halves != 0 }

// half returns which half of a split group has the attempt: 0 or 1. Stored data depends on the result, so the hash
// must never change. The hash is independent of the one with which Place picks a group for an attempt, so the
// parts of a group divide evenly between its halves.
func half(group GroupID, attempt AttemptID) GroupID {
	const domain = 0x73706c6974 // "split" in ASCII; separates this hash from other uses of mix
	return GroupID(mix(domain, uint64(group), binary.BigEndian.Uint64(attempt[:8]), binary.BigEndian.Uint64(attempt[8:])) >> 63)
}

// Resolve returns the ID of the group that has the part now. That is l.Group if the group was never split. If it
// was, Resolve follows each split to the half that has the part. An ID that is not in groups is returned as it is.
func Resolve(groups []Group, l Layout) GroupID {
	id := l.Group
	for int64(id) < int64(len(groups)) && groups[id].IsSplit() {
		id = groups[id].Halves + half(id, l.Attempt)
	}
	return id
}

// GroupOf returns the group that has the part now. It returns false if the group has ended, or is newer than the
// view.
func (v *View) GroupOf(l Layout) (Group, bool) { return v.Group(Resolve(v.Groups, l)) }

// CurrentGroups yields the groups that now hold the parts recorded under id: the group itself or, if it was split,
// all the groups that its splits lead to. With each group it yields the number of splits that lie between id and
// that group. Each split halves the parts, so of n parts recorded under id, the group has about n>>splits. Groups
// that have ended or are not in groups are left out.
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

// Halve splits g. It returns a copy of g that is marked Ended, and the two halves, whose IDs are `first` and
// `first+1`. The halves inherit g's slots and unfinished moves. Their Epoch, the counter of changes to a group,
// starts at g.Epoch+1, so it is greater than any epoch that g had before the split. The registry's state machine
// calls Halve, so the result for a given input must never change.
func (g Group) Halve(first GroupID) (ended, a, b Group) {
	g.Epoch++
	a, b = g, g
	a.ID, b.ID = first, first+1
	g.Ended, g.Halves, g.Slots, g.Moves, g.Past = true, first, nil, nil, nil
	return g, a, b
}

// Split returns the list of groups that results from splitting every group that accepts new parts, as the registry
// would.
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
	// splitBelow is the average number of slots per drive below which groups are split. A drive with fewer slots
	// cannot be balanced well: with 16, one slot more or less already changes its load by about 6%.
	splitBelow = 16
)

// NeedsSplit reports whether the groups that accept new parts should be split. That is the case if they have too
// few slots to load the available drives (f.Takers) evenly, and their number can be doubled without exceeding
// MaxGroups.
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
		// balancing never moves a 1+0 group to another node, so count only the drives of nodes that have such
		// groups
		if len(homes) == 0 || homes[c.Node] {
			drives++
		}
	}
	return current > 0 && 2*current <= MaxGroups && slots < splitBelow*drives
}
