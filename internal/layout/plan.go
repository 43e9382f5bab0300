package layout

import (
	"math"
	"slices"
)

// Plan chooses drives for the slots of placement groups. It starts from a Fleet, which describes the cluster's
// drives, and from the current groups. It proposes changes one at a time, and tracks the result of each change
// that is passed to Apply. It updates its counters and rankings incrementally, so choosing the next change is
// cheap. A Plan never modifies the cluster.
//
// A slot is one position in a group, and the drive that it is assigned to is its "holder". A "taker" is a drive in
// Fleet.Takers, which may be given slots. A slot is "unsettled" until its holder has received all its chunks. A
// group "can lose" as many slots as its scheme has parity shards. An "old" group (Group.Old) gets no new parts,
// and its existing parts are being re-encoded into other groups. A "schedule" is a list of all the moves that a
// cluster needs, which Plan.Schedule builds by applying one change after another.
//
// Internally, an int32 identifies a drive by its index in the field `places`. The takers come first in `places`,
// so a taker has the same index there as in the slices that have one element per taker.
type Plan struct {
	Groups []Group // the groups with all changes applied, indexed by ID

	fleet       *Fleet
	before      []Group // the groups before any change
	takers      []Candidate
	nonTakers   []DriveID // the other drives that the groups refer to
	places      []place   // location of each drive; the takers come first
	index       map[DriveID]int32
	where       places
	disks       disks
	slots       [][]int32      // the holder of each slot, by group and slot
	held        []int          // by taker: its number of slots, not counting old groups
	bytes       SlotBytes      // size of each slot; nil if free space is ignored
	available   []int64        // bytes available for further slots, indexed by spaceAt[taker]; nil if free space is ignored
	spaceAt     []int32        // by taker: the lowest-numbered taker on the same file system, which may be the taker itself
	stored      []int64        // total size of the slots, indexed like available; see evenfill.go
	fillLimit   float64        // the fill above which slots move off a taker
	firstSlot   []RegistryTime // by taker: the earliest time at which one of its slots was assigned to it; nil until needed
	groups      [][]int32      // by taker: the IDs of the groups in which it holds a slot, unordered; nil until initBalance
	byLoad      ranking        // takers by ascending load; built by bestTaker
	mostLoaded  ranking        // takers by descending removalGain; initBalance builds this ranking and leastLoaded
	leastLoaded ranking

	closedZones map[int32][]int32 // by taker; see firstChange

	schedule *Schedule       // the schedule being built, or nil; while it is set, unsettled slots count as settled
	lastStep map[GroupID]int // by group: the index in schedule.Steps of the group's last step

	successorFits map[DriveID]bool // by replaced drive: the result of holdsAllOf before any of its slots moved
}

// Plan returns a new Plan that starts from the given groups.
func (f *Fleet) Plan(groups []Group) *Plan {
	p := &Plan{
		Groups: slices.Clone(groups), fleet: f, before: groups, takers: f.Takers,
		held: make([]int, len(f.Takers)), bytes: f.Bytes,
		where: newPlaces(), index: map[DriveID]int32{{}: emptySlot},
		disks:         disks{numbers: map[diskKey]int32{}},
		successorFits: map[DriveID]bool{},
	}
	add := func(s DriveID, c Candidate) int32 {
		i := int32(len(p.places))
		p.index[s] = i
		p.places = append(p.places, p.where.of(c))
		p.disks.add(s, c.Disk)
		return i
	}
	for _, c := range f.Takers {
		add(c.Drive, c)
	}
	place := func(s DriveID) int32 {
		if i, ok := p.index[s]; ok {
			return i
		}
		p.nonTakers = append(p.nonTakers, s)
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
		p.countAvailable()
		p.countStored()
	}
	return p
}

// number returns the number of key k in numbers. A new key gets the next free number.
func number[K comparable](numbers map[K]int32, k K) int32 {
	n, ok := numbers[k]
	if !ok {
		n = int32(len(numbers))
		numbers[k] = n
	}
	return n
}

// Held returns how many slots a taker holds, not counting old groups.
func (p *Plan) Held(s DriveID) int {
	if i, ok := p.index[s]; ok && int(i) < len(p.held) {
		return p.held[i]
	}
	return 0
}

// load returns the number of slots per unit of capacity that a taker would have with one more slot. It is infinite
// if the taker accepts no chunks now (Candidate.Refuses).
func (p *Plan) load(i int32) float64 {
	if p.takers[i].Refuses {
		return math.Inf(1)
	}
	return float64(p.held[i]+1) / weight(p.takers[i])
}

// removalGain and additionCost tell Plan.Balance whether a move improves the balance. Balance minimizes the sum of
// slots²/capacity over all takers, which is lowest when each taker's number of slots is proportional to its
// capacity. removalGain returns half the amount by which the sum falls if a taker loses a slot. additionCost
// returns half the amount by which the sum rises if a taker gains a slot.
func (p *Plan) removalGain(i int32) float64  { return (float64(p.held[i]) - 0.5) / weight(p.takers[i]) }
func (p *Plan) additionCost(i int32) float64 { return (float64(p.held[i]) + 0.5) / weight(p.takers[i]) }

// Apply applies a change to the plan. It ignores all fields of c.Group except ID.
func (p *Plan) Apply(c Change) {
	g := &p.Groups[c.Group.ID]
	from, to := p.slots[g.ID][c.Slot], p.index[c.To]
	g.Slots = slices.Clone(g.Slots)
	g.Slots[c.Slot] = c.To
	p.slots[g.ID][c.Slot] = to
	if p.available != nil {
		p.available[p.spaceAt[to]] -= p.bytes[g.ID][c.Slot]
	}
	if g.Old {
		return
	}
	p.hold(from, -1)
	p.hold(to, 1)
	if p.bytes != nil {
		p.addStored(from, -p.bytes[g.ID][c.Slot])
		p.addStored(to, p.bytes[g.ID][c.Slot])
	}
	if p.groups == nil {
		return
	}
	delete(p.closedZones, from)
	for _, holder := range p.slots[g.ID] {
		delete(p.closedZones, holder)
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
	if p.byLoad.order != nil {
		p.byLoad.set(i, p.load(i))
	}
	if p.groups != nil {
		p.mostLoaded.set(i, -p.removalGain(i))
		p.leastLoaded.set(i, p.additionCost(i))
	}
}

// NextHolder chooses the drive that should take over a slot. It considers the takers that hold no slot of the
// group and have enough free space, and prefers, in this order:
//
//   - a node with the fewest other slots of the group;
//   - a node with the fewest former holders of the group's other unsettled slots, because those drives may still
//     have the only copy of some chunks;
//   - the zone, and then the rack, with the fewest other slots of the group;
//   - the disk with the fewest other slots of the group;
//   - the drive with the fewest slots for its capacity.
//
// ok is false if no drive qualifies.
func (p *Plan) NextHolder(group GroupID, slot uint8) (to DriveID, ok bool) {
	i, ok := p.nextHolderOf(group, slot)
	if !ok {
		return DriveID{}, false
	}
	return p.takers[i].Drive, true
}

func (p *Plan) nextHolderOf(group GroupID, slot uint8) (to int32, ok bool) {
	return p.bestTaker(group, slot, func(i int32) bool { return p.fits(group, slot, i) })
}

// bestTaker is like NextHolder, but does not check free space. Instead, the callback decides whether a taker
// qualifies.
func (p *Plan) bestTaker(group GroupID, slot uint8, accept func(int32) bool) (to int32, ok bool) {
	if p.byLoad.order == nil {
		p.byLoad = newRanking(len(p.takers), p.load)
	}
	if p.Groups[group].Scheme == SingleCopy {
		if to, ok := p.singleCopyTaker(group, accept); ok {
			return to, true
		}
	}
	g, u := p.Groups[group], p.usage(group, slot)
	formers, most := map[int32]int{}, 0 // by node: the number of former holders of the group's other unsettled slots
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
					to, ok = p.firstTaker(group, slot, func(i int32) bool {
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

// firstTaker returns the least loaded of the accepted takers whose disks have the fewest other slots of the group.
func (p *Plan) firstTaker(group GroupID, slot uint8, accept func(int32) bool) (to int32, ok bool) {
	for fewest := math.MaxInt; fewest > 0; fewest = p.othersOnDisk(group, int(slot), to) {
		better, found := p.byLoad.first(mix(uint64(group), uint64(slot)), func(i int32) bool {
			return p.othersOnDisk(group, int(slot), i) < fewest && accept(i)
		})
		if !found {
			break
		}
		to, ok = better, true
	}
	return to, ok
}

// usage counts the slots of a group in each node, rack and zone, leaving out the slot that is to move.
type usage struct{ nodes, racks, zones map[int32]int }

func (p *Plan) usage(group GroupID, slot uint8) usage {
	u := usage{map[int32]int{}, map[int32]int{}, map[int32]int{}}
	for i, s := range p.slots[group] {
		if i != int(slot) && s != emptySlot {
			at := p.places[s]
			u.nodes[at.node]++
			u.racks[at.rack]++
			u.zones[at.zone]++
		}
	}
	return u
}

// counts returns the distinct numbers of slots that a group has in the domains of one kind (nodes, racks or
// zones), in ascending order. The map `of` holds the number of slots in each domain, and omits domains without
// slots. `places` is the total number of domains of that kind. If the map omits any, the result includes 0.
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

// others counts how many of a group's slots are in the same node, rack and zone as the given drive. It leaves out
// the given slot.
func (p *Plan) others(group GroupID, slot int, store int32) (c domainCounts) {
	for i, s := range p.slots[group] {
		if i != slot && s != emptySlot {
			c.add(p.places[store], p.places[s])
		}
	}
	return c
}

// Fill returns a change that assigns an empty slot to a drive. Empty slots exist in a cluster that started with
// one drive. ok is false if there is no such change.
//
// Fill skips a group whose existing drive is offline, because no data could be copied to the new slot. Also, a
// newly added drive may be needed to take over the offline drive's slot. A drive holds at most one slot of a
// group, so giving it the empty slot would prevent that. For the same reason, Fill skips a group whose drive is
// draining, out or dead.
func (p *Plan) Fill() (c Change, ok bool) {
	mayLeave := func(s DriveID) bool {
		_, departs := p.fleet.Departures[s]
		return departs || p.fleet.Offline[s]
	}
	for _, g := range p.Groups {
		if slices.ContainsFunc(g.Slots, mayLeave) {
			continue
		}
		for slot, s := range p.slots[g.ID] {
			if s != emptySlot {
				continue
			}
			if to, ok := p.nextHolderOf(g.ID, uint8(slot)); ok {
				return Change{Group: g, Slot: uint8(slot), To: p.takers[to].Drive}, true
			}
		}
	}
	return Change{}, false
}

// Spread returns a change that spreads a group over more failure domains. There are three kinds of such changes:
//
//   - A slot moves to a node that has fewer slots of the group.
//   - A slot leaves a rack or zone that has more slots than the group can lose, and enters a rack or zone that is
//     within that limit even with the additional slot.
//   - A slot moves to a disk that has fewer slots of the group, and to no node, rack or zone that has more.
//
// ok is false if there is no such change. Spread skips groups that must wait, for example for an unsettled slot
// (see mayImprove).
func (p *Plan) Spread() (c Change, ok bool) {
	for id := range p.Groups {
		if c, ok := p.spreadGroup(GroupID(id)); ok {
			return c, true
		}
	}
	return Change{}, false
}

// spreadGroup is Spread for one group. If several slots qualify, it moves the slot on the most loaded drive, so
// that Balance has fewer slots to move afterwards.
func (p *Plan) spreadGroup(id GroupID) (c Change, ok bool) {
	g, most := p.Groups[id], 0.0
	if !p.mayImprove(g) {
		return c, false
	}
	for i, s := range p.slots[id] {
		slot, load := uint8(i), 0.0
		if int(s) < len(p.takers) {
			load = p.removalGain(s)
		}
		if s == emptySlot || ok && load <= most || !p.isCrowded(g, i, s) {
			continue
		}
		to, found := p.bestTaker(id, slot, func(to int32) bool {
			return p.fits(id, slot, to) && p.levelWith(id, slot, to) >= p.level(id) && p.keepsDisks(id, slot, to)
		})
		if found && p.isWider(g, i, s, to) {
			c, ok, most = Change{Group: g, Slot: slot, To: p.takers[to].Drive}, true, load
		}
	}
	return c, ok
}

// mayImprove reports whether a group may be spread or balanced now. A group must wait while one of its drives is
// offline but not marked out or dead, because moves that are planned without that drive might have to be undone
// when it returns. A group must also wait while it has an unsettled slot. Unsettled slots are ignored while a
// schedule is being built, because a schedule assumes that all moves in progress have finished.
func (p *Plan) mayImprove(g Group) bool {
	for slot, at := range p.slots[g.ID] {
		if s := g.Slots[slot]; int(at) >= len(p.takers) && p.fleet.Offline[s] && !p.fleet.Departures[s].Lost {
			return false
		}
	}
	return p.schedule != nil || !g.AnyUnsettled()
}

// isCrowded reports whether moving a slot off the given drive might spread the group more widely. That is the case
// if the slot shares its disk or node with another slot of the group. It is also the case if its rack or zone has
// more slots than the group can lose, and another rack or zone has fewer than the group can lose.
func (p *Plan) isCrowded(g Group, slot int, store int32) bool {
	if p.othersOnDisk(g.ID, slot, store) > 0 {
		return true
	}
	c, mayLose := p.others(g.ID, slot, store), int(g.Scheme.Parity)
	if c.node > 0 || c.zone < mayLose {
		return c.node > 0
	}
	fullRacks, fullZones := p.fullDomains(g, slot)
	return fullZones < len(p.where.zones) || c.rack >= mayLose && fullRacks < len(p.where.racks)
}

// fullDomains counts the racks and zones that should get no further slot of the group, because they already have
// at least as many slots as the group can lose. The given slot is not counted. If this is true of all racks and
// zones, isCrowded knows that no other rack or zone is better for the slot.
func (p *Plan) fullDomains(g Group, slot int) (racks, zones int) {
	slots, mayLose := p.slots[g.ID], int(g.Scheme.Parity)
	for i, s := range slots {
		if i == slot || s == emptySlot {
			continue
		}
		var upToHere domainCounts
		for j, other := range slots[:i+1] {
			if j != slot && other != emptySlot {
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
	if p.othersOnDisk(g.ID, slot, to) < p.othersOnDisk(g.ID, slot, from) && !p.crowds(g.ID, slot, from, to) {
		return true
	}
	is, would, mayLose := p.others(g.ID, slot, from), p.others(g.ID, slot, to), int(g.Scheme.Parity)
	if is.node != would.node {
		return is.node > would.node
	}
	if leaves, enters := is.zone >= mayLose, would.zone >= mayLose; leaves != enters {
		return leaves
	}
	return is.rack >= mayLose && would.rack < mayLose
}

// Balance returns a change that moves a slot from a taker with too many slots for its capacity to a taker with too
// few. ok is false if there is no such change. Each change lowers the sum of slots²/capacity, so a loop that
// applies each change and calls Balance again terminates.
//
// Balance never lowers a group's fault tolerance. To keep the groups spread over all nodes, it may therefore leave
// a small node with more slots than its capacity warrants. Within that node, it still divides the slots among the
// drives in proportion to their capacities.
//
// Balance skips old groups, and groups that must wait, for example for an unsettled slot (see mayImprove).
func (p *Plan) Balance() (c Change, ok bool) {
	if p.groups == nil {
		p.initBalance()
	}
	for _, from := range p.mostLoaded.order {
		improves := func(to int32) bool { return p.removalGain(from) > p.additionCost(to)*(1+1e-9) }
		if c, ok := p.firstChange(from, p.leastLoaded.order, improves, p.change); ok {
			return c, true
		}
	}
	return Change{}, false
}

// changeFinder looks for a slot that can move between two takers.
type changeFinder func(from, to int32) (Change, bool)

// firstChange calls find for the receivers in order, while they improve the balance, and returns the first change
// that it finds. It skips the zones that no slot of the sender may enter. The same senders are stuck at every step
// of a schedule, so it remembers those zones until one of the sender's groups changes.
func (p *Plan) firstChange(from int32, receivers []int32, improves func(int32) bool, find changeFinder) (Change, bool) {
	mustMove := func(id int32) bool { return p.mustMove(GroupID(id), uint8(slices.Index(p.slots[id], from))) }
	closed := p.closedZones[from]
	for _, to := range receivers {
		zone := p.places[to].zone
		if slices.Contains(closed, zone) {
			continue
		}
		if !improves(to) {
			break
		}
		if c, ok := find(from, to); ok {
			return c, true
		}
		if p.mayEnterZone(from, to) {
			continue
		}
		closed = append(closed, zone)
		if !slices.ContainsFunc(p.groups[from], mustMove) { // such a slot may crowd a zone
			p.closedZones[from] = closed
		}
	}
	return Change{}, false
}

// mayEnterZone reports whether any slot of the drive `from` could move into the zone of the drive `to`. A slot can
// move there unless that zone has more of the group's other slots than the slot's present zone has.
//
// Balance uses the result to skip whole zones. Groups are spread evenly over zones, so the drives of a small zone
// permanently have a higher load than those of a large zone. Without this check, every call of Balance would try
// all pairs of drives from two such zones in vain.
func (p *Plan) mayEnterZone(from, to int32) bool {
	return slices.ContainsFunc(p.groups[from], func(id int32) bool {
		slot := slices.Index(p.slots[id], from)
		return p.others(GroupID(id), slot, to).zone <= p.others(GroupID(id), slot, from).zone
	})
}

// initBalance builds the indexes that only Balance needs.
func (p *Plan) initBalance() {
	p.closedZones = map[int32][]int32{}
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
	p.mostLoaded = newRanking(len(p.takers), func(i int32) float64 { return -p.removalGain(i) })
	p.leastLoaded = newRanking(len(p.takers), p.additionCost)
}

// change finds a slot that can move from the drive `from` to the drive `to`. While a schedule is being built, it
// prefers a slot whose data is not on `from` yet, because the move there is only planned or the slot is still
// being rebuilt. Sending such a slot to `to` instead saves a transfer (see Plan.saving). Ties are broken by
// rendezvous hashing: the slot with the highest hash of its group ID and the ID of `to` wins.
func (p *Plan) change(from, to int32) (best Change, ok bool) {
	receiver, most := p.takers[to].Drive, uint64(0)
	for _, id := range p.groups[from] {
		g, slot := &p.Groups[id], slices.Index(p.slots[id], from)
		score := draw(g.ID, receiver)
		if p.schedule != nil {
			score = score>>2 | p.saving(g, uint8(slot), receiver)<<62
		}
		if ok && score <= most {
			continue
		}
		if p.mayBalance(g, uint8(slot), to) {
			best, most, ok = Change{Group: *g, Slot: uint8(slot), To: receiver}, score, true
		}
	}
	return best, ok
}

// mayBalance reports whether a slot may move to a taker only to even out the load.
func (p *Plan) mayBalance(g *Group, slot uint8, to int32) bool {
	from := p.slots[g.ID][slot]
	if g.Scheme == SingleCopy && p.places[from].node != p.places[to].node {
		// A 1+0 group has no redundancy, so the failure of any node that holds such a group loses data. Keep
		// the group on its node, so that the number of those nodes does not grow.
		return false
	}
	if slices.Contains(p.slots[g.ID], to) || !p.fits(g.ID, slot, to) || p.overfills(g.ID, slot, to) || !p.mayImprove(*g) {
		return false
	}
	if p.crowds(g.ID, int(slot), from, to) {
		return p.mustMove(g.ID, slot) && p.keepsTolerance(g.ID, slot, to)
	}
	return p.keepsDisks(g.ID, slot, to)
}

// crowds reports whether moving a slot between the two drives would put more of its group's slots into one failure
// domain. That is the case if the receiving drive's node, rack or zone has more of the group's other slots than
// the node, rack or zone that the slot leaves.
func (p *Plan) crowds(group GroupID, slot int, from, to int32) bool {
	is, would := p.others(group, slot, from), p.others(group, slot, to)
	return would.node > is.node || would.rack > is.rack || would.zone > is.zone
}
