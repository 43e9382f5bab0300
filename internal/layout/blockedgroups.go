package layout

import (
	"cmp"
	"slices"
)

// This file handles the case that no placement group accepts uploads, because each has too many drives that are
// down or full. Plan.Rescue then moves slots of one group to writable drives, which "opens" the group for uploads.
// A "taker" is a drive in Fleet.Takers, which may be given slots. A group that is Old has been replaced by other
// groups, and never accepts uploads.

// FewestDrives returns how many drives of a group with scheme s must be writable for the group to accept a part.
func (s Scheme) FewestDrives() int { return min(max(int(s.Data), 2), s.Total()) }

// DriveUse says whether a drive accepts chunks now, and if not, why.
type DriveUse uint8

// The values of DriveUse.
const (
	UseWritable DriveUse = iota
	UseFull              // the drive has no free space, but its chunks are readable
	UseDown              // the drive is offline or missing, or refuses writes after an I/O failure
)

// Blocked reports whether no group accepts new parts, because each has too few writable drives.
func Blocked(groups []Group, use func(DriveID) DriveUse) bool {
	return len(groups) > 0 && !slices.ContainsFunc(groups, func(g Group) bool {
		return !g.Old && writableSlots(g, use) >= g.Scheme.FewestDrives()
	})
}

// writableSlots counts the slots of g that are on a writable drive or have no drive yet. Place, which chooses the
// group for an upload, counts slots in the same way.
func writableSlots(g Group, use func(DriveID) DriveUse) (n int) {
	for _, s := range g.Slots {
		if s.IsZero() || use(s) == UseWritable {
			n++
		}
	}
	return n
}

// Rescue returns the next slot move towards making one group accept new parts again. Call it when Blocked is true.
// It chooses the group with the most writable slots. Among groups that tie, it chooses the move that transfers the
// least data. A slot on a drive that is down may move even if that lowers the group's fault tolerance. A slot on a
// full drive may move only if the group keeps its fault tolerance.
// ok is false if no group can be made writable. It is also false if the chosen slot is on a full drive and the
// move has to wait for an earlier move in the same group, because running both at once would lower the group's
// level or the number of node failures that it survives. The caller must have set Fleet.Bytes, the size of each
// slot.
func (p *Plan) Rescue(use func(DriveID) DriveUse) (best Change, ok bool) {
	open := map[int32]int{} // for each node, the number of its takers that accept chunks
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
		c, found := p.rescue(g, use, g.Scheme.FewestDrives()-writable)
		if bytes := p.bytes[g.ID][c.Slot]; found && (!ok || writable > most || bytes < least) {
			best, ok, most, least = c, true, writable, bytes
		}
	}
	return best, ok && (use(best.Group.Slots[best.Slot]) == UseDown || p.Keeps(best.Group.ID, best.Slot, best.To) && p.keepsNodesInTransit(best))
}

// mayOpen is a cheap test of whether g could get enough writable drives. It rules out most groups of a full
// cluster. The map `open` holds, for each node, the number of takers that accept chunks.
//
// To keep the group's fault tolerance, a node may normally hold only as many slots as the group has parity shards.
// mayOpen drops that limit if a drive of the group is down, or if some node already exceeds the limit.
func (p *Plan) mayOpen(g Group, use func(DriveID) DriveUse, open map[int32]int) bool {
	perNode, slots := int(g.Scheme.Parity), 0
	for slot, s := range g.Slots {
		if !s.IsZero() && (use(s) == UseDown || p.others(g.ID, slot, p.slots[g.ID][slot]).node >= int(g.Scheme.Parity)) {
			perNode = len(g.Slots)
		}
	}
	for _, takers := range open {
		slots += min(takers, perNode)
	}
	return slots+writableSlots(g, use) >= g.Scheme.FewestDrives()
}

// rescue looks for a series of moves that each reassign a slot of g to a writable drive, and returns the first
// move. The argument `changes` is the number of moves that g needs before it accepts uploads. ok is true only if
// that many moves are possible. Fewer moves would leave the group blocked, and would only delay other moves that
// free space.
func (p *Plan) rescue(g Group, use func(DriveID) DriveUse, changes int) (first Change, ok bool) {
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
	now := p.tolerance(g.ID, 0, holders[0])
	for i, slot := range slots {
		if len(slots)-i < changes {
			break
		}
		to, found := p.rescuer(g.ID, slot, now, use(g.Slots[slot]) == UseDown)
		if !found {
			continue
		}
		if p.slots[g.ID][slot] = to; first.To.IsZero() {
			first = Change{Group: g, Slot: slot, To: p.takers[to].Drive}
		}
		if changes--; changes <= 0 {
			return first, true
		}
		now = p.tolerance(g.ID, slot, to)
	}
	return first, false
}

// rescuer returns the best taker for a slot whose drive is full or down. `now` is the group's fault tolerance. In a
// full cluster there is usually no taker, so rescuer finds that out with cheap tests before it ranks them.
func (p *Plan) rescuer(group GroupID, slot uint8, now tolerance, down bool) (to int32, ok bool) {
	keeps := func(to int32) bool {
		if now.level == LevelZone && p.others(group, int(slot), to).zone >= int(p.Groups[group].Scheme.Parity) {
			return false
		}
		return p.tolerance(group, slot, to).covers(now)
	}
	accepts := func(to int32) bool { return p.fits(group, slot, to) && (down || keeps(to)) }
	for taker := range int32(len(p.takers)) {
		if accepts(taker) && !slices.Contains(p.slots[group], taker) {
			return p.bestTaker(group, slot, accepts)
		}
	}
	return 0, false
}

// Rewriter returns the drive whose node is responsible for re-encoding the part with layout l in group g. It goes
// through the drives of the part's chunks in order, and returns the first one that is writable, so that an offline
// or full drive does not delay the work. If none is writable, it returns the drive of the first chunk. If two
// nodes have different views and both re-encode the part, the registry accepts only one result.
func (v *View) Rewriter(g Group, l Layout) DriveID {
	var first DriveID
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
