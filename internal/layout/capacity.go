package layout

import (
	"math"
	"slices"
)

// This file estimates how much object data fits in a cluster. A Forecast describes the cluster after all planned
// slot moves have finished. A "taker" is a drive in Fleet.Takers, that is, a drive that may be given slots.
//
// When some drives of a placement group are full, uploads continue on the others with a narrower scheme, one with
// fewer shards than the group's full scheme. When too few drives are left even for that, the group is blocked.

// Usable describes how much of the space on a set of drives uploads can use. The estimate assumes large objects.
// Small objects take more space, because they are stored as full copies.
type Usable struct {
	// Payload is how many bytes of objects fit before uploads are refused, including those
	// that are stored with a narrower scheme after the first drives have filled up.
	Payload int64
	// Raw is the drive space, in bytes, that Payload takes including parity. FullSchemeRaw is the part of Raw that
	// is written with the full scheme instead of a narrower one.
	Raw, FullSchemeRaw int64
	// Stranded is how many bytes of drive space are still free at the moment when every group contains at least
	// one full drive. From that moment, no part can get the full scheme.
	Stranded int64
	// Smallest is the drive that fills up first. It is zero if nothing fits.
	Smallest DriveID
}

// Usable estimates how much data fits in new groups of scheme s on the drives. The callback returns how many bytes
// uploads may use on a drive.
func (s Scheme) Usable(drives []Candidate, bytes func(Candidate) int64) Usable {
	space := map[DriveID]int64{}
	for _, c := range drives {
		space[c.Drive] = bytes(c)
	}
	var groups []Group
	if s.Data > 0 && len(drives) >= s.FewestDrives() {
		s, _ = narrow(s, min(len(drives), s.Total()), false)
		groups, _ = NewGroups(s, drives, GroupCount(len(drives), s.Total())) // cannot fail: there are enough drives for s
	}
	return fillGroups(Balanced(groups, drives), space, spacesOf(drives), unlimited).Usable
}

// Capacity estimates how much data would fit if all takers were empty.
func (v Forecast) Capacity() Usable { return v.usable(v.emptySpace(), NewSlotBytes(v.Groups)) }

// Remaining estimates how much data fits on the takers in addition to what is already stored.
func (v Forecast) Remaining() Usable {
	space := map[DriveID]int64{}
	for _, c := range v.fleet.Takers {
		space[c.Drive] = 0
		if free := v.Free[c.Drive]; !c.Refuses || free > c.FreeBytes {
			space[c.Drive] = free - v.healReserve(c)
		}
	}
	return v.usable(space, v.fleet.Bytes)
}

// RemainingOnHold is like Remaining for a cluster that deletes no chunks, in which moving a slot frees no space.
// It is for data from a backup, and so includes the RepairShare and half of the HealReserve.
func (v Forecast) RemainingOnHold() Usable {
	space := map[DriveID]int64{}
	for _, c := range v.fleet.Takers {
		if !c.Refuses {
			space[c.Drive] = min(v.Free[c.Drive], c.FreeBytes) - v.healReserve(c)/2 + RepairShare(FixedReserve(c.CapacityBytes))
		}
	}
	return fillGroups(v.Groups, space, v.shared, unlimited).Usable
}

// maxRescues limits how many rounds Forecast.usable simulates. In each round, it moves slots until a blocked group
// accepts uploads again, and then fills that group. Each round adds less capacity than the previous one, so
// further rounds matter little.
const maxRescues = 64

// usable estimates how much data fits, given the free bytes of each drive (`space`) and the bytes that each slot
// already holds (`stored`). When full drives block every group, the controller moves slots off the full drives so
// that one group accepts uploads again (see Plan.Rescue). It also moves slots to much emptier drives (see
// Plan.relieve). The estimate includes the capacity that those moves add.
func (v Forecast) usable(space map[DriveID]int64, stored SlotBytes) Usable {
	filled := fillGroups(v.Groups, space, v.shared, unlimited)
	u, groups, f := filled.Usable, v.Groups, Fleet{Places: v.fleet.Places, Bytes: NewSlotBytes(v.Groups)}
	f.Bytes.addAll(stored)
	for range maxRescues {
		f.Bytes.addAll(filled.bytes)
		space, f.Takers = map[DriveID]int64{}, nil
		for _, c := range v.fleet.Takers {
			space[c.Drive] = int64(filled.left[filled.index[c.Drive]])
			c.FreeBytes, c.Refuses = space[c.Drive]+v.healReserve(c), space[c.Drive] == 0
			f.Takers = append(f.Takers, c)
		}
		use := func(s DriveID) DriveUse {
			if space[s] > 0 {
				return UseWritable
			}
			return UseFull
		}
		p, moved := f.Plan(groups), map[DriveID]int64{}
		move := func(c Change) {
			moved[c.Group.Slots[c.Slot]] += f.Bytes[c.Group.ID][c.Slot]
			moved[c.To] -= f.Bytes[c.Group.ID][c.Slot]
			p.Apply(c)
		}
		for Blocked(p.Groups, use) {
			c, ok := p.Rescue(use)
			if !ok {
				break
			}
			move(c)
		}
		if v.rebalance && p.mayRelieve() {
			for c, ok := p.relieve(); ok; c, ok = p.relieve() {
				move(c)
			}
		}
		if len(moved) == 0 {
			break
		}
		moved = v.shared.totals(moved)
		for s := range space {
			space[s] += moved[s]
		}
		groups = p.Groups
		filled = fillGroups(groups, space, v.shared, unlimited)
		u.Payload, u.Raw = u.Payload+filled.Payload, u.Raw+filled.Raw
	}
	return u
}

func (v Forecast) emptySpace() map[DriveID]int64 {
	space := map[DriveID]int64{}
	for _, c := range v.fleet.Takers {
		space[c.Drive] = c.CapacityBytes - FixedReserve(c.CapacityBytes) - v.healReserve(c)
	}
	return space
}

func (v Forecast) healReserve(c Candidate) int64 {
	if !v.heals {
		return 0
	}
	return HealReserve(c.CapacityBytes)
}

// RebuildLimits returns how many bytes of objects the cluster can store and still have the free space to rebuild
// after a loss. The first result is for the loss of the drive that holds the most slots, and the second is for the
// loss of the node that holds the most slots. The argument capacity is the Payload that Capacity returns.
func (v Forecast) RebuildLimits(capacity int64) (drive, node int64) {
	byDrive, byNode := map[DriveID]int{}, map[NodeID]int{}
	for _, g := range v.Groups {
		for _, s := range g.Slots {
			if !g.Old {
				byDrive[s]++
				byNode[v.fleet.Places[s].Node]++
			}
		}
	}
	var worstDrive, worstNode Candidate
	for _, c := range v.fleet.Takers {
		if worstDrive.Drive.IsZero() || byDrive[c.Drive] > byDrive[worstDrive.Drive] {
			worstDrive = c
		}
		if worstNode.Drive.IsZero() || byNode[c.Node] > byNode[worstNode.Node] {
			worstNode = c
		}
	}
	return v.rebuildLimit(capacity, func(c Candidate) bool { return c.Drive == worstDrive.Drive }),
		v.rebuildLimit(capacity, func(c Candidate) bool { return c.Node == worstNode.Node })
}

// rebuildLimit returns the largest number of bytes of objects that the cluster can store and still rebuild the
// slots of the drives for which lost returns true. It uses a binary search, and the result is accurate to within
// 1% of the capacity.
func (v Forecast) rebuildLimit(capacity int64, lost func(Candidate) bool) (limit int64) {
	for step := capacity / 2; step > capacity/256; step /= 2 {
		if v.rebuilds(limit+step, lost) {
			limit += step
		}
	}
	return limit
}

// rebuilds reports whether all slots of the lost drives can be rebuilt on other drives when the cluster stores
// payload bytes of objects.
func (v Forecast) rebuilds(payload int64, lost func(Candidate) bool) bool {
	filled := fillGroups(v.Groups, v.emptySpace(), v.shared, float64(payload))
	f := Fleet{Places: v.fleet.Places, Bytes: filled.bytes, Departures: map[DriveID]Departure{}}
	lostSpaces := map[string]bool{}
	for _, c := range v.fleet.Takers {
		if lost(c) && c.Space != "" {
			lostSpaces[c.Space] = true
		}
	}
	for _, c := range v.fleet.Takers {
		if lost(c) || lostSpaces[c.Space] {
			f.Departures[c.Drive] = Departure{Lost: true, Since: math.MaxUint64}
			continue
		}
		c.FreeBytes, c.Refuses = int64(filled.left[filled.index[c.Drive]])+v.healReserve(c), false
		f.Takers = append(f.Takers, c)
	}
	for _, g := range v.Groups {
		left := slices.DeleteFunc(slices.Clone(g.Slots), func(s DriveID) bool { return s.IsZero() || f.Departures[s].Lost })
		if !g.Old && len(left) < int(g.Scheme.Data) {
			return false
		}
	}
	return len(f.Plan(v.Groups).ScheduleDepartures().Waiting) == 0
}
