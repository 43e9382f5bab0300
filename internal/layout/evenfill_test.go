package layout

import "testing"

// One drive has many small slots, and another few large ones. Only its fill keeps the second from receiving more.
func TestAnOfflineDriveStartsNoBalancing(t *testing.T) {
	var takers []Candidate
	var groups []Group
	var bytes SlotBytes
	for i, slotsMiB := range [][]int64{{50, 50, 50, 50, 50, 50}, {550}, {100, 100, 100, 100, 100}} {
		d := drive(byte(i+1), 1, 1000)
		d.FreeBytes -= FixedReserve(d.CapacityBytes)
		for _, mib := range slotsMiB {
			groups = append(groups, Group{ID: GroupID(len(groups)), Slots: []DriveID{d.Drive}, Purpose: Purpose{Scheme: SingleCopy}})
			bytes = append(bytes, []int64{mib << 20})
			d.FreeBytes -= mib << 20
		}
		takers = append(takers, d)
	}
	f := fleetOfDrives(takers...)
	f.Bytes = bytes
	if steps := f.Plan(groups).Schedule(true).Steps; len(steps) > 0 {
		t.Fatalf("with all drives online, the plan has the moves %+v", steps)
	}
	f.Takers = takers[:2]
	f.Offline = map[DriveID]bool{takers[2].Drive: true}
	if steps := f.Plan(groups).Schedule(true).Steps; len(steps) > 0 {
		t.Errorf("with a drive offline, the plan has the moves %+v", steps)
	}
}
