package layout

import (
	"cmp"
	"maps"
	"slices"
)

// Hardware names the disks and hosts of drives and nodes, as far as they are known. Those with the same
// name fail together. In the zero value, nothing is shared.
type Hardware struct {
	Disks map[StoreID]string
	Hosts map[NodeID]string
}

// Tolerance returns how many more drives, or else nodes, can fail without making a group
// unreadable, whichever they are, if no group may lose more than limit chunks. It counts slots
// as Survives does.
func (v *View) Tolerance(limit int) (drives, nodes int) { return v.ToleranceOn(Hardware{}, limit) }

// ToleranceOn is Tolerance if a failure takes a whole disk, or a whole host.
func (v *View) ToleranceOn(h Hardware, limit int) (drives, nodes int) {
	disk := func(s StoreID) string { return cmp.Or(h.Disks[s], string(s[:])) }
	host := func(s StoreID) string {
		node := v.Stores[s].Node
		return cmp.Or(h.Hosts[node], string(node[:]))
	}
	counted := false
	for _, g := range v.Groups {
		if g.Ended {
			continue
		}
		up := v.completeSlots(g)
		spare := max(0, min(len(up)-int(g.Scheme.Data), limit))
		disks, hosts := FailuresTolerated(slotsBy(up, disk), spare), FailuresTolerated(slotsBy(up, host), spare)
		if !counted {
			drives, nodes, counted = disks, hosts, true
		}
		drives, nodes = min(drives, disks), min(nodes, hosts)
	}
	return drives, nodes
}

// completeSlots returns the stores of each slot whose chunks can all be read. A moving slot has its older
// chunks on its former holders and the newer ones on its holder, so it needs all of them.
func (v *View) completeSlots(g Group) (slots [][]StoreID) {
	for slot := range uint8(len(g.Slots)) {
		if v.reaches(g, slot) && !g.Filling(slot) {
			slots = append(slots, g.storesOf(slot))
		}
	}
	return slots
}

func (g Group) storesOf(slot uint8) []StoreID { return append(g.Formers(slot), g.Slots[slot]) }

// slotsBy returns how many slots the failure of each domain would take, in no order.
func slotsBy[K comparable](slots [][]StoreID, domain func(StoreID) K) []int {
	counts := map[K]int{}
	for _, stores := range slots {
		for i, s := range stores {
			if in := domain(s); !slices.ContainsFunc(stores[:i], func(other StoreID) bool { return domain(other) == in }) {
				counts[in]++
			}
		}
	}
	return slices.Collect(maps.Values(counts))
}

// FailuresTolerated returns how many domains can fail, whichever they are, given how many copies or chunks
// each holds and how many may be lost. It sorts held.
func FailuresTolerated(held []int, spare int) (domains int) {
	slices.Sort(held)
	for _, n := range slices.Backward(held) {
		if spare -= n; spare < 0 {
			break
		}
		domains++
	}
	return domains
}

// levelOfSlots is the widest level at which one failure leaves so many of the slots.
func levelOfSlots(slots [][]StoreID, needed int, where func(StoreID) Candidate) Level {
	spare := len(slots) - needed
	if spare < 1 || slices.Max(slotsBy(slots, func(s StoreID) StoreID { return s })) > spare {
		return LevelNone
	}
	return crowd{
		node: slices.Max(slotsBy(slots, func(s StoreID) NodeID { return where(s).Node })),
		rack: slices.Max(slotsBy(slots, func(s StoreID) string { return where(s).Zone })),
		zone: slices.Max(slotsBy(slots, func(s StoreID) string { return zoneOf(where(s).Zone) })),
	}.level(spare)
}

// Level is like Group.Level, but a moving slot counts while its former holders are online.
func (f *Fleet) Level(g Group) Level {
	var slots [][]StoreID
	for slot := range uint8(len(g.Slots)) {
		if !g.Slots[slot].IsZero() && !g.Filling(slot) && !slices.ContainsFunc(g.Formers(slot), func(s StoreID) bool { return f.Offline[s] }) {
			slots = append(slots, g.storesOf(slot))
		}
	}
	return levelOfSlots(slots, int(g.Scheme.Data), func(s StoreID) Candidate { return f.Places[s] })
}
