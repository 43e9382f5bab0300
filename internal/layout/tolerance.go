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
	Disks map[DriveID]string
	Hosts map[NodeID]string
}

// Tolerance returns how many more drives, and how many more nodes, can fail in the worst case without making any
// placement group unreadable. Drives that are down count as already lost. No group is assumed to survive the loss
// of more than `limit` further slots. Callers lower the limit when some parts lack chunks, and so survive fewer
// failures than their group does.
//
// It counts failures of the whole disks and hosts in h.
func (v *View) Tolerance(h Hardware, limit int) (drives, nodes int) {
	disk := func(s DriveID) string { return cmp.Or(h.Disks[s], string(s[:])) }
	host := func(s DriveID) string {
		node := v.Drives[s].Node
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
func (v *View) completeSlots(g Group) (slots [][]DriveID) {
	for slot := range uint8(len(g.Slots)) {
		if v.reaches(g, slot) && !g.Filling(slot) {
			slots = append(slots, g.drivesOf(slot))
		}
	}
	return slots
}

func (g Group) drivesOf(slot uint8) []DriveID { return append(g.Formers(slot), g.Slots[slot]) }

// slotsBy returns, in no particular order, how many slots the failure of each domain would affect. The callback
// maps a drive to its failure domain.
func slotsBy[K comparable](slots [][]DriveID, domain func(DriveID) K) []int {
	counts := map[K]int{}
	for _, drives := range slots {
		for i, s := range drives {
			if in := domain(s); !slices.ContainsFunc(drives[:i], func(other DriveID) bool { return domain(other) == in }) {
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
func levelOfSlots(slots [][]DriveID, needed int, where func(DriveID) Candidate) Level {
	spare := len(slots) - needed
	if spare < 1 || slices.Max(slotsBy(slots, func(s DriveID) DriveID { return s })) > spare {
		return LevelNone
	}
	return domainCounts{
		node: slices.Max(slotsBy(slots, func(s DriveID) NodeID { return where(s).Node })),
		rack: slices.Max(slotsBy(slots, func(s DriveID) string { return where(s).Zone })),
		zone: slices.Max(slotsBy(slots, func(s DriveID) string { return zoneOf(where(s).Zone) })),
	}.level(spare)
}

// Level returns the largest kind of failure domain whose loss g survives. A moving slot counts as intact if all
// its former drives are online. Group.Level, in contrast, returns LevelNone for any group with a moving slot.
func (f *Fleet) Level(g Group) Level {
	var slots [][]DriveID
	for slot := range uint8(len(g.Slots)) {
		if !g.Slots[slot].IsZero() && !g.Filling(slot) && !slices.ContainsFunc(g.Formers(slot), func(s DriveID) bool { return f.Offline[s] }) {
			slots = append(slots, g.drivesOf(slot))
		}
	}
	return levelOfSlots(slots, int(g.Scheme.Data), func(s DriveID) Candidate { return f.Places[s] })
}
