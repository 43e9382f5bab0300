package layout

import (
	"encoding/binary"
	"slices"
	"testing"
)

func TestSteeringPrefersAnEmptyDriveWithoutAHotSpot(t *testing.T) {
	v := &View{Drives: map[DriveID]DriveStatus{}}
	var drives []Candidate
	for i := range byte(24) {
		d := drive(i+1, i, 1000)
		drives = append(drives, d)
		v.Drives[d.Drive] = DriveStatus{Writable: true}
	}
	v.Groups = groupsOn(t, Scheme{2, 1}, drives...)
	empty := drives[0].Drive
	bytes := NewSlotBytes(v.Groups)
	chunksIfItHas := func(bytesPerSlot int64) (chunks float64) {
		for _, g := range v.Groups {
			for slot, s := range g.Slots {
				if bytes[g.ID][slot] = 20 << 20; s == empty {
					bytes[g.ID][slot] = bytesPerSlot
				}
			}
		}
		v.Steering = Steer(v.Groups, bytes, drives)
		for n := range uint64(20000) {
			var attempt AttemptID
			binary.BigEndian.PutUint64(attempt[8:], n)
			p, err := Place(v, attempt, -1)
			if err != nil {
				t.Fatal(err)
			}
			if slices.Contains(p.Group.Slots, empty) {
				chunks++
			}
		}
		return chunks
	}
	even := chunksIfItHas(20 << 20)
	if v.Steering != nil {
		t.Errorf("evenly filled drives are steered: %v", v.Steering)
	}
	if steered := chunksIfItHas(0); steered < 1.5*even || steered > 2*even {
		t.Errorf("the empty drive gets %.0f chunks instead of %.0f; want 1.5 to 2 times as many", steered, even)
	}
}
