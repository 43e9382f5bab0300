package layout

import "testing"

func TestPaceIsOnlyAPreference(t *testing.T) {
	for _, tc := range []struct {
		name             string
		scheme           Scheme
		drives, impaired int
		pace             Pace
		want             Scheme
		avoided, full    bool
	}{
		{"fewer data shards", Scheme{2, 1}, 3, 1, PaceSlow, Scheme{1, 1}, true, true},
		{"another group", Scheme{4, 2}, 12, 1, PaceSlow, Scheme{4, 2}, true, true},
		{"would lose parity", Scheme{1, 2}, 3, 1, PaceSlow, Scheme{1, 2}, false, true},
		{"would fail", Scheme{2, 1}, 3, 2, PaceSlow, Scheme{2, 1}, false, true},
		{"stalled", Scheme{1, 2}, 3, 1, PaceStalled, Scheme{1, 1}, true, false},
		{"all spinning up", Scheme{2, 1}, 3, 3, PaceStalled, Scheme{2, 1}, false, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			v := testView(t, tc.scheme, tc.drives, tc.drives)
			impaired := map[DriveID]bool{}
			for _, id := range v.Groups[0].Slots[:tc.impaired] {
				s := v.Drives[id]
				s.Pace = tc.pace
				v.Drives[id], impaired[id] = s, true
			}
			for n := range uint64(100) {
				attempt := NewAttemptID(1, 1, n)
				p, err := Place(v, attempt, 5<<20)
				avoided := true
				for i := range p.Slots {
					avoided = avoided && !impaired[p.Drive(i)]
				}
				if err != nil || p.Scheme != tc.want || avoided != tc.avoided {
					t.Fatalf("Place = %s, avoided %t, %v; want %s, avoided %t", p.Scheme, avoided, err, tc.want, tc.avoided)
				}
				if _, full := PlaceFull(v, attempt, 5<<20); full != tc.full {
					t.Fatalf("PlaceFull = %t, want %t", full, tc.full)
				}
			}
		})
	}
}
