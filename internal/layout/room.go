package layout

import (
	"math"
	"slices"
)

// SlotBytes is what the chunks in each slot take up, by group and slot.
type SlotBytes [][]int64

// NewSlotBytes returns that of groups without a chunk.
func NewSlotBytes(groups []Group) SlotBytes {
	b := make(SlotBytes, len(groups))
	for i, g := range groups {
		b[i] = make([]int64, len(g.Slots))
	}
	return b
}

// Add takes in the chunks of some parts. groups are those that b was made for.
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

// chunkOverhead is about how much more than its size a chunk takes up on a drive.
const chunkOverhead = 4096

// Footprint is the space that the chunks of one slot take up on a drive. For small parts, that is several
// times their size.
func (t Tally) Footprint() int64 { return t.ChunkBytes + t.Parts*chunkOverhead }

// Footprints returns the Footprint of each slot.
func Footprints(groups []Group, tallies []Tally) SlotBytes {
	b := NewSlotBytes(groups)
	for _, t := range tallies {
		t.ChunkBytes = t.Footprint()
		b.Add(groups, t)
	}
	return b
}

// FixedReserve is the space on a drive that chunks never take. It is left for the registry and for
// deletes, and is not included in a drive's free bytes.
func FixedReserve(capacityBytes int64) int64 { return min(384<<20, capacityBytes/10) }

// HealReserve is the free space that uploads leave to healing: 1% of a large drive, and up to 2.5% of a
// small one. Without it, the parts that were written while a drive filled up would stay degraded.
func HealReserve(capacityBytes int64) int64 {
	return max(capacityBytes/100, min(capacityBytes/40, 1<<30))
}

// Heals reports whether a cluster with so many drives has redundancy to heal from, and so keeps a HealReserve.
func Heals(groups []Group, drives int) bool { return drives > 1 && !IsSingleCopy(groups) }

// ClientShare is the part of a drive, a twentieth, that chunks of other stores leave
// to clients. Without it a lost store would end writes to those that take over.
func ClientShare(capacityBytes int64) int64 { return capacityBytes / 20 }

// countRoom counts what takers have room for: what is free, without the clients'
// share and without what is still to come to slots that changed hands. Chunks of such
// a slot that are there already count twice until it settles, unless the fleet has Pending.
func (p *Plan) countRoom() {
	p.room, p.spaceAt = make([]int64, len(p.takers)), firstOfSpace(p.takers)
	for i, c := range p.takers {
		if int(p.spaceAt[i]) == i {
			p.room[i] = c.FreeBytes - ClientShare(c.CapacityBytes)
		}
		p.room[p.spaceAt[i]] -= p.fleet.Pending[c.Store]
	}
	if p.fleet.Pending != nil {
		return
	}
	for _, g := range p.Groups {
		for slot, s := range p.slots[g.ID] {
			if g.Unsettled(uint8(slot)) && int(s) < len(p.room) {
				p.room[p.spaceAt[s]] -= p.bytes[g.ID][slot]
			}
		}
	}
}

// Room is how many bytes of chunks the takers have room for, together. The fleet
// must know its Bytes.
func (p *Plan) Room() (bytes int64) {
	for _, room := range p.room {
		bytes += max(room, 0)
	}
	return bytes
}

// fits reports whether a taker accepts chunks and has room for a slot.
func (p *Plan) fits(group GroupID, slot uint8, taker int32) bool {
	return !p.takers[taker].Refuses && (p.bytes == nil || p.bytes[group][slot] <= max(p.room[p.spaceAt[taker]], 0))
}

// fitsReplacement reports whether a taker has replaced the lost holder of a slot, and has space for it
// without the clients' share. The lost drive may have been full, and its replacement must hold as much.
func (p *Plan) fitsReplacement(group GroupID, slot uint8, taker int32) bool {
	c, lost := p.takers[taker], p.fleet.Departures[p.Groups[group].Slots[slot]]
	if !lost.Lost || c.Refuses || p.bytes == nil {
		return false
	}
	if p.firstSlot == nil {
		p.findFirstSlots()
	}
	return p.firstSlot[taker] > lost.Since && p.bytes[group][slot] <= p.room[p.spaceAt[taker]]+ClientShare(c.CapacityBytes)-HealReserve(c.CapacityBytes)/2
}

// findFirstSlots finds out when each taker got its oldest slot, before this plan.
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

// MayReturn reports whether the origin of an unsettled slot is a taker with space for what was written
// to the slot without it.
func (p *Plan) MayReturn(group GroupID, slot uint8) bool {
	origin := p.Groups[group].Origin(slot)
	at := p.index[origin]
	if int(at) >= len(p.takers) || slices.Contains(p.slots[group], at) {
		return false
	}
	missed, moving, arriving := p.missed(at)
	need := float64(missed) * float64(arriving+p.bytes[group][slot]) / float64(max(moving, 1))
	return int64(need) <= max(p.takers[at].FreeBytes-HealReserve(p.takers[at].CapacityBytes)/2, 0)
}

// Lacks reports whether a taker has less data than its slots.
func (p *Plan) Lacks(s StoreID) bool {
	at, known := p.index[s]
	if !known || int(at) >= len(p.takers) {
		return false
	}
	missed, _, _ := p.missed(at)
	return missed > 0
}

// missed estimates from its used space how many bytes a taker lacks of the slots that it holds or is
// the origin of. It also returns the size of the unsettled ones, and of those of them that it holds.
func (p *Plan) missed(taker int32) (missed, moving, arriving int64) {
	c, all := p.takers[taker], int64(0)
	for _, g := range p.Groups {
		for i, holder := range p.slots[g.ID] {
			bytes, unsettled := p.bytes[g.ID][i], g.Unsettled(uint8(i))
			if holder != taker && (!unsettled || g.Origin(uint8(i)) != c.Store) {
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
	used := c.CapacityBytes - FixedReserve(c.CapacityBytes) - c.FreeBytes
	return min(max(all-used, 0), moving), moving, arriving
}
