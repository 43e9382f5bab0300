package layout

import (
	"math"
	"math/bits"
)

// Spare is how many more stores a group could lose and still be read. It is negative if
// the group cannot be read now.
func (v *View) Spare(g Group) int {
	spare := -int(g.Scheme.Data)
	for slot := range uint8(len(g.Slots)) {
		if v.reaches(g, slot) && !g.Filling(slot) {
			spare++
		}
	}
	return spare
}

// reaches reports whether every store is alive on which a chunk of a slot may be.
func (v *View) reaches(g Group, slot uint8) bool {
	for _, former := range g.Formers(slot) {
		if !v.Stores[former].Alive {
			return false
		}
	}
	return v.Stores[g.Slots[slot]].Alive
}

// Unreached counts the stores that may have chunks and are not alive.
func (v *View) Unreached() int {
	unreached := map[StoreID]bool{}
	for _, g := range v.Groups {
		for slot, holder := range g.Slots {
			for _, s := range append([]StoreID{holder}, g.Formers(uint8(slot))...) {
				if !s.IsZero() && !v.Stores[s].Alive {
					unreached[s] = true
				}
			}
		}
	}
	return len(unreached)
}

// GroupsBySpare counts the groups by what Spare says. Those that cannot be read are at -1.
func (v *View) GroupsBySpare() map[int]int64 {
	counts := map[int]int64{}
	for _, g := range v.Groups {
		if !g.Ended {
			counts[max(v.Spare(g), -1)]++
		}
	}
	return counts
}

// Census counts parts by the slots in which they have durable chunks. It names no store, so
// it stays true when stores fail and slots move. Its size depends on the number of groups.
type Census map[footprint]int64

// footprint is what parts have in common that survive the same losses.
type footprint struct {
	group GroupID
	slots uint32 // one bit each
	data  uint8  // how many of them it takes
}

// Add counts parts, if they have chunks.
func (c Census) Add(t Tally) {
	l := t.Layout
	if len(l.Slots) == 0 {
		return
	}
	f := footprint{group: l.Group, data: l.Scheme.Data}
	for i, slot := range l.Slots {
		if l.IsDurable(i) {
			f.slots |= 1 << slot
		}
	}
	c[f] += t.Parts
}

// BySpare counts the parts by how many more chunks they could lose. Those that cannot be
// read are at -1. Parts of groups that have ended since are elsewhere, and left out. The parts of
// a split group are divided evenly among its halves, and the worst half gets the remainder.
func (c Census) BySpare(v *View) map[int]int64 {
	reached := make([]uint32, len(v.Groups))
	for i, g := range v.Groups {
		for slot := range uint8(len(g.Slots)) {
			if v.reaches(g, slot) {
				reached[i] |= 1 << slot
			}
		}
	}
	counts := map[int]int64{}
	for f, parts := range c {
		worst, left := math.MaxInt, parts
		for g, splits := range Successors(v.Groups, f.group) {
			spare := max(bits.OnesCount32(f.slots&reached[g.ID])-int(f.data), -1)
			if share := parts >> splits; share > 0 {
				counts[spare] += share
				left -= share
			}
			worst = min(worst, spare)
		}
		if left > 0 && worst != math.MaxInt {
			counts[worst] += left
		}
	}
	return counts
}
