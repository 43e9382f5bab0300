package layout

import "testing"

// A drive lacks 80 MiB of its eight slots of 100 MiB. All of that may belong to the slot that left first.
func TestASlotThatLeftEarlyReturnsOnlyIfAllThatItMayLackFits(t *testing.T) {
	for freeMiB, earlyReturns := range map[int64]bool{50: false, 150: true} {
		origin, holder := drive(1, 1, (720+freeMiB)*10/9), drive(2, 2, 2000)
		origin.FreeBytes = freeMiB << 20
		f := fleetOfDrives(origin, holder)
		var groups []Group
		for id := range GroupID(8) {
			groups = append(groups, Group{ID: id, Slots: []DriveID{holder.Drive}, Moves: []Move{{Former: origin.Drive, At: 2}}})
			f.Bytes = append(f.Bytes, []int64{100 << 20})
		}
		groups[0].Moves[0].At = 1
		p := f.Plan(groups)
		if got := p.MayReturn(0, 0); got != earlyReturns {
			t.Errorf("%d MiB free: the slot that left first returns: %t, want %t", freeMiB, got, earlyReturns)
		}
		if !p.MayReturn(1, 0) {
			t.Errorf("%d MiB free: a slot that left last does not return", freeMiB)
		}
		f.Takers[0].FreeBytes -= 100 << 20 // as the controller does when a slot has just settled
		if f.Plan(groups).MayReturn(0, 0) {
			t.Errorf("%d MiB free: the slot that left first returns although 100 MiB of that may be in use", freeMiB)
		}
	}
}
