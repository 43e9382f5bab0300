package layout

import (
	"cmp"
	"slices"
)

// This file plans all slot moves that a cluster needs. A slot is one drive's position in a placement group, and
// moving the slot assigns it to another drive. A Plan tracks the assignment of slots while moves are chosen,
// without changing the cluster. See "The schedule" in DESIGN.md.
//
// A drive is "departing" if all its slots must leave it (see Fleet.Departures). A departing drive and its slots
// are "lost" if the drive is marked out or dead, rather than draining. A slot is "unsettled" while its data is
// still moving to its new drive, and "settled" afterwards.

// Cause is the reason why a slot moves. More urgent causes have lower values.
type Cause uint8

// The values of Cause.
const (
	CauseLost    Cause = iota // the slot's drive is marked out or dead
	CauseDrain                // the slot's drive is being drained
	CauseSpread               // the move spreads the group over more failure domains
	CauseBalance              // the move evens out the load of the drives
)

// Step is the move of one slot.
type Step struct {
	Group    GroupID
	Slot     uint8
	From, To DriveID
	Cause    Cause
}

// Schedule lists the moves that a cluster needs, the most urgent first. Steps of the same group must be carried
// out in order. No step relies on space that an earlier step frees.
type Schedule struct {
	Steps []Step
	// Waiting lists the slots that must leave a departing drive, but that no other drive can take. In these steps,
	// To is zero.
	Waiting []Step
}

// Schedule plans all moves, assuming that the moves in progress have finished, and applies them to p. It always
// moves the slots of departing drives. It also spreads any group whose fault tolerance is below the level that the
// registry has recorded for it (Group.Survives). If rebalance is true, it additionally spreads all other groups,
// and evens out the load of the drives.
func (p *Plan) Schedule(rebalance bool) Schedule {
	s := p.ScheduleDepartures()
	p.schedule = &s
	defer func() { p.schedule = nil }()
	for _, g := range p.before {
		if !g.Ended && (rebalance || p.level(g.ID) < g.Survives) {
			p.addSpreadSteps(g.ID, rebalance)
		}
	}
	relieves := rebalance && p.mayRelieve()
	for rebalance {
		c, ok := p.Balance()
		if !ok && relieves {
			c, ok = p.relieve()
		}
		if !ok {
			break
		}
		p.addStep(c, CauseBalance)
	}
	s.Steps = slices.DeleteFunc(s.Steps, func(step Step) bool { return step.From == step.To })
	return s
}

// addSpreadSteps schedules the moves that raise a group's fault tolerance. Further moves that spread the group
// without raising its fault tolerance are scheduled only if rebalance is true and they also even out the load.
func (p *Plan) addSpreadSteps(id GroupID, rebalance bool) {
	changes, needed := p.spreadChanges(id)
	for i, c := range changes {
		from, to := p.slots[id][c.Slot], p.index[c.To]
		if i >= needed && (!rebalance || int(from) >= len(p.takers) || p.removalGain(from) <= p.additionCost(to) || p.overfills(id, c.Slot, to)) {
			return
		}
		c.Group = p.Groups[id]
		p.addStep(c, CauseSpread)
	}
}

// spreadChanges returns the changes that spread a group as widely as possible, without applying them. Only the
// first `needed` of them are necessary to raise its fault tolerance.
func (p *Plan) spreadChanges(id GroupID) (changes []Change, needed int) {
	holders := p.slots[id]
	p.slots[id] = slices.Clone(holders)
	best := p.tolerance(id, 0, holders[0])
	for c, ok := p.spreadGroup(id); ok; c, ok = p.spreadGroup(id) {
		to := p.index[c.To]
		changes, p.slots[id][c.Slot] = append(changes, c), to
		if now := p.tolerance(id, c.Slot, to); !best.covers(now) {
			needed, best = len(changes), now
		}
	}
	p.slots[id] = holders
	return changes, needed
}

// ScheduleDepartures is like Schedule, but moves only the slots of departing drives.
func (p *Plan) ScheduleDepartures() (s Schedule) {
	p.schedule, p.lastStep = &s, map[GroupID]int{}
	defer func() { p.schedule = nil }()
	var others []Step
	for _, step := range p.departing() { // first, so that no other slot takes the successor's space or its place in a group
		handover := step
		handover.To = p.fleet.Departures[step.From].Successor
		if p.HandsOver(handover) {
			p.addStep(Change{Group: p.Groups[step.Group], Slot: step.Slot, To: handover.To}, step.Cause)
			delete(p.lastStep, step.Group) // balancing must not redirect it: it could then have to wait, and delay a rebuild
		} else {
			others = append(others, step)
		}
	}
	for _, step := range others {
		if to, ok := p.Replacement(step.Group, step.Slot, step.Cause == CauseLost); ok {
			p.addStep(Change{Group: p.Groups[step.Group], Slot: step.Slot, To: to}, step.Cause)
		} else {
			s.Waiting = append(s.Waiting, step)
		}
	}
	return s
}

// departing lists the slots of departing drives. Lost slots come before draining ones. The lost slots are ordered
// by urgency: the next slot is always taken from the group that has the most lost slots not yet listed.
func (p *Plan) departing() (steps []Step) {
	lacks := map[Step]int{}
	stays := func(s DriveID) bool { _, departs := p.fleet.Departures[s]; return !departs }
	for _, g := range WithoutSecondCopies(p.Groups, stays) {
		lost := 0
		for slot, s := range g.Slots {
			if stays(s) {
				continue
			}
			step := Step{Group: g.ID, Slot: uint8(slot), From: s, Cause: CauseDrain}
			if p.fleet.Departures[s].Lost {
				lost++
				step.Cause = CauseLost
				lacks[step] = lost
			}
			steps = append(steps, step)
		}
	}
	slices.SortStableFunc(steps, func(a, b Step) int { return cmp.Compare(lacks[b], lacks[a]) })
	return steps
}

// Replacement chooses a new drive for a slot. It ranks the drives as NextHolder does, preferring those that spread
// the group and then those with the least load. It considers only drives with which the group keeps its fault
// tolerance (see Keeps). If there is no such drive and the slot is lost, it accepts any drive with enough space,
// because rebuilding the slot on a poorly placed drive is better than not rebuilding it. A drive with
// which the group would survive fewer disk failures is the last resort.
func (p *Plan) Replacement(group GroupID, slot uint8, lost bool) (DriveID, bool) {
	fits := func(to int32) bool { return p.fits(group, slot, to) }
	fitsAtAll := func(to int32) bool { return fits(to) || p.fitsReplacement(group, slot, to) }
	choose := func(allowed func(int32) bool) (to int32, ok bool) {
		to, ok = p.bestTaker(group, slot, func(to int32) bool { return fits(to) && p.keeps(group, slot, to) && allowed(to) })
		if !ok && lost {
			to, ok = p.bestTaker(group, slot, func(to int32) bool { return fitsAtAll(to) && allowed(to) })
		}
		return to, ok
	}
	to, ok := choose(func(to int32) bool { return p.keepsDisks(group, slot, to) })
	if !ok && p.disks.shared() {
		to, ok = choose(func(int32) bool { return true })
	}
	if !ok {
		return DriveID{}, false
	}
	return p.takers[to].Drive, true
}

// addStep applies a change and adds it to the schedule. If the group's last step moves the same slot, addStep
// changes the destination of that step instead, so that the data moves only once.
func (p *Plan) addStep(c Change, cause Cause) {
	from := c.Group.Slots[c.Slot]
	p.Apply(c)
	if step := p.plannedStep(c.Group.ID, c.Slot); step != nil {
		if step.To = c.To; p.available != nil {
			p.available[p.spaceAt[p.index[from]]] += p.bytes[c.Group.ID][c.Slot]
		}
		if step.To == step.From {
			delete(p.lastStep, step.Group)
		}
		return
	}
	p.lastStep[c.Group.ID] = len(p.schedule.Steps)
	p.schedule.Steps = append(p.schedule.Steps, Step{Group: c.Group.ID, Slot: c.Slot, From: from, To: c.To, Cause: cause})
}

// plannedStep returns the group's last step in the schedule if that step moves the given slot. Otherwise it
// returns nil.
func (p *Plan) plannedStep(group GroupID, slot uint8) *Step {
	if i, ok := p.lastStep[group]; ok && p.schedule.Steps[i].Slot == slot {
		return &p.schedule.Steps[i]
	}
	return nil
}

// mustMove reports whether the group's last step moves this slot off a departing drive. Such a move happens in any
// case, so changing its destination causes no extra transfer. Plan.Balance normally never moves a slot to a node,
// rack or zone that has more slots of the group than the slot's present one. For such a slot it may do so, as long
// as the group's fault tolerance does not fall.
func (p *Plan) mustMove(group GroupID, slot uint8) bool {
	if p.schedule == nil {
		return false
	}
	step := p.plannedStep(group, slot)
	return step != nil && step.Cause <= CauseDrain
}

// saving ranks how much work is saved by moving this slot to the given drive, compared with moving a settled slot.
// It returns 2 if the slot has a planned move whose destination can simply be changed. It returns 1 if the slot is
// being rebuilt and Fleet.Redirects allows the rebuild to continue on the given drive. In all other cases it
// returns 0.
func (p *Plan) saving(g *Group, slot uint8, to DriveID) uint64 {
	switch {
	case p.plannedStep(g.ID, slot) != nil:
		return 2
	case p.fleet.Redirects(*g, slot, to):
		return 1
	}
	return 0
}

// Redirects reports whether a slot that is still being rebuilt can be reassigned to the drive `to` immediately.
// That is the case if the slot's original drive (Group.Origin) is dead, and `to` is on the same node as the drive
// on which the slot is being rebuilt. The same node then continues the rebuild, so the reassignment does not delay
// it. Typically, `to` was installed to replace the dead drive.
func (f *Fleet) Redirects(g Group, slot uint8, to DriveID) bool {
	if !g.Unsettled(slot) {
		return false
	}
	origin := f.Departures[g.Origin(slot)]
	return origin.Lost && !origin.MayReturn && f.Places[g.Slots[slot]].Node == f.Places[to].Node
}

// Allows reports whether a step from an earlier plan is still possible: its group is still in use, the slot is
// still on s.From, and the receiving drive may be given the slot and has enough space. Allows does not check the
// fault tolerance; use Keeps for that.
func (p *Plan) Allows(s Step) bool {
	to, known := p.index[s.To]
	return known && !p.Groups[s.Group].Ended && int(to) < len(p.takers) && p.Groups[s.Group].Slots[s.Slot] == s.From && !slices.Contains(p.slots[s.Group], to) &&
		(p.fits(s.Group, s.Slot, to) || p.fitsReplacement(s.Group, s.Slot, to) || p.HandsOver(s))
}
