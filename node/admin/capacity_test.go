package admin

import "testing"

func TestOnlyWhatIsSurvivedCanBeRebuilt(t *testing.T) {
	for _, tc := range []struct {
		name      string
		tolerance Tolerance
		free      int64
		down      int
		want      string
	}{
		{"one drive", Tolerance{}, 100, 0, ""},
		{"one node", Tolerance{Drives: 1}, 100, 0, "a lost drive up to 75% full"},
		{"three nodes", Tolerance{Drives: 2, Nodes: 1}, 100, 0, "a lost drive up to 75% full, a lost node only after it is replaced"},
		{"too full", Tolerance{Drives: 1}, 20, 0, "a lost drive only after it is replaced"},
		{"the spare drive is down", Tolerance{Drives: 1}, 100, 1, ""},
	} {
		s := Status{Leader: &NodeRef{}, Tolerance: &tc.tolerance, Stores: StoreCounts{Down: tc.down}}
		s.Usable = &Usable{CapacityBytes: 100, FreeBytes: tc.free, Rebuildable: &Rebuildable{DriveBytes: 75}}
		if got := s.CanRebuild(); got != tc.want {
			t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
		}
	}
}
