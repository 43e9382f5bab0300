package health

import (
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestOnlyWhatIsSurvivedCanBeRebuilt(t *testing.T) {
	for _, tc := range []struct {
		name      string
		tolerance admin.Tolerance
		free      int64
		down      int
		want      string
	}{
		{"one drive", admin.Tolerance{}, 100, 0, ""},
		{"one node", admin.Tolerance{Drives: 1}, 100, 0, "a lost drive up to 75% full"},
		{"three nodes", admin.Tolerance{Drives: 2, Nodes: 1}, 100, 0, "a lost drive up to 75% full, a lost node only after it is replaced"},
		{"too full", admin.Tolerance{Drives: 1}, 20, 0, "a lost drive only after it is replaced"},
		{"the spare drive is down", admin.Tolerance{Drives: 1}, 100, 1, ""},
	} {
		s := admin.Status{Leader: &admin.NodeRef{}, Tolerance: &tc.tolerance, Stores: admin.StoreCounts{Down: tc.down}}
		s.Usable = &admin.Usable{CapacityBytes: 100, FreeBytes: tc.free, Rebuildable: &admin.Rebuildable{DriveBytes: 75}}
		if got := CanRebuild(&s); got != tc.want {
			t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestAnOutageIsNoCapacityLimit(t *testing.T) {
	s := admin.Status{Usable: &admin.Usable{Limit: &admin.CapacityLimit{}}}
	s.Nodes.Up, s.Stores.Up = 1, 2
	if capacityLimit(&s) == "" {
		t.Error("a small drive is not reported")
	}
	s.Nodes.Down, s.Stores.Down = 2, 2
	if got := capacityLimit(&s); got != "" {
		t.Errorf("an isolated node reports %q", got)
	}
}
