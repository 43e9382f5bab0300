package layout

import (
	"math"
	"slices"
)

// Plan is what a fleet and its groups come to when changes are applied one after
// the other. What it takes to choose the next is brought up to date by each, not
// counted anew.
type Plan struct {
	Groups []Group // as changed so far; ascending ID, dense from 0

	fleet     *Fleet
	before    []Group // without the changes
	takers    []Candidate
	places    []place // takers first, in their order, then the other stores
	index     map[StoreID]int32
	where     places
	slots     [][]int32      // of each group, the places of its holders
	held      []int          // slots of groups that are not old, by taker
	bytes     SlotBytes      // nil: room does not matter
	room      []int64        // by taker, at its spaceAt; nil without bytes
	spaceAt   []int32        // by taker, the first one that shares its space
	firstSlot []RegistryTime // by taker; nil until it is needed
	groups    [][]int32      // by taker, in no order; nil until Balance needs them
	successor ranking        // made when Successor needs it
	richest   ranking        // these two with groups
	poorest   ranking

	schedule *Schedule       // nil unless one is being made; unsettled slots then count as settled
	lastStep map[GroupID]int // of each group in the schedule
}

// Plan begins a plan.
func (f *Fleet) Plan(groups []Group) *Plan {
	p := &Plan{
		Groups: slices.Clone(groups), fleet: f, before: groups, takers: f.Takers,
		held: make([]int, len(f.Takers)), bytes: f.Bytes,
		where: newPlaces(), index: map[StoreID]int32{{}: nobody},
	}
	add := func(s StoreID, c Candidate) int32 {
		i := int32(len(p.places))
		p.index[s] = i
		p.places = append(p.places, p.where.of(c))
		return i
	}
	for _, c := range f.Takers {
		add(c.Store, c)
	}
	place := func(s StoreID) int32 {
		if i, ok := p.index[s]; ok {
			return i
		}
		return add(s, f.Places[s])
	}
	p.slots = make([][]int32, len(groups))
	for i, g := range groups {
		p.slots[i] = make([]int32, len(g.Slots))
		for slot, s := range g.Slots {
			at := place(s)
			if p.slots[i][slot] = at; int(at) < len(p.held) && !g.Old {
				p.held[at]++
			}
		}
		for slot := range g.Moves {
			for _, s := range g.Formers(uint8(slot)) {
				place(s)
			}
		}
	}
	if p.bytes != nil {
		p.countRoom()
	}
	return p
}

// number numbers keys in the order in which they come.
func number[K comparable](numbers map[K]int32, k K) int32 {
	n, ok := numbers[k]
	if !ok {
		n = int32(len(numbers))
		numbers[k] = n
	}
	return n
}

// Held is how many slots a taker has.
func (p *Plan) Held(s StoreID) int {
	if i, ok := p.index[s]; ok && int(i) < len(p.held) {
		return p.held[i]
	}
	return 0
}

// load is what a taker would have for its capacity with one slot more. It is infinite for one that
// refuses chunks.
func (p *Plan) load(i int32) float64 {
	if p.takers[i].Refuses {
		return math.Inf(1)
	}
	return float64(p.held[i]+1) / weight(p.takers[i])
}

// gives and takes are how much the sum of slots² / capacity falls by one slot
// less, and rises by one more, halved.
func (p *Plan) gives(i int32) float64 { return (float64(p.held[i]) - 0.5) / weight(p.takers[i]) }
func (p *Plan) takes(i int32) float64 { return (float64(p.held[i]) + 0.5) / weight(p.takers[i]) }

// Apply makes a change, of which only group, slot and receiver count.
func (p *Plan) Apply(c Change) {
	g := &p.Groups[c.Group.ID]
	from, to := p.slots[g.ID][c.Slot], p.index[c.To]
	g.Slots = slices.Clone(g.Slots)
	g.Slots[c.Slot] = c.To
	p.slots[g.ID][c.Slot] = to
	if p.room != nil {
		p.room[p.spaceAt[to]] -= p.bytes[g.ID][c.Slot]
	}
	if g.Old {
		return
	}
	p.hold(from, -1)
	p.hold(to, 1)
	if p.groups == nil {
		return
	}
	p.groups[to] = append(p.groups[to], int32(g.ID))
	if int(from) < len(p.groups) {
		at := slices.Index(p.groups[from], int32(g.ID))
		p.groups[from] = slices.Delete(p.groups[from], at, at+1)
	}
}

func (p *Plan) hold(i int32, more int) {
	if int(i) >= len(p.held) {
		return
	}
	p.held[i] += more
	if p.successor.order != nil {
		p.successor.set(i, p.load(i))
	}
	if p.groups != nil {
		p.richest.set(i, -p.gives(i))
		p.poorest.set(i, p.takes(i))
	}
}

// Successor chooses the store that takes over a slot: none of the group's, with as few
// other slots of the group on its node as can be, if possible on none that still has the
// chunks of another slot, in the zone and the rack the group uses least, and of those one
// with the fewest slots for its capacity; none without room for it. ok is false if there is
// none.
func (p *Plan) Successor(group GroupID, slot uint8) (to StoreID, ok bool) {
	i, ok := p.successorOf(group, slot)
	if !ok {
		return StoreID{}, false
	}
	return p.takers[i].Store, true
}

func (p *Plan) successorOf(group GroupID, slot uint8) (to int32, ok bool) {
	return p.bestTaker(group, slot, func(i int32) bool { return p.fits(group, slot, i) })
}

// bestTaker is Successor among the takers that accept approves, whatever their free space.
func (p *Plan) bestTaker(group GroupID, slot uint8, accept func(int32) bool) (to int32, ok bool) {
	if p.successor.order == nil {
		p.successor = newRanking(len(p.takers), p.load)
	}
	if p.Groups[group].Scheme == SingleCopy {
		if to, ok := p.homeSuccessor(group, accept); ok {
			return to, true
		}
	}
	g, u := p.Groups[group], p.usage(group, slot)
	formers, most := map[int32]int{}, 0 // by node, stores that may be the only ones with chunks of another slot
	for i := range g.Moves {
		if i == int(slot) {
			continue
		}
		for _, s := range g.Formers(uint8(i)) {
			node := p.places[p.index[s]].node
			formers[node]++
			most = max(most, formers[node])
		}
	}
	for _, n := range counts(u.nodes, len(p.where.nodes)) {
		for f := range most + 1 {
			for _, z := range counts(u.zones, len(p.where.zones)) {
				for _, r := range counts(u.racks, len(p.where.racks)) {
					if r > z || r < z && len(p.where.racks) == len(p.where.zones) {
						continue
					}
					to, ok = p.successor.first(mix(uint64(group), uint64(slot)), func(i int32) bool {
						at := p.places[i]
						return u.zones[at.zone] == z && u.racks[at.rack] == r && u.nodes[at.node] == n && formers[at.node] == f &&
							!slices.Contains(p.slots[group], i) && accept(i)
					})
					if ok {
						return to, true
					}
				}
			}
		}
	}
	return 0, false
}

// usage is how many slots of a group, but for one, are where.
type usage struct{ nodes, racks, zones map[int32]int }

func (p *Plan) usage(group GroupID, slot uint8) usage {
	u := usage{map[int32]int{}, map[int32]int{}, map[int32]int{}}
	for i, s := range p.slots[group] {
		if i != int(slot) && s != nobody {
			at := p.places[s]
			u.nodes[at.node]++
			u.racks[at.rack]++
			u.zones[at.zone]++
		}
	}
	return u
}

// counts are the different numbers of slots that so many places have, the fewest first.
func counts(of map[int32]int, places int) (all []int) {
	if len(of) < places {
		all = append(all, 0)
	}
	for _, n := range of {
		all = append(all, n)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// others is how many slots of a group, but for one, are where a store is.
func (p *Plan) others(group GroupID, slot int, store int32) (c crowd) {
	for i, s := range p.slots[group] {
		if i != slot && s != nobody {
			c.add(p.places[store], p.places[s])
		}
	}
	return c
}

// Fill returns one change that gives a store a slot that nobody has; ok is false if there is
// none. It skips groups whose only copy is offline: there is nothing to copy, and the store may
// be needed to replace that holder.
func (p *Plan) Fill() (c Change, ok bool) {
	for _, g := range p.Groups {
		if slices.ContainsFunc(g.Slots, func(s StoreID) bool { return p.fleet.Offline[s] }) {
			continue
		}
		for slot, s := range p.slots[g.ID] {
			if s != nobody {
				continue
			}
			if to, ok := p.successorOf(g.ID, uint8(slot)); ok {
				return Change{Group: g, Slot: uint8(slot), To: p.takers[to].Store}, true
			}
		}
	}
	return Change{}, false
}

// Widen returns one change that spreads a group wider: a slot leaves a node for one with
// fewer of the group, or a rack or a zone that has more than may be lost for one that then
// has no more; ok is false if there is none. It leaves groups alone that have an unsettled
// slot.
func (p *Plan) Widen() (c Change, ok bool) {
	for id := range p.Groups {
		if c, ok := p.widen(GroupID(id)); ok {
			return c, true
		}
	}
	return Change{}, false
}

// widen takes the slot from the fullest of the stores that qualify, or Balance would have to
// move more slots afterwards.
func (p *Plan) widen(id GroupID) (c Change, ok bool) {
	g, most := p.Groups[id], 0.0
	if !p.mayImprove(g) {
		return c, false
	}
	for i, s := range p.slots[id] {
		slot, load := uint8(i), 0.0
		if int(s) < len(p.takers) {
			load = p.gives(s)
		}
		if s == nobody || ok && load <= most || !p.isCrowded(g, i, s) {
			continue
		}
		to, found := p.bestTaker(id, slot, func(to int32) bool { return p.fits(id, slot, to) && p.levelWith(id, slot, to) >= p.level(id) })
		if found && p.isWider(g, i, s, to) {
			c, ok, most = Change{Group: g, Slot: slot, To: p.takers[to].Store}, true, load
		}
	}
	return c, ok
}

// mayImprove reports whether a group may be spread wider or balanced now. A plan made without a store
// that is only offline would have to be corrected when it returns.
func (p *Plan) mayImprove(g Group) bool {
	for slot, at := range p.slots[g.ID] {
		if s := g.Slots[slot]; int(at) >= len(p.takers) && p.fleet.Offline[s] && !p.fleet.Departures[s].Lost {
			return false
		}
	}
	return p.schedule != nil || !g.AnyUnsettled()
}

// isCrowded reports whether a slot may be better off elsewhere.
func (p *Plan) isCrowded(g Group, slot int, store int32) bool {
	c, mayLose := p.others(g.ID, slot, store), int(g.Scheme.Parity)
	if c.node > 0 || c.zone < mayLose {
		return c.node > 0
	}
	fullRacks, fullZones := p.fullDomains(g, slot)
	return fullZones < len(p.where.zones) || c.rack >= mayLose && fullRacks < len(p.where.racks)
}

// fullDomains counts the racks and zones in which the other slots of a group are already as many as
// it may lose. If all are, searching for a better store is futile.
func (p *Plan) fullDomains(g Group, slot int) (racks, zones int) {
	slots, mayLose := p.slots[g.ID], int(g.Scheme.Parity)
	for i, s := range slots {
		if i == slot || s == nobody {
			continue
		}
		var upToHere crowd
		for j, other := range slots[:i+1] {
			if j != slot && other != nobody {
				upToHere.add(p.places[s], p.places[other])
			}
		}
		if upToHere.rack == mayLose {
			racks++
		}
		if upToHere.zone == mayLose {
			zones++
		}
	}
	return racks, zones
}

func (p *Plan) isWider(g Group, slot int, from, to int32) bool {
	is, would, mayLose := p.others(g.ID, slot, from), p.others(g.ID, slot, to), int(g.Scheme.Parity)
	if is.node != would.node {
		return is.node > would.node
	}
	if leaves, enters := is.zone >= mayLose, would.zone >= mayLose; leaves != enters {
		return leaves
	}
	return is.rack >= mayLose && would.rack < mayLose
}

// Balance returns one change that brings the takers nearer to holding slots in
// the proportion of their capacities, from one that has too many to one that has
// too few; ok is false if there is none. Each change lowers the sum of slots² /
// capacity, so changes come to an end, and what the spread over nodes and zones
// gives a node is shared by its stores in proportion. It leaves groups alone that
// have an unsettled slot, spreads none less wide, and counts no old ones: these empty
// themselves.
func (p *Plan) Balance() (c Change, ok bool) {
	if p.groups == nil {
		p.ready()
	}
	var closed []int32 // zones that no slot of the rich store may enter
	for _, rich := range p.richest.order {
		closed = closed[:0]
		for _, poor := range p.poorest.order {
			if p.gives(rich) <= p.takes(poor)*(1+1e-9) { // the change would not bring them nearer
				break
			}
			zone := p.places[poor].zone
			if slices.Contains(closed, zone) {
				continue
			}
			if c, ok := p.change(rich, poor); ok {
				return c, true
			}
			if !p.mayEnterZone(rich, poor) {
				closed = append(closed, zone)
			}
		}
	}
	return Change{}, false
}

// mayEnterZone reports whether any slot of one store could go to the zone of another. Zones of
// different sizes never even out, and Balance would otherwise try all pairs of their stores each time.
func (p *Plan) mayEnterZone(from, to int32) bool {
	return slices.ContainsFunc(p.groups[from], func(id int32) bool {
		slot := slices.Index(p.slots[id], from)
		return p.others(GroupID(id), slot, to).zone <= p.others(GroupID(id), slot, from).zone
	})
}

// ready makes what only Balance needs.
func (p *Plan) ready() {
	p.groups = make([][]int32, len(p.takers))
	for i := range p.groups {
		p.groups[i] = make([]int32, 0, p.held[i])
	}
	for g, slots := range p.slots {
		for _, s := range slots {
			if int(s) < len(p.groups) && !p.Groups[g].Old {
				p.groups[s] = append(p.groups[s], int32(g))
			}
		}
	}
	p.richest = newRanking(len(p.takers), func(i int32) float64 { return -p.gives(i) })
	p.poorest = newRanking(len(p.takers), p.takes)
}

// change finds a slot that one store can give to another: of the groups where that is possible, one
// whose slot has not arrived yet, and then the one whose draw favours the receiver most.
func (p *Plan) change(from, to int32) (best Change, ok bool) {
	receiver, most := p.takers[to].Store, uint64(0)
	for _, id := range p.groups[from] {
		g, slot := &p.Groups[id], slices.Index(p.slots[id], from)
		score := draw(g.ID, receiver)
		if p.schedule != nil {
			score = score>>2 | p.saving(g, uint8(slot), receiver)<<62
		}
		if ok && score <= most {
			continue
		}
		if g.Scheme == SingleCopy && p.places[from].node != p.places[to].node {
			continue // a node that joins never gets the only copy of anything
		}
		if slices.Contains(p.slots[id], to) || !p.fits(g.ID, uint8(slot), to) || !p.mayImprove(*g) {
			continue
		}
		if !p.crowds(g.ID, slot, from, to) || p.mustMove(g.ID, uint8(slot)) && p.keepsTolerance(g.ID, uint8(slot), to) {
			best, most, ok = Change{Group: *g, Slot: uint8(slot), To: receiver}, score, true
		}
	}
	return best, ok
}

// crowds reports whether the other slots use the receiver's node, rack or zone more than
// the giver's.
func (p *Plan) crowds(group GroupID, slot int, from, to int32) bool {
	is, would := p.others(group, slot, from), p.others(group, slot, to)
	return would.node > is.node || would.rack > is.rack || would.zone > is.zone
}
