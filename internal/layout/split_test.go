package layout

import (
	"math"
	"slices"
	"strings"
	"testing"
)

// Stored parts are found by this hash. If the test fails, the change makes them unreadable.
func TestTheSplitHashIsStable(t *testing.T) {
	for group, want := range map[GroupID]string{
		0:    "0000100011000101111101100000101111010110011011101001010001010101",
		1:    "0010010110110011110010010100011101011001111000100010010000001111",
		8000: "1000110111101001000011001011001001010111101001100100111000110101",
	} {
		var got strings.Builder
		for i := range uint64(64) {
			got.WriteByte('0' + byte(half(group, NewAttemptID(Incarnation(1+i/32), RegistryTime(1_000_000*(i/4)), i))))
		}
		if got.String() != want {
			t.Errorf("group %d: halves %s, want %s", group, got.String(), want)
		}
	}
}

// Parts from before, between and after splits all spread evenly, and stay on their drives.
func TestSplitsShareThePartsEvenly(t *testing.T) {
	const parts, splits = 40_000, 3
	v := &View{Drives: map[DriveID]DriveStatus{}}
	var drives []Candidate
	for i := range byte(8) {
		drives = append(drives, Candidate{Drive: DriveID{1 + i}, Node: NodeID{1 + i}})
		v.Drives[drives[i].Drive] = DriveStatus{Alive: true, Writable: true}
	}
	var err error
	if v.Groups, err = NewGroups(Scheme{4, 2}, drives, 4); err != nil {
		t.Fatal(err)
	}
	views := []View{*v}
	for range splits {
		v.Groups = Split(v.Groups)
		views = append(views, *v)
	}
	for age := range views {
		counts := map[GroupID]int{}
		for i := range uint64(parts) {
			attempt := NewAttemptID(1, RegistryTime(i/10), i)
			p, err := Place(&views[age], attempt, 1<<20)
			g, known := v.GroupOf(Layout{Attempt: attempt, Group: p.Group.ID})
			if err != nil || !known || !slices.Equal(g.Slots, p.Group.Slots) {
				t.Fatalf("placed in %+v (%v), found in %+v", p.Group, err, g)
			}
			counts[g.ID]++
		}
		groups := 0
		for _, recorded := range views[age].Groups {
			if recorded.Old {
				continue
			}
			for g, n := range CurrentGroups(v.Groups, recorded.ID) {
				groups++
				if share := float64(counts[g.ID]) * (4 << splits) / parts; n != splits-age || math.Abs(share-1) > 0.12 {
					t.Errorf("placed after %d splits: group %d is %d splits away and has %.2f of its share", age, g.ID, n, share)
				}
			}
		}
		if groups != 4<<splits {
			t.Errorf("placed after %d splits: %d current groups, want %d", age, groups, 4<<splits)
		}
	}
	if g, known := v.Group(0); known {
		t.Errorf("a split group is still found by its ID: %+v", g)
	}
}

func TestNeedsSplit(t *testing.T) {
	for name, c := range map[string]struct {
		scheme                Scheme
		groups, drives, nodes int
		want                  bool
	}{
		"16 slots per drive":                {Scheme{4, 2}, 32, 12, 12, false},
		"fewer":                             {Scheme{4, 2}, 32, 13, 13, true},
		"the last split":                    {Scheme{4, 2}, 2048, 2000, 200, true},
		"too many groups":                   {Scheme{4, 2}, 2049, 2000, 200, false},
		"no groups":                         {Scheme{4, 2}, 0, 6, 6, false},
		"single copies, drives on its node": {SingleCopy, 32, 3, 1, true},
		"single copies, drives elsewhere":   {SingleCopy, 32, 3, 3, false},
	} {
		f := Fleet{Places: map[DriveID]Candidate{}}
		for i := range c.drives {
			drive := Candidate{Drive: DriveID{1, byte(i), byte(i >> 8)}, Node: NodeID{1, byte(i % c.nodes)}}
			f.Takers, f.Places[drive.Drive] = append(f.Takers, drive), drive
		}
		groups, err := NewGroups(c.scheme, f.Takers[:c.scheme.Total()], c.groups)
		if err != nil {
			t.Fatal(err)
		}
		groups = append(groups, Group{Old: true, Slots: make([]DriveID, 100)})
		if got := f.NeedsSplit(groups); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
