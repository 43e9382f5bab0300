package layout

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// ErrTooFewDrives means that no placement group has enough writable drives to store a part with redundancy.
var ErrTooFewDrives = errors.New("too few writable drives")

// ErrDrivesFull wraps ErrTooFewDrives. It means that the part could be placed if the full drives had free space.
var ErrDrivesFull = fmt.Errorf("%w: drives are full", ErrTooFewDrives)

// SmallPartSize is the size, in bytes, of the largest part that may be stored as full copies (scheme 1+m) instead
// of being erasure-coded. Such a part is a single block, so storing it as copies costs one write on each of m+1
// drives, instead of k+m writes. The registry's state machine depends on this value, so it must not change.
// View.CopyLimit can lower the limit for new parts.
const SmallPartSize = BlockSize

// Placement says where the chunks of a new upload attempt are to be written: in which placement group, with which
// erasure coding scheme, and in which of the group's slots. Each slot stands for one drive.
type Placement struct {
	Group  Group
	Scheme Scheme
	Slots  []uint8 // Slots[i] is the slot that receives chunk i
}

// Drive returns the drive that receives chunk i.
func (p Placement) Drive(i int) DriveID { return p.Group.Slots[p.Slots[i]] }

// WriteQuorum returns how many chunks of the attempt must be durable before the part is committed.
func (p Placement) WriteQuorum(attempt AttemptID) int { return p.Group.WriteQuorum(p.Scheme, attempt) }

// Place chooses the group, scheme and slots for an attempt to upload size bytes (-1 if unknown). The result
// depends only on the arguments.
//
// Among the groups that accept new parts, Place prefers those in which every slot has a writable drive. If there
// is no such group, it takes the group with the most usable slots. A slot is usable if its drive is writable or if
// the slot is empty. Place then reduces the part's scheme to at most one shard per usable slot, dropping data
// shards before parity shards. It never uses a group that has fewer usable slots than the group's scheme has data
// shards. In a group that has Purpose.BySize set, a part of up to BySizeLimit bytes may get fewer data shards even
// if all slots are usable.
//
// Place avoids stalled drives unless the part cannot be placed without them. It avoids slow drives unless the part
// would then have less parity.
//
// The error wraps ErrTooFewDrives. It also wraps ErrDrivesFull if a lack of free space is the only obstacle.
func Place(v *View, attempt AttemptID, size int64) (Placement, error) {
	return placeByPace(v, attempt, size, PaceNormal)
}

// placeOn places an attempt on the drives for which the callback `fit` returns true.
func placeOn(v *View, attempt AttemptID, size int64, fit func(DriveID) bool) (Placement, error) {
	seed := mix(binary.BigEndian.Uint64(attempt[:8]), binary.BigEndian.Uint64(attempt[8:]))
	group, slots := chooseGroup(v, seed, fit)
	scheme, ok := schemeFor(group.Scheme, len(slots), v.copies(size))
	if !ok {
		lacks := ErrTooFewDrives
		ifNotFull, slotsIfNotFull := chooseGroup(v, seed, v.writableOrFull)
		if _, ok := schemeFor(ifNotFull.Scheme, len(slotsIfNotFull), v.copies(size)); ok {
			lacks = ErrDrivesFull
		}
		return Placement{}, fmt.Errorf("%w: %d of %d drives in the best placement group accept writes, scheme %s needs %d",
			lacks, len(slots), ifNotFull.Scheme.Total(), ifNotFull.Scheme, ifNotFull.Scheme.FewestDrives())
	}
	start := int(mix(seed) % uint64(len(slots))) // rehash the seed, so that the first slot is independent of the choice of group
	if coded := group.coded(size); coded.Data < scheme.Data {
		// Purpose.BySize gives this part fewer data shards, so it needs only some of the slots. Take consecutive
		// slots from a pseudo-random start, so that all slots are used equally often. The function spread would
		// take the same number of slots from each zone, and so would overload zones that have few slots. Spreading
		// is also unnecessary here: the part keeps the group's parity, so any subset of the slots has at least the
		// group's fault tolerance.
		scheme.Data, slots = coded.Data, slices.Concat(slots[start:], slots[:start])
	} else {
		slots = spread(v, group, slots, start)
	}
	return Placement{Group: group, Scheme: scheme, Slots: slots[:scheme.Total()]}, nil
}

// chooseGroup returns a group for a new part, and the group's usable slots. A slot is usable if it is empty, or if
// the callback `fit` returns true for its drive. chooseGroup searches the groups that accept new parts, starting
// at a position that seed determines. It returns the first group whose slots are all usable and not empty. If
// there is none, it returns the first of the groups with the most usable slots.
//
// A group without empty slots is thus preferred. That matters when a cluster with one drive gets a second drive,
// which is assigned to the empty slots one group at a time. In the meantime, new parts go to the groups that
// already have both drives, and so get two copies.
func chooseGroup(v *View, seed uint64, fit func(DriveID) bool) (best Group, bestSlots []uint8) {
	seed = v.startAt(seed)
	groups := v.Groups[firstOwnGroup(v.Groups):]
	for i := range groups {
		g := groups[(seed+uint64(i))%uint64(len(groups))]
		if g.Old || best.Slots != nil && len(bestSlots) == len(best.Slots) && g.HasEmpty() {
			continue
		}
		slots := make([]uint8, 0, len(g.Slots))
		for slot, drive := range g.Slots {
			if drive.IsZero() || fit(drive) { // an empty slot counts as usable, but nothing is written to it
				slots = append(slots, uint8(slot))
			}
		}
		if len(slots) == len(g.Slots) && !g.HasEmpty() {
			return g, slots
		}
		if best.Slots == nil || len(slots) > len(bestSlots) {
			best, bestSlots = g, slots
		}
	}
	return best, bestSlots
}

// startAt chooses where chooseGroup starts its search. It rehashes seed until the seed, modulo the number of
// groups, is the index of a group that accepts new parts, and returns that seed. It gives up after 64 tries.
// Without rehashing, all searches that start in a run of consecutive old groups (Group.Old) would choose the first
// group after that run, which would then get too many parts. It also rehashes if v.Steering rejects the group.
// Groups that await their data do not count, because they may outnumber the others by far.
func (v *View) startAt(seed uint64) uint64 {
	const tries = 64
	first := firstOwnGroup(v.Groups)
	if first == len(v.Groups) {
		return seed
	}
	for range tries {
		if g := GroupID(first) + GroupID(seed%uint64(len(v.Groups)-first)); !v.Groups[g].Old && v.Steering.accepts(g, seed) {
			break
		}
		seed = mix(seed)
	}
	return seed
}

// schemeFor returns the scheme for a part. `full` is the group's own scheme, `stores` is the group's number of
// usable slots, and `copies` says whether the part is to be stored as full copies. ok is false if there are too
// few usable slots.
func schemeFor(full Scheme, drives int, copies bool) (s Scheme, ok bool) {
	if drives < int(full.Data) {
		return Scheme{}, false
	}
	return narrow(full, drives, copies)
}

// narrow reduces the given scheme so that it fits on the given number of drives (`stores`). It drops data shards
// first, and drops parity shards only when a single data shard is left. If `copies` is true, the result always has
// one data shard. ok is false if no parity would be left, unless the given scheme is SingleCopy (1+0), which has
// no parity to begin with.
func narrow(full Scheme, drives int, copies bool) (s Scheme, ok bool) {
	if full == SingleCopy {
		return full, drives >= 1
	}
	data := full.Data
	switch spare := drives - int(full.Parity); {
	case copies, spare < 1:
		data = 1
	case spare < int(data):
		data = uint8(spare)
	}
	parity := min(int(full.Parity), drives-int(data))
	return Scheme{Data: data, Parity: uint8(max(parity, 0))}, parity >= 1
}

// ForPart returns the scheme of a part of size bytes in a group with the properties p. It assumes that all drives
// are writable and that every part of up to SmallPartSize is stored as copies.
func (p Purpose) ForPart(size int64) Scheme {
	full, _ := narrow(p.coded(size), p.Scheme.Total(), isSmall(size))
	return full
}

// NarrowIn reports whether the part is narrow in a group with the properties p, that is, whether it has fewer data
// or parity shards than the scheme that p.ForPart returns for its size. That happens if drives were unavailable
// when the part was written.
func (l Layout) NarrowIn(p Purpose) bool {
	full := p.ForPart(l.Size)
	return l.Size > 0 && (l.Scheme.Data < full.Data || l.Scheme.Parity < full.Parity)
}

// spread orders the slots so that any prefix of the result covers the zones as evenly as possible. A part that
// needs only some of the slots, such as a small part that is stored as copies, uses such a prefix. Among equally
// good slots, spread takes the first that it finds, searching from slots[start] and wrapping around. Empty slots
// come last, because they store no data.
func spread(v *View, g Group, slots []uint8, start int) []uint8 {
	seen := make(map[string]int, len(slots))
	left := append(append(make([]uint8, 0, len(slots)), slots[start:]...), slots[:start]...)
	out := make([]uint8, 0, len(slots))
	used := func(slot uint8) int {
		if g.Slots[slot].IsZero() {
			return len(slots)
		}
		return seen[v.zone(g.Slots[slot])]
	}
	for len(left) > 0 {
		best := 0
		for i := range left {
			if used(left[i]) < used(left[best]) {
				best = i
			}
		}
		seen[v.zone(g.Slots[left[best]])]++
		out = append(out, left[best])
		left = append(left[:best], left[best+1:]...)
	}
	return out
}

func (v *View) zone(s DriveID) string { return v.Nodes[v.Drives[s].Node].Zone }

// mix hashes the words by applying the SplitMix64 finaliser to each in turn.
func mix(words ...uint64) uint64 {
	var h uint64
	for _, w := range words {
		h += w + 0x9e3779b97f4a7c15
		h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
		h = (h ^ h>>27) * 0x94d049bb133111eb
		h ^= h >> 31
	}
	return h
}
