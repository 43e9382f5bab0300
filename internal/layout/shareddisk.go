package layout

import "slices"

// Several drives can be on one physical disk, and then fail together. Such drives have the same value in
// Candidate.Disk. This file counts the disk failures that a group survives. See "Shared disks" in DESIGN.md.

// disks assigns consecutive numbers to physical disks.
type disks struct {
	numbers map[diskKey]int32
	of      []int32 // the disk of each drive, in the order of Plan.places
}

// diskKey identifies a disk by its name. A drive whose disk is unknown counts as a disk of its own.
type diskKey struct {
	name  string
	drive DriveID
}

func (d *disks) add(drive DriveID, name string) {
	key := diskKey{name: name}
	if name == "" {
		key.drive = drive
	}
	d.of = append(d.of, number(d.numbers, key))
}

// shared reports whether any disk has more than one drive.
func (d *disks) shared() bool { return len(d.numbers) < len(d.of) }

// othersOnDisk counts the slots of a group that are on the same disk as the given drive. It leaves out the given
// slot.
func (p *Plan) othersOnDisk(group GroupID, slot int, drive int32) (n int) {
	if !p.disks.shared() {
		return 0
	}
	for i, s := range p.slots[group] {
		if i != slot && s != emptySlot && p.disks.of[s] == p.disks.of[drive] {
			n++
		}
	}
	return n
}

// disksWith returns how many disk failures a group would survive if the given slot were on the given drive.
func (p *Plan) disksWith(group GroupID, slot uint8, holder int32) int {
	spare := int(p.Groups[group].Scheme.Parity)
	var onDisks []int32
	for i, s := range p.slots[group] {
		if i == int(slot) {
			s = holder
		}
		if s == emptySlot {
			spare--
		} else if p.disks.shared() {
			onDisks = append(onDisks, p.disks.of[s])
		}
	}
	if !p.disks.shared() {
		return max(spare, 0)
	}
	byDisk := make([]int, len(onDisks))
	for _, disk := range onDisks {
		byDisk[slices.Index(onDisks, disk)]++
	}
	return FailuresTolerated(byDisk, spare)
}

// keepsDisks reports whether a group survives as many disk failures as before if a slot moves to the given drive.
func (p *Plan) keepsDisks(group GroupID, slot uint8, to int32) bool {
	return !p.disks.shared() || p.disksWith(group, slot, to) >= p.disksWith(group, slot, p.slots[group][slot])
}

// DisksSurvived returns how many disk failures all groups of a scheme survive once their slots are settled. The
// groups need not be indexed by ID.
func (f *Fleet) DisksSurvived(groups []Group, scheme Scheme) int {
	var chosen []Group
	for _, g := range groups {
		if g.Scheme == scheme && !g.Ended {
			chosen = append(chosen, g)
		}
	}
	p := (&Fleet{Places: f.Places}).Plan(chosen)
	least := int(scheme.Parity)
	for i, holders := range p.slots {
		least = min(least, p.disksWith(GroupID(i), 0, holders[0]))
	}
	return least
}

// sharesDisks reports whether any two of the drives are on one disk.
func sharesDisks(drives []Candidate) bool { return fleetOfCandidates(drives).Plan(nil).disks.shared() }
