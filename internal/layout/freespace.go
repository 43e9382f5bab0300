package layout

import (
	"math"
	"slices"
)

// This file decides whether a drive has enough free space to receive a slot, that is, one position in a placement
// group with all the chunks stored there. See "Free space" in DESIGN.md.
//
// A "taker" is a drive in Fleet.Takers, which may be given slots. A slot's "holder" is the drive that it is
// assigned to. After a move, the slot is "unsettled" until the holder has all its chunks, and its "origin" is
// the drive that held it when it was last settled.

// SlotBytes is the space that the chunks in each slot take up, indexed by group ID and slot.
type SlotBytes [][]int64

// NewSlotBytes returns a SlotBytes for the groups in which all slots are 0.
func NewSlotBytes(groups []Group) SlotBytes {
	b := make(SlotBytes, len(groups))
	for i, g := range groups {
		b[i] = make([]int64, len(g.Slots))
	}
	return b
}

// Add adds the chunk sizes of the parts counted by t to the slots that those parts use. `groups` must be the list
// that was passed to NewSlotBytes to create b.
func (b SlotBytes) Add(groups []Group, t Tally) {
	t.Current(groups, func(g Group, share Tally) {
		for _, slot := range t.Layout.Slots {
			b[g.ID][slot] += share.ChunkBytes
		}
	})
}

func (b SlotBytes) addAll(more SlotBytes) {
	for g, slots := range more {
		for slot, bytes := range slots {
			b[g][slot] += bytes
		}
	}
}

// chunkOverhead is the approximate space that a chunk takes up on a drive in addition to its payload.
const chunkOverhead = 4096

// Footprint returns the space that the parts counted by t take up in one of their slots, including the overhead
// per chunk. For very small parts, the overhead is several times larger than the data.
func (t Tally) Footprint() int64 { return t.ChunkBytes + t.Parts*chunkOverhead }

// Footprints returns, for each slot of the groups, the total Footprint of the tallies that use the slot.
func Footprints(groups []Group, tallies []Tally) SlotBytes {
	b := NewSlotBytes(groups)
	for _, t := range tallies {
		t.ChunkBytes = t.Footprint()
		b.Add(groups, t)
	}
	return b
}

// FixedReserve returns the space on a drive that chunks never use. It is left for the registry and for deletes,
// and is not included in a drive's free bytes.
func FixedReserve(capacityBytes int64) int64 { return min(384<<20, capacityBytes/10) }

// RepairShare returns how much of its FixedReserve a drive may use for data from a backup. Even a drive that healing has
// filled must take a part's new chunk before the old one can be freed. The rest keeps the registry above its own limit.
func RepairShare(fixedReserve int64) int64 { return fixedReserve / 4 }

// HealReserve returns the free space that uploads must leave on a drive for healing: 1% of a large drive, and up
// to 2.5% of a small one. When a drive becomes too full for uploads, the uploads in progress may complete without
// writing a chunk to it. Healing later stores those missing chunks in the reserved space.
func HealReserve(capacityBytes int64) int64 {
	return max(capacityBytes/100, min(capacityBytes/40, 1<<30))
}

// Heals reports whether a cluster with these groups and this number of drives stores parts redundantly, so that it
// can rebuild lost chunks. Only such a cluster keeps a HealReserve.
func Heals(groups []Group, drives int) bool { return drives > 1 && !IsSingleCopy(groups) }

// ClientShare returns the space, 5% of a drive, that slot moves leave free for uploads. Without it, rebuilding a
// lost drive could fill the other drives and stop all writes to them.
func ClientShare(capacityBytes int64) int64 { return capacityBytes / 20 }

// countAvailable computes p.available, the space that each taker has for further slots. That is the taker's free
// space, minus its ClientShare, minus the data that it has yet to receive (Fleet.Pending).
//
// If Fleet.Pending is nil, the whole size of each unsettled slot is subtracted instead. That underestimates the
// available space, because chunks that have already arrived are counted twice: in the slot's size and in the
// drive's used space.
func (p *Plan) countAvailable() {
	p.available, p.spaceAt = make([]int64, len(p.takers)), firstOfSpace(p.takers)
	for i, c := range p.takers {
		if int(p.spaceAt[i]) == i {
			p.available[i] = c.FreeBytes - ClientShare(c.CapacityBytes)
		}
		p.available[p.spaceAt[i]] -= p.fleet.Pending[c.Drive]
	}
	if p.fleet.Pending != nil {
		return
	}
	for _, g := range p.Groups {
		for slot, s := range p.slots[g.ID] {
			if g.Unsettled(uint8(slot)) && int(s) < len(p.available) {
				p.available[p.spaceAt[s]] -= p.bytes[g.ID][slot]
			}
		}
	}
}

// AvailableBytes returns the total space, in bytes, that the takers have available for further slots. Fleet.Bytes must be
// set.
func (p *Plan) AvailableBytes() (bytes int64) {
	for _, available := range p.available {
		bytes += max(available, 0)
	}
	return bytes
}

// fits reports whether a taker accepts chunks and has enough available space for a slot.
func (p *Plan) fits(group GroupID, slot uint8, taker int32) bool {
	return !p.takers[taker].Refuses && (p.bytes == nil || p.bytes[group][slot] <= max(p.available[p.spaceAt[taker]], 0))
}

// fitsReplacement reports whether a taker appears to have been installed to replace a slot's holder, and has
// enough space for the slot. The holder must be lost, that is, marked out or dead. A taker counts as a replacement
// if it had no slots yet when the holder was marked, judging by when its current slots were assigned.
//
// Unlike Plan.fits, this check lets the slot use the taker's ClientShare; only half the HealReserve must stay
// free. The reason is that the lost drive may have been full, and a replacement of the same size must be able to
// take all its data.
func (p *Plan) fitsReplacement(group GroupID, slot uint8, taker int32) bool {
	c, lost := p.takers[taker], p.fleet.Departures[p.Groups[group].Slots[slot]]
	if !lost.Lost || c.Refuses || p.bytes == nil {
		return false
	}
	if p.firstSlot == nil {
		p.findFirstSlots()
	}
	return p.firstSlot[taker] > lost.Since && p.bytes[group][slot] <= p.available[p.spaceAt[taker]]+ClientShare(c.CapacityBytes)-HealReserve(c.CapacityBytes)/2
}

// findFirstSlots computes p.firstSlot: for each taker, the earliest time at which one of its slots was assigned to
// it. It ignores the changes that have been applied to this plan. A taker without slots gets the maximum
// RegistryTime.
func (p *Plan) findFirstSlots() {
	p.firstSlot = slices.Repeat([]RegistryTime{math.MaxUint64}, len(p.takers))
	for _, g := range p.before {
		for slot, s := range g.Slots {
			if at := p.index[s]; int(at) < len(p.takers) {
				p.firstSlot[at] = min(p.firstSlot[at], g.Move(uint8(slot)).At)
			}
		}
	}
}

// MayReturn reports whether an unsettled slot can move back to its origin. The origin must be a taker that holds
// no slot of the group. It must also have enough free space for the data that it would have to receive: what was
// written to this slot since the slot moved away, and what it still lacks for its own unsettled slots. MayReturn
// estimates that amount from Plan.missed, assuming that the origin lacks the same fraction of each unsettled slot.
//
// A slot that left early may lack much more than that fraction, and those that left after it less. It therefore
// returns only if they fit too.
func (p *Plan) MayReturn(group GroupID, slot uint8) bool {
	origin := p.Groups[group].Origin(slot)
	at := p.index[origin]
	if int(at) >= len(p.takers) || slices.Contains(p.slots[group], at) {
		return false
	}
	missed, moving, arriving := p.missed(at)
	returning := arriving + p.bytes[group][slot] + p.bytesMovedAfter(origin, p.Groups[group].Move(slot).At)
	need := float64(missed) * float64(returning) / float64(max(moving, 1))
	return int64(need) <= max(p.takers[at].FreeBytes-HealReserve(p.takers[at].CapacityBytes)/2, 0)
}

// bytesMovedAfter returns the total size of the unsettled slots that have left their origin after the given time.
func (p *Plan) bytesMovedAfter(origin DriveID, after RegistryTime) (bytes int64) {
	for _, g := range p.Groups {
		for slot, move := range g.Moves {
			if move.At > after && g.Slots[slot] != origin && g.Origin(uint8(slot)) == origin {
				bytes += p.bytes[g.ID][slot]
			}
		}
	}
	return bytes
}

// Lacks reports whether the taker s has yet to receive data for unsettled slots. It estimates this by comparing
// the taker's used space with the total size of its slots; see Plan.missed.
func (p *Plan) Lacks(s DriveID) bool {
	at, known := p.index[s]
	if !known || int(at) >= len(p.takers) {
		return false
	}
	missed, _, _ := p.missed(at)
	return missed > 0
}

// missed estimates how much data of unsettled slots a taker lacks. It considers the slots of which the taker is
// the holder or the origin, and returns three byte counts:
//
//   - `missed` is the total size of those slots minus the taker's used space, limited to the range from 0 to
//     `moving`.
//   - `moving` is the total size of the unsettled slots among them.
//   - `arriving` is the total size of the unsettled slots of which the taker is the holder.
func (p *Plan) missed(taker int32) (missed, moving, arriving int64) {
	c, all := p.takers[taker], int64(0)
	for _, g := range p.Groups {
		for i, holder := range p.slots[g.ID] {
			bytes, unsettled := p.bytes[g.ID][i], g.Unsettled(uint8(i))
			if holder != taker && (!unsettled || g.Origin(uint8(i)) != c.Drive) {
				continue
			}
			if all += bytes; unsettled {
				moving += bytes
			}
			if unsettled && holder == taker {
				arriving += bytes
			}
		}
	}
	// The controller lowers a taker's free space by the whole size of each slot that has just settled, even if the drive
	// already had its data. That would hide what the drive lacks, so use the figure that its node reported.
	used := c.CapacityBytes - FixedReserve(c.CapacityBytes) - p.fleet.Places[c.Drive].FreeBytes
	return min(max(all-used, 0), moving), moving, arriving
}
