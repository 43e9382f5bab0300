package layout

import (
	"cmp"
	"slices"
)

// Cause is why a slot moves. The more urgent causes come first.
type Cause uint8

// The values of Cause.
const (
	CauseLost    Cause = iota // its store is out or dead
	CauseDrain                // its store is being drained
	CauseSpread               // its group is then spread wider
	CauseBalance              // the stores are then loaded more evenly
)

// Step is the move of one slot.
type Step struct {
	Group    GroupID
	Slot     uint8
	From, To StoreID
	Cause    Cause
}

// Schedule is the moves that a fleet needs, the most urgent first. The steps of a group must be made
// in their order. It does not count on the space that they free.
type Schedule struct {
	Steps []Step
	// Waiting are the slots of departing stores that no store can take. They have no To.
	Waiting []Step
}

// Schedule plans all moves as if the unsettled slots had arrived, and applies them. Without rebalance,
// slots leave a store that stays only to restore the fault tolerance that their group once had.
func (p *Plan) Schedule(rebalance bool) Schedule {
	s := p.ScheduleDepartures()
	p.schedule = &s
	defer func() { p.schedule = nil }()
	for _, g := range p.before {
		if !g.Ended && (rebalance || p.level(g.ID) < g.Survives) {
			p.spread(g.ID, rebalance)
		}
	}
	for rebalance {
		c, ok := p.Balance()
		if !ok {
			break
		}
		p.addStep(c, CauseBalance)
	}
	s.Steps = slices.DeleteFunc(s.Steps, func(step Step) bool { return step.From == step.To })
	return s
}

// spread adds the changes that raise a group's fault tolerance. Others that spread it wider are worth
// their cost only if they also even out the load.
func (p *Plan) spread(id GroupID, rebalance bool) {
	holders := p.slots[id]
	p.slots[id] = slices.Clone(holders)
	var changes []Change
	needed, best := 0, p.tolerance(id, 0, holders[0])
	for c, ok := p.widen(id); ok; c, ok = p.widen(id) {
		to := p.index[c.To]
		changes, p.slots[id][c.Slot] = append(changes, c), to
		if now := p.tolerance(id, c.Slot, to); !best.covers(now) {
			needed, best = len(changes), now
		}
	}
	p.slots[id] = holders
	for i, c := range changes {
		from, to := holders[c.Slot], p.index[c.To]
		if i >= needed && (!rebalance || int(from) >= len(p.takers) || p.gives(from) <= p.takes(to)) {
			return
		}
		c.Group = p.Groups[id]
		p.addStep(c, CauseSpread)
	}
}

// ScheduleDepartures is Schedule for only the slots of departing stores.
func (p *Plan) ScheduleDepartures() (s Schedule) {
	p.schedule, p.lastStep = &s, map[GroupID]int{}
	defer func() { p.schedule = nil }()
	for _, step := range p.departing() {
		if to, ok := p.Replacement(step.Group, step.Slot, step.Cause == CauseLost); ok {
			p.addStep(Change{Group: p.Groups[step.Group], Slot: step.Slot, To: to}, step.Cause)
		} else {
			s.Waiting = append(s.Waiting, step)
		}
	}
	return s
}

// departing lists the slots of departing stores: first the lost ones, and of those always one of a group
// that still lacks the most.
func (p *Plan) departing() (steps []Step) {
	lacks := map[Step]int{}
	stays := func(s StoreID) bool { _, departs := p.fleet.Departures[s]; return !departs }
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

// Replacement chooses a Successor that Keeps the group's fault tolerance. A lost slot goes to any other
// if there is none, because healing onto fewer machines is better than not healing.
func (p *Plan) Replacement(group GroupID, slot uint8, lost bool) (StoreID, bool) {
	fits := func(to int32) bool { return p.fits(group, slot, to) }
	fitsAtAll := func(to int32) bool { return fits(to) || p.fitsReplacement(group, slot, to) }
	to, ok := p.bestTaker(group, slot, func(to int32) bool { return fits(to) && p.keeps(group, slot, to) })
	if !ok && lost {
		to, ok = p.bestTaker(group, slot, fitsAtAll)
	}
	if !ok {
		return StoreID{}, false
	}
	return p.takers[to].Store, true
}

// addStep applies a change. If the last step of its group moves the same slot, that step is redirected,
// so that the data moves only once.
func (p *Plan) addStep(c Change, cause Cause) {
	from := c.Group.Slots[c.Slot]
	p.Apply(c)
	if step := p.plannedStep(c.Group.ID, c.Slot); step != nil {
		if step.To = c.To; p.room != nil {
			p.room[p.spaceAt[p.index[from]]] += p.bytes[c.Group.ID][c.Slot]
		}
		if step.To == step.From {
			delete(p.lastStep, step.Group)
		}
		return
	}
	p.lastStep[c.Group.ID] = len(p.schedule.Steps)
	p.schedule.Steps = append(p.schedule.Steps, Step{Group: c.Group.ID, Slot: c.Slot, From: from, To: c.To, Cause: cause})
}

// plannedStep returns the last step of a group if it moves that slot, or nil.
func (p *Plan) plannedStep(group GroupID, slot uint8) *Step {
	if i, ok := p.lastStep[group]; ok && p.schedule.Steps[i].Slot == slot {
		return &p.schedule.Steps[i]
	}
	return nil
}

// mustMove reports whether the last step of a group takes a slot off a departing store. Such a move may
// as well end in a place that is more crowded, but as safe.
func (p *Plan) mustMove(group GroupID, slot uint8) bool {
	if p.schedule == nil {
		return false
	}
	step := p.plannedStep(group, slot)
	return step != nil && step.Cause <= CauseDrain
}

// saving ranks how much work it saves to move this slot instead of one that has arrived: 2 if its move
// has not begun, 1 if it is being rebuilt, and otherwise 0.
func (p *Plan) saving(g *Group, slot uint8, to StoreID) uint64 {
	switch {
	case p.plannedStep(g.ID, slot) != nil:
		return 2
	case p.fleet.Redirects(*g, slot, to):
		return 1
	}
	return 0
}

// Redirects reports whether a slot of a dead drive is being rebuilt on the node of another store. It can
// then move there at once without delaying the rebuild. That is the case for a replacement drive.
func (f *Fleet) Redirects(g Group, slot uint8, to StoreID) bool {
	if !g.Unsettled(slot) {
		return false
	}
	origin := f.Departures[g.Origin(slot)]
	return origin.Lost && !origin.MayReturn && f.Places[g.Slots[slot]].Node == f.Places[to].Node
}

// Allows reports whether a step of an earlier plan is still possible: its group has not ended, the slot has not
// moved, and its receiver has the space. Use Keeps to check the fault tolerance.
func (p *Plan) Allows(s Step) bool {
	to, known := p.index[s.To]
	return known && !p.Groups[s.Group].Ended && int(to) < len(p.takers) && p.Groups[s.Group].Slots[s.Slot] == s.From && !slices.Contains(p.slots[s.Group], to) &&
		(p.fits(s.Group, s.Slot, to) || p.fitsReplacement(s.Group, s.Slot, to))
}
