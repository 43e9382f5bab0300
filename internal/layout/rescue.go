package layout

import "slices"

// FewestStores is how many stores of a group must take chunks for it to accept a part.
func (s Scheme) FewestStores() int { return min(max(int(s.Data), 2), s.Total()) }

// StoreUse says whether a store takes chunks now, and if not, why.
type StoreUse uint8

// The values of StoreUse.
const (
	UseWritable StoreUse = iota
	UseFull              // it has no free space; its chunks are safe
	UseDown              // it is offline, missing or fenced
)

// Blocked reports whether no group accepts new parts, because each has too few writable stores.
func Blocked(groups []Group, use func(StoreID) StoreUse) bool {
	return len(groups) > 0 && !slices.ContainsFunc(groups, func(g Group) bool {
		return !g.Old && writableSlots(g, use) >= g.Scheme.FewestStores()
	})
}

// writableSlots counts empty slots too, as Place does.
func writableSlots(g Group, use func(StoreID) StoreUse) (n int) {
	for _, s := range g.Slots {
		if s.IsZero() || use(s) == UseWritable {
			n++
		}
	}
	return n
}

// Rescue returns one change on the way to a group that accepts new parts, for groups that are
// Blocked; ok is false if the takers are too few or too full. It chooses the group that is
// closest to accepting parts, and of those the slot with the least data. A slot leaves a store
// that is only full unless that lowers the group's fault tolerance. The fleet must know its Bytes.
func (p *Plan) Rescue(use func(StoreID) StoreUse) (best Change, ok bool) {
	most, least := 0, int64(0)
	for _, g := range p.Groups {
		writable := writableSlots(g, use)
		if g.Old || g.Scheme == SingleCopy || writable < most || writable+p.spareTakers(g) < g.Scheme.FewestStores() {
			continue
		}
		for i, s := range g.Slots {
			slot, bytes := uint8(i), p.bytes[g.ID][i]
			if s.IsZero() || use(s) == UseWritable || ok && writable == most && bytes >= least {
				continue
			}
			if to, found := p.Successor(g.ID, slot); found && (use(s) == UseDown || p.Keeps(g.ID, slot, to)) {
				best, ok, most, least = Change{Group: g, Slot: slot, To: to}, true, writable, bytes
			}
		}
	}
	return best, ok
}

// spareTakers counts the takers outside a group that accept chunks.
func (p *Plan) spareTakers(g Group) (n int) {
	for _, c := range p.takers {
		if !c.Refuses && !slices.Contains(g.Slots, c.Store) {
			n++
		}
	}
	return n
}

// Rewriter returns the store whose node re-encodes a part of the group: the one with the first
// chunk among those that are writable, so that an offline or full store holds up no part. If
// two nodes disagree and both re-encode it, the registry accepts one result.
func (v *View) Rewriter(g Group, l Layout) StoreID {
	var first StoreID
	for _, slot := range l.Slots {
		if int(slot) >= len(g.Slots) {
			break
		}
		if s := g.Slots[slot]; v.Writable(s) {
			return s
		} else if first.IsZero() {
			first = s
		}
	}
	return first
}
