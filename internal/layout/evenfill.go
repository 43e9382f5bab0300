package layout

import (
	"math"
	"slices"
)

// This file moves slots off drives that would fill up long before the others, although they have no more slots. A
// drive's "fill" is the size of its slots as a fraction of its space. Old groups do not count, because their data
// is being re-encoded. See "Even filling" in DESIGN.md.

// fillTolerance is the largest difference between two fills that counts as even.
const fillTolerance = 0.05

// steerableShare is by how much a drive's free space may be below the average before slots move off it. Steering
// is left to make up for less.
const steerableShare = 0.25

// chunkSpace returns the free bytes that a drive has when it is empty. It is never 0.
func chunkSpace(c Candidate) float64 {
	return float64(max(c.CapacityBytes-FixedReserve(c.CapacityBytes), 1))
}

func isEven(fills []float64) bool {
	return len(fills) == 0 || slices.Max(fills)-slices.Min(fills) <= fillTolerance
}

// Uneven reports whether the free space of the takers differs so much that slots may have to move. It does not need
// Fleet.Bytes.
func (f *Fleet) Uneven() bool {
	var fills []float64
	for _, c := range f.Takers {
		if c.CapacityBytes > 0 {
			fills = append(fills, 1-float64(c.FreeBytes)/chunkSpace(c))
		}
	}
	return !isEven(fills)
}

// countStored computes p.stored and p.fillLimit. The limit includes the slots of departing drives, so no move
// changes it.
func (p *Plan) countStored() {
	p.stored = make([]int64, len(p.takers))
	var stored float64
	for _, g := range p.Groups {
		for slot, s := range p.slots[g.ID] {
			if !g.Old && s != emptySlot {
				p.addStored(s, p.bytes[g.ID][slot])
				stored += float64(p.bytes[g.ID][slot])
			}
		}
	}
	average := stored / p.spaceInService()
	p.fillLimit = average + max(fillTolerance, steerableShare*(1-average))
}

// spaceInService returns the space of the takers and of the other drives that keep their slots, such as offline ones.
// Without those, a restart of a node would raise p.fillLimit, and start moves that its return has to undo.
func (p *Plan) spaceInService() (space float64) {
	drives := slices.Clone(p.takers)
	for _, s := range p.nonTakers {
		if _, departs := p.fleet.Departures[s]; !departs {
			drives = append(drives, p.fleet.Places[s])
		}
	}
	for i, first := range firstOfSpace(drives) {
		if int(first) == i {
			space += chunkSpace(drives[i])
		}
	}
	return space
}

func (p *Plan) addStored(drive int32, bytes int64) {
	if int(drive) < len(p.stored) {
		p.stored[p.spaceAt[drive]] += bytes
	}
}

// fillWith returns the fill that a taker would have with more bytes. Takers that share their space have one fill.
func (p *Plan) fillWith(taker int32, more int64) float64 {
	space := p.spaceAt[taker]
	return float64(p.stored[space]+more) / chunkSpace(p.takers[space])
}

// overfills reports whether moving a slot between two takers would leave the receiver above the limit, and fuller
// than the sender is now. Balancing by the number of slots makes no such move, so it never undoes Plan.relieve.
func (p *Plan) overfills(group GroupID, slot uint8, to int32) bool {
	from := p.slots[group][slot]
	if p.bytes == nil || p.bytes[group][slot] == 0 || p.spaceAt[from] == p.spaceAt[to] {
		return false
	}
	return p.fillWith(to, p.bytes[group][slot]) >= max(p.fillLimit, p.fillWith(from, 0))
}

// mayRelieve reports whether the fills of the takers are a reason to move slots now. They are not while a drive
// that may return is offline, because that drive is the best place for the slots.
func (p *Plan) mayRelieve() bool {
	for s, offline := range p.fleet.Offline {
		if offline && !p.fleet.Departures[s].Lost {
			return false
		}
	}
	return p.bytes != nil && p.fleet.Uneven()
}

// relieve returns a change that moves a slot from a taker above the limit to the emptiest taker that can have it.
func (p *Plan) relieve() (c Change, ok bool) {
	if p.groups == nil {
		p.initBalance()
	}
	byFill := newRanking(len(p.takers), func(i int32) float64 { return p.fillWith(i, 0) })
	for _, from := range slices.Backward(byFill.order) {
		if byFill.key[from] <= p.fillLimit {
			break
		}
		isEmptier := func(to int32) bool { return byFill.key[to] < byFill.key[from]-fillTolerance }
		if c, ok := p.firstChange(from, byFill.order, isEmptier, p.relieveTo); ok {
			return c, true
		}
	}
	return Change{}, false
}

// relieveTo finds the slot whose move brings the fills of two takers closest together. The receiver must stay
// clearly emptier than the sender is now. A slot far below the sender's average size is not worth a move.
func (p *Plan) relieveTo(from, to int32) (best Change, ok bool) {
	smallest := p.stored[p.spaceAt[from]] / int64(4*max(p.held[from], 1))
	closest := math.Inf(1)
	for _, id := range p.groups[from] {
		g, slot := &p.Groups[id], uint8(slices.Index(p.slots[id], from))
		bytes := p.bytes[id][slot]
		if bytes <= smallest || p.fillWith(to, bytes) > p.fillWith(from, 0)-fillTolerance {
			continue
		}
		if gap := math.Abs(p.fillWith(from, -bytes) - p.fillWith(to, bytes)); gap < closest && p.mayBalance(g, slot, to) {
			best, ok = Change{Group: *g, Slot: slot, To: p.takers[to].Drive}, true
			closest = gap
		}
	}
	return best, ok
}
