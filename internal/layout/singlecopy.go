package layout

import "slices"

// SingleCopy is the scheme 1+0: one copy of each part and no redundancy. Only an operator's
// explicit override selects it, so ParseScheme and Validate reject it.
var SingleCopy = Scheme{Data: 1}

// ParseStoredScheme is like ParseScheme, but also accepts SingleCopy.
func ParseStoredScheme(s string) (Scheme, error) {
	if s == SingleCopy.String() {
		return SingleCopy, nil
	}
	return ParseScheme(s)
}

// ValidateStored is like Validate, but also accepts SingleCopy.
func (s Scheme) ValidateStored() error {
	if s == SingleCopy {
		return nil
	}
	return s.Validate()
}

// IsSingleCopy reports whether the placement groups that accept new parts have the scheme SingleCopy.
func IsSingleCopy(groups []Group) bool {
	return slices.ContainsFunc(groups, func(g Group) bool { return g.Scheme == SingleCopy && !g.Old && !g.Ended })
}

// WithoutSecondCopies supports removing a drive after the scheme has changed from 1+1 to SingleCopy. Until
// re-encoding has finished, parts are still in the old 1+1 groups, where each of the two slots has a full copy of
// every part. The cluster needs only one of those copies. WithoutSecondCopies returns the groups with each
// unneeded slot shown as empty, so that its drive can be removed without waiting for the re-encoding.
//
// The function isIn reports whether a drive is in service, that is, not draining, out or dead. A drive "stays" if
// it is in service and holds the slot of a SingleCopy group. A slot of a 1+1 group is unneeded if all of these are
// true:
//
//   - Its drive does not stay.
//   - The drive of the group's other slot stays.
//   - The other slot is settled, so that its drive has all the chunks.
//
// Use the result to decide which drives are needed, never to locate chunks.
func WithoutSecondCopies(groups []Group, isIn func(DriveID) bool) []Group {
	if !IsSingleCopy(groups) {
		return groups
	}
	stays := map[DriveID]bool{}
	for _, g := range groups {
		if g.Scheme == SingleCopy && !g.Old && !g.Ended {
			stays[g.Slots[0]] = isIn(g.Slots[0])
		}
	}
	groups = slices.Clone(groups)
	for i, g := range groups {
		if g.Ended || g.Scheme != (Scheme{1, 1}) || len(g.Slots) != 2 {
			continue
		}
		for kept := range uint8(2) {
			if stays[g.Slots[kept]] && !g.Unsettled(kept) && !stays[g.Slots[1-kept]] {
				groups[i].Slots, groups[i].Moves, groups[i].Past = make([]DriveID, 2), nil, nil
				groups[i].Slots[kept], groups[i].Survives = g.Slots[kept], LevelNone
			}
		}
	}
	return groups
}

// singleCopyTaker chooses a new drive for the only slot of a SingleCopy group. It picks the least loaded drive for
// which `accept` returns true, and returns its index in p.takers, the drives that may be given slots. It considers
// only nodes that already hold slots. Without redundancy, the failure of any node that holds slots loses data, so
// using another node would increase the risk.
func (p *Plan) singleCopyTaker(group GroupID, accept func(int32) bool) (to int32, ok bool) {
	holder := p.slots[group][0]
	homes := map[int32]bool{p.places[holder].node: true}
	for i, held := range p.held {
		if held > 0 {
			homes[p.places[i].node] = true
		}
	}
	return p.byLoad.first(uint64(group), func(i int32) bool {
		return homes[p.places[i].node] && i != holder && accept(i)
	})
}
