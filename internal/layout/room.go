package layout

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

// ClientShare is the part of a drive, a twentieth, that chunks of other stores leave
// to clients. Without it a lost store would end writes to those that take over.
func ClientShare(capacityBytes int64) int64 { return capacityBytes / 20 }

// countRoom counts what takers have room for: what is free, without the clients'
// share and without what is still to come to slots that changed hands. Chunks of such
// a slot that are there already count twice until it settles.
func (p *Plan) countRoom() {
	p.room = make([]int64, len(p.takers))
	for i, c := range p.takers {
		p.room[i] = c.FreeBytes - ClientShare(c.CapacityBytes)
	}
	for _, g := range p.Groups {
		for slot, s := range p.slots[g.ID] {
			if g.Unsettled(uint8(slot)) && int(s) < len(p.room) {
				p.room[s] -= p.bytes[g.ID][slot]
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
	return !p.takers[taker].Refuses && (p.bytes == nil || p.bytes[group][slot] <= max(p.room[taker], 0))
}
