package layout

import "testing"

func TestASuccessorTakesAllSlotsOfAFullDrive(t *testing.T) {
	for name, tc := range map[string]struct {
		sizeMiB, freeMiB int64
		anotherIsLost    bool
		finishes         bool
	}{
		"the same size":          {sizeMiB: 1000, freeMiB: 899, finishes: true},
		"another drive is lost":  {sizeMiB: 2000, freeMiB: 1800, anotherIsLost: true, finishes: true},
		"too small":              {sizeMiB: 800, freeMiB: 720},
		"half used by something": {sizeMiB: 1000, freeMiB: 450},
	} {
		t.Run(name, func(t *testing.T) {
			old, other, third := drive(1, 1, 1000), drive(2, 2, 1000), drive(3, 3, 1000)
			groups := groupsOn(t, Scheme{2, 1}, old, other, third)
			successor := drive(4, 1, tc.sizeMiB)
			old.FreeBytes, successor.FreeBytes = 10<<20, tc.freeMiB<<20
			f := fleetOfDrives(old, other, third, successor)
			f.Takers = f.Takers[2:]
			f.Departures = map[DriveID]Departure{old.Drive: {Successor: successor.Drive}}
			if tc.anotherIsLost {
				f.Departures[other.Drive] = Departure{Lost: true}
			}
			f.Bytes = NewSlotBytes(groups)
			for _, slots := range f.Bytes {
				for i := range slots {
					slots[i] = 29 << 20 // an estimate, which adds up to more than the drive holds
				}
			}
			moved := 0
			for _, s := range f.Plan(groups).Schedule(true).Steps {
				if s.From == old.Drive && f.Plan(groups).Allows(s) {
					moved++
				}
			}
			if (moved == len(groups)) != tc.finishes {
				t.Errorf("%d of %d slots move; want all: %t", moved, len(groups), tc.finishes)
			}
		})
	}
}
