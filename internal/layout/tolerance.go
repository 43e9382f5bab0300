package layout

import (
	"cmp"
	"maps"
	"slices"
)

// Hardware says which drives are on the same physical disk and which nodes are on the same host, as far as that is
// known. Drives on the same disk fail together, and so do nodes on the same host. In the zero value, nothing is
// shared.
type Hardware struct {
	Disks map[StoreID]string
	Hosts map[NodeID]string
}

// Tolerance returns how many more drives, and how many more nodes, can fail in the worst case without making any
// placement group unreadable. Drives that are down count as already lost. No group is assumed to survive the loss
// of more than `limit` further slots. Callers lower the limit when some parts lack chunks, and so survive fewer
// failures than their group does.
//
// It counts failures of the whole disks and hosts in h.
func (v *View) Tolerance(h Hardware, limit int) (drives, nodes int) {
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

// completeSlots returns one element for each slot of g whose chunks can all be read now. The element lists the
// drives that the slot depends on. A moving slot has its older chunks on its former drives and the newer ones on
// its current drive, so it depends on all of them.
func (v *View) completeSlots(g Group) (slots [][]StoreID) {
	for slot := range uint8(len(g.Slots)) {
		if v.reaches(g, slot) && !g.Filling(slot) {
			slots = append(slots, g.storesOf(slot))
		}
	}
	return slots
}

func (g Group) storesOf(slot uint8) []StoreID { return append(g.Formers(slot), g.Slots[slot]) }

// slotsBy returns, in no particular order, how many slots the failure of each domain would affect. The callback
// maps a drive to its failure domain.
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

// FailuresTolerated returns how many failure domains can be lost in the worst case. `held` is the number of copies
// or chunks in each domain, and `spare` is how many copies or chunks may be lost in total. The slice is sorted in
// place.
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

// levelOfSlots returns the largest kind of failure domain (drive, node, rack or zone) such that enough slots stay
// intact after the failure of any one domain of that kind. `needed` is the number of slots that must stay intact.
// Each element of `slots` lists the drives that one slot depends on.
func levelOfSlots(slots [][]StoreID, needed int, where func(StoreID) Candidate) Level {
	spare := len(slots) - needed
	if spare < 1 || slices.Max(slotsBy(slots, func(s StoreID) StoreID { return s })) > spare {
		return LevelNone
	}
	return domainCounts{
		node: slices.Max(slotsBy(slots, func(s StoreID) NodeID { return where(s).Node })),
		rack: slices.Max(slotsBy(slots, func(s StoreID) string { return where(s).Zone })),
		zone: slices.Max(slotsBy(slots, func(s StoreID) string { return zoneOf(where(s).Zone) })),
	}.level(spare)
}

// Level returns the largest kind of failure domain whose loss g survives. A moving slot counts as intact if all
// its former drives are online. Group.Level, in contrast, returns LevelNone for any group with a moving slot.
func (f *Fleet) Level(g Group) Level {
	var slots [][]StoreID
	for slot := range uint8(len(g.Slots)) {
		if !g.Slots[slot].IsZero() && !g.Filling(slot) && !slices.ContainsFunc(g.Formers(slot), func(s StoreID) bool { return f.Offline[s] }) {
			slots = append(slots, g.storesOf(slot))
		}
	}
	return levelOfSlots(slots, int(g.Scheme.Data), func(s StoreID) Candidate { return f.Places[s] })
}
