package layout

import "testing"

func TestGroupsThatAwaitDataDoNotSkewPlacement(t *testing.T) {
	const own, parts = 4, 4000
	drives := []DriveID{{1}, {2}}
	v := &View{Drives: map[DriveID]DriveStatus{drives[0]: {Writable: true}, drives[1]: {Writable: true}}}
	for id := range GroupID(MaxGroups) {
		v.Groups = append(v.Groups, Group{ID: id, Old: true, Purpose: Purpose{Ended: true, AwaitsData: true}})
	}
	if p, err := Place(v, AttemptID{}, 1); err == nil || !AwaitsGroups(v.Groups) {
		t.Fatalf("without new groups, Place = %+v, %v, and AwaitsGroups = %t", p, err, AwaitsGroups(v.Groups))
	}
	for id := range GroupID(own) {
		v.Groups = append(v.Groups, Group{ID: MaxGroups + id, Slots: drives, Purpose: Purpose{Scheme: Scheme{1, 1}}})
	}
	counts := map[GroupID]int{}
	for i := range uint64(parts) {
		p, err := Place(v, NewAttemptID(1, 1, i), 1)
		if err != nil {
			t.Fatal(err)
		}
		counts[p.Group.ID]++
	}
	for id, n := range counts {
		if id < MaxGroups || n > parts/own*11/10 {
			t.Errorf("group %d got %d of %d parts", id, n, parts)
		}
	}
}
