package layout

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// ErrNoMargin reports that no group has enough writable stores to take a part with a
// margin: too much is down, and the part would be lost with the next store.
var ErrNoMargin = errors.New("too few writable drives")

// ErrNoRoom is ErrNoMargin for no other reason than that stores are full.
var ErrNoRoom = fmt.Errorf("%w: drives are full", ErrNoMargin)

// SmallPartSize is the largest part, in bytes, that may be kept as copies (scheme
// 1+m) instead of being cut up: one block, so one write on each of m+1 stores. The state
// machine depends on it; View.CopyLimit lowers the limit for new parts.
const SmallPartSize = BlockSize

// Placement is where a new attempt goes.
type Placement struct {
	Group  Group
	Scheme Scheme
	Slots  []uint8 // slot of chunk i
}

// Store returns the store that takes chunk i.
func (p Placement) Store(i int) StoreID { return p.Group.Slots[p.Slots[i]] }

// WriteQuorum is how many chunks of the attempt must be durable.
func (p Placement) WriteQuorum(attempt AttemptID) int { return p.Group.WriteQuorum(p.Scheme, attempt) }

// Place chooses group, scheme and slots for an attempt of size payload bytes
// (-1 if unknown). It is a pure function. Of the groups that new parts go to it prefers
// those whose slots are all writable; when none is, it takes the group with the most such
// slots and narrows the scheme to them, keeping the parity as long as it can. A group with
// fewer of them than its scheme has data shards takes nothing. In a group with BySize, a smaller
// part gets fewer data shards. Errors wrap ErrNoMargin, and ErrNoRoom if room is all that lacks.
func Place(v *View, attempt AttemptID, size int64) (Placement, error) {
	seed := mix(binary.BigEndian.Uint64(attempt[:8]), binary.BigEndian.Uint64(attempt[8:]))
	group, slots := chooseGroup(v, seed, v.Writable)
	scheme, ok := schemeFor(group.Scheme, len(slots), v.copies(size))
	if !ok {
		lacks := ErrNoMargin
		roomy, withRoom := chooseGroup(v, seed, v.writableWithRoom)
		if _, ok := schemeFor(roomy.Scheme, len(withRoom), v.copies(size)); ok {
			lacks = ErrNoRoom
		}
		return Placement{}, fmt.Errorf("%w: %d of %d drives in the best placement group accept writes, scheme %s needs %d",
			lacks, len(slots), roomy.Scheme.Total(), roomy.Scheme, roomy.Scheme.FewestStores())
	}
	start := int(mix(seed) % uint64(len(slots))) // the seed itself has chosen the group
	if coded := group.coded(size); coded.Data < scheme.Data {
		// Preferring zones would overload the slots of small ones, and any slots have the group's fault tolerance.
		scheme.Data, slots = coded.Data, slices.Concat(slots[start:], slots[:start])
	} else {
		slots = spread(v, group, slots, start)
	}
	return Placement{Group: group, Scheme: scheme, Slots: slots[:scheme.Total()]}, nil
}

// chooseGroup walks the groups that new parts go to from a place the seed picks and
// returns the first of which all stores are fit, else the first of those with the most, and
// the slots of these stores. A group with an empty slot is whole only if no other is: while
// a new drive gets its slots, new parts already get their second copy.
func chooseGroup(v *View, seed uint64, fit func(StoreID) bool) (best Group, bestSlots []uint8) {
	seed = v.startAt(seed)
	for i := range v.Groups {
		g := v.Groups[(seed+uint64(i))%uint64(len(v.Groups))]
		if g.Old || best.Slots != nil && len(bestSlots) == len(best.Slots) && g.HasEmpty() {
			continue
		}
		slots := make([]uint8, 0, len(g.Slots))
		for slot, store := range g.Slots {
			if store.IsZero() || fit(store) { // what nobody has, nobody writes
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

// startAt changes a seed that picks an old group, so that the groups behind a row of them
// are not picked more often than others.
func (v *View) startAt(seed uint64) uint64 {
	const tries = 64
	for range tries {
		if len(v.Groups) == 0 || !v.Groups[seed%uint64(len(v.Groups))].Old {
			break
		}
		seed = mix(seed)
	}
	return seed
}

// schemeFor returns the scheme for a part when so many stores of a group take
// chunks; ok is false if they are too few.
func schemeFor(full Scheme, stores int, copies bool) (s Scheme, ok bool) {
	if stores < int(full.Data) {
		return Scheme{}, false
	}
	return narrow(full, stores, copies)
}

// narrow returns the scheme for a part when so many stores of a group take chunks:
// the full one if they all do, otherwise as many data shards as leave the parity
// whole, or one for copies. ok is false if no margin would be left.
func narrow(full Scheme, stores int, copies bool) (s Scheme, ok bool) {
	if full == SingleCopy {
		return full, stores >= 1
	}
	data := full.Data
	switch spare := stores - int(full.Parity); {
	case copies, spare < 1:
		data = 1
	case spare < int(data):
		data = uint8(spare)
	}
	parity := min(int(full.Parity), stores-int(data))
	return Scheme{Data: data, Parity: uint8(max(parity, 0))}, parity >= 1
}

// ForPart returns the scheme of a part of size bytes, in a group with this purpose,
// when all its stores are up and every small part is stored as copies.
func (p Purpose) ForPart(size int64) Scheme {
	full, _ := narrow(p.coded(size), p.Scheme.Total(), isSmall(size))
	return full
}

// NarrowIn reports whether a part was written under a narrower scheme than it would
// be in a group with purpose p and all stores up.
func (l Layout) NarrowIn(p Purpose) bool {
	full := p.ForPart(l.Size)
	return l.Size > 0 && (l.Scheme.Data < full.Data || l.Scheme.Parity < full.Parity)
}

// spread orders slots, starting at the given one, so that each next slot is in
// a zone seen as seldom as possible. Empty ones come last: they have no data.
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

func (v *View) zone(s StoreID) string { return v.Nodes[v.Stores[s].Node].Zone }

// mix hashes words into one (the finaliser of SplitMix64, word by word).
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
