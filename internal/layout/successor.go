package layout

import "slices"

// This file hands the slots of a working drive to its successor: the drive that an operator has added to replace
// it. See "Replacing a working drive" in DESIGN.md.

// HandsOver reports whether a step moves a slot from a working drive to its successor, and the successor has space
// for all slots of that drive.
func (p *Plan) HandsOver(s Step) bool {
	to, known := p.index[s.To]
	if !known || int(to) >= len(p.takers) || p.fleet.Departures[s.From].Successor != s.To {
		return false
	}
	if p.fleet.Offline[s.From] || p.fleet.Offline[s.To] || slices.Contains(p.slots[s.Group], to) {
		return false
	}
	fits, decided := p.successorFits[s.From]
	if !decided {
		fits = p.holdsAllOf(to, s.From)
		p.successorFits[s.From] = fits
	}
	return fits && p.keeps(s.Group, s.Slot, to)
}

// holdsAllOf reports whether a taker has space for all remaining slots of the drive old, if it uses its
// ClientShare too. It ignores Candidate.Refuses, because a drive refuses uploads in order to keep space for the
// slots that are arriving.
func (p *Plan) holdsAllOf(taker int32, old DriveID) bool {
	if p.bytes == nil {
		return true
	}
	from, to := p.fleet.Places[old], p.takers[taker]
	if p.bytesOn(old) <= p.available[p.spaceAt[taker]]+ClientShare(to.CapacityBytes) {
		return true
	}
	// The sizes of slots are estimates, and add up to more than a full drive holds. Its used space is exact.
	used := from.CapacityBytes - FixedReserve(from.CapacityBytes) - from.FreeBytes
	tolerance := HealReserve(to.CapacityBytes) / 2 // even a new drive is not quite empty
	return weight(to) >= weight(from) && used-p.bytesOn(to.Drive) <= to.FreeBytes+tolerance
}

// bytesOn returns the total size of a drive's slots.
func (p *Plan) bytesOn(s DriveID) (bytes int64) {
	for _, g := range p.Groups {
		if slot := slices.Index(g.Slots, s); slot >= 0 {
			bytes += p.bytes[g.ID][slot]
		}
	}
	return bytes
}
