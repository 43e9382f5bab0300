package layout

import "slices"

// Fleet describes the drives of a cluster. It is the input for planning which drive should hold each slot of the
// placement groups; see Plan.
type Fleet struct {
	Takers []Candidate           // the drives that may be given slots
	Places map[DriveID]Candidate // all drives, for looking up their node, zone and capacity
	// Bytes is the size of each slot. A slot is only moved to a drive with enough free space for it. If Bytes is
	// nil, free space is ignored.
	Bytes SlotBytes
	// Offline is true for the drives that cannot be read now.
	Offline map[DriveID]bool
	// Departures lists the drives whose slots must all move to other drives.
	Departures map[DriveID]Departure
	// Pending is how many bytes each drive has yet to receive for the slots that are assigned to it. If Pending is
	// nil, a drive is assumed to lack all the data of each slot that is still moving to it.
	Pending map[DriveID]int64
}

// Departure says why all slots must leave a drive. The zero value means that the drive is being drained.
type Departure struct {
	Lost      bool // the drive is marked out or dead; its slots move without delay, even if that lowers fault tolerance
	MayReturn bool // the drive is marked out but not dead, so it may return to service
	Since     RegistryTime
	Successor DriveID // the drive that an operator has added to replace this one, or zero
}

// Change assigns a slot of a group to the drive To.
type Change struct {
	Group Group
	Slot  uint8
	To    DriveID
}

// weight returns a drive's capacity in GiB, which determines its share of the slots. It rounds down to whole GiB,
// so that drives of nearly the same size get the same weight. Drives below 16 GiB are rounded to whole MiB
// instead, because coarser rounding would distort their shares. In both cases the weight is a multiple of 1/1024,
// so sums of weights have no floating-point error.
func weight(c Candidate) float64 {
	const small, mebibyte = 16 << 30, 1 << 20
	switch {
	case c.CapacityBytes < mebibyte: // the capacity is unknown
		return 1
	case c.CapacityBytes < small:
		return float64(c.CapacityBytes/mebibyte) / 1024
	}
	return float64(c.CapacityBytes >> 30)
}

// AnyUnsettled reports whether any slot of the group is unsettled: it has been assigned to a new drive, which may
// still lack some of its chunks.
func (g Group) AnyUnsettled() bool {
	return slices.ContainsFunc(g.Moves, func(m Move) bool { return !m.Former.IsZero() })
}

func fleetOfCandidates(candidates []Candidate) *Fleet {
	f := &Fleet{Takers: candidates, Places: map[DriveID]Candidate{}}
	for _, c := range candidates {
		f.Places[c.Drive] = c
	}
	return f
}

// Balanced returns the groups with their slots reassigned in proportion to the capacities of the candidates, and
// with Survives set to the resulting fault tolerance. It does not record which drives held the slots before, so
// readers would not find existing chunks. Use it only for groups that hold no data yet.
func Balanced(groups []Group, candidates []Candidate) []Group {
	f := fleetOfCandidates(candidates)
	p := f.Plan(groups)
	if p.disks.shared() { // NewGroups spreads slots over nodes and drives, but not over disks
		for _, g := range groups {
			changes, needed := p.spreadChanges(g.ID)
			for _, c := range changes[:needed] {
				p.Apply(c)
			}
		}
	}
	for c, ok := p.Balance(); ok; c, ok = p.Balance() {
		p.Apply(c)
	}
	for i, g := range p.Groups {
		p.Groups[i].Survives = g.Level(func(s DriveID) Candidate { return f.Places[s] })
	}
	return p.Groups
}
