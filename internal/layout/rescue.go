package layout

import (
	"cmp"
	"slices"
)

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
// Blocked; ok is false if no group can get there, or the best one must first finish a move. It
// chooses the group that is closest to accepting parts, and of those the slot with the least data. A
// slot leaves a store that is only full unless that lowers the group's fault tolerance. The fleet must
// know its Bytes.
func (p *Plan) Rescue(use func(StoreID) StoreUse) (best Change, ok bool) {
	open := map[int32]int{} // takers that accept chunks, by node
	for i, c := range p.takers {
		if !c.Refuses {
			open[p.places[i].node]++
		}
	}
	most, least := 0, int64(0)
	for _, g := range p.Groups {
		writable := writableSlots(g, use)
		if g.Old || g.Scheme == SingleCopy || writable < most || !p.mayOpen(g, use, open) {
			continue
		}
		c, found := p.rescue(g, use, g.Scheme.FewestStores()-writable)
		if bytes := p.bytes[g.ID][c.Slot]; found && (!ok || writable > most || bytes < least) {
			best, ok, most, least = c, true, writable, bytes
		}
	}
	return best, ok && (use(best.Group.Slots[best.Slot]) == UseDown || p.Keeps(best.Group.ID, best.Slot, best.To))
}

// mayOpen is a quick test that rules out most groups of a full cluster: are there enough takers that
// accept chunks, if no node may get more slots than now, or than the group can lose?
func (p *Plan) mayOpen(g Group, use func(StoreID) StoreUse, open map[int32]int) bool {
	perNode, slots := int(g.Scheme.Parity), 0
	for slot, s := range g.Slots {
		if !s.IsZero() && (use(s) == UseDown || p.others(g.ID, slot, p.slots[g.ID][slot]).node >= int(g.Scheme.Parity)) {
			perNode = len(g.Slots)
		}
	}
	for _, takers := range open {
		slots += min(takers, perNode)
	}
	return slots+writableSlots(g, use) >= g.Scheme.FewestStores()
}

// rescue returns the first of so many changes that give a group further writable slots, if all of them
// are possible. Moves that open no group would only delay those that free space.
func (p *Plan) rescue(g Group, use func(StoreID) StoreUse, changes int) (first Change, ok bool) {
	holders := p.slots[g.ID]
	p.slots[g.ID] = slices.Clone(holders)
	defer func() { p.slots[g.ID] = holders }()
	var slots []uint8
	for i, s := range g.Slots {
		if !s.IsZero() && use(s) != UseWritable {
			slots = append(slots, uint8(i))
		}
	}
	slices.SortStableFunc(slots, func(a, b uint8) int { return cmp.Compare(p.bytes[g.ID][a], p.bytes[g.ID][b]) })
	for i, slot := range slots {
		if len(slots)-i < changes {
			break
		}
		down, now := use(g.Slots[slot]) == UseDown, p.tolerance(g.ID, slot, holders[slot])
		to, found := p.bestTaker(g.ID, slot, func(to int32) bool {
			return p.fits(g.ID, slot, to) && (down || p.tolerance(g.ID, slot, to).covers(now))
		})
		if !found {
			continue
		}
		if p.slots[g.ID][slot] = to; first.To.IsZero() {
			first = Change{Group: g, Slot: slot, To: p.takers[to].Store}
		}
		if changes--; changes <= 0 {
			return first, true
		}
	}
	return first, false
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
