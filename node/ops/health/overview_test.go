package health

import (
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/admin"
)

// The sentence must never promise more than the worst part has.
func TestTheSummary(t *testing.T) {
	for want, change := range map[string]func(*admin.Status){
		"All 6 nodes are up; all data can be read.":                            func(*admin.Status) {},
		"All 6 nodes are up; some data cannot be read now.":                    func(s *admin.Status) { s.Margins.BySpare[0].Parts = 1 },
		"All 6 nodes are up; all uploads are refused.":                         func(s *admin.Status) { s.Groups.Refusing, s.Stores.Full = true, 6 },
		"All 6 nodes are up; the cluster is still forming.":                    func(s *admin.Status) { s.Groups.Total = 0 },
		"All 6 nodes are up; some chunks are missing and could not be healed.": func(s *admin.Status) { s.Unhealed = make([]admin.NodeRef, 1) },
		"The node is up; all data can be read.":                                func(s *admin.Status) { s.Nodes.Up, s.Groups.Empty = 1, 32 },
		"3 of 6 nodes are down; all reads and writes are refused.":             func(s *admin.Status) { s.Leader, s.Nodes.Up, s.Down = nil, 3, make([]admin.NodeRef, 3) },
	} {
		s := admin.Status{
			Leader: &admin.NodeRef{}, Nodes: admin.NodeCounts{Up: 6}, Groups: admin.GroupCounts{Total: 32}, Survives: "zone",
			Margins: admin.Margins{BySpare: []admin.SpareCount{{Spare: -1}, {Spare: 0}, {Spare: 1}, {Spare: 2, Groups: 32, Parts: 1000}}},
		}
		change(&s)
		if Assess(&s); clusterSummary(&s) != want {
			t.Errorf("%q, want %q", clusterSummary(&s), want)
		}
	}
}

func TestOnlyDrivesThatTakeChunksHaveSpace(t *testing.T) {
	drive := func(state admin.StoreState, driveState string, free int64) admin.Store {
		return admin.Store{State: state, Duty: driveState, CapacityBytes: 1000, FreeBytes: free}
	}
	nodes := []admin.Node{
		{Name: "node1", Stores: []admin.Store{drive(admin.StoreUp, "in", 750), drive(admin.StoreUp, "draining", 900), drive(admin.StoreFenced, "in", 900)}},
		{Name: "node2", Stores: []admin.Store{drive(admin.StoreUp, "in", 250), drive(admin.StoreUp, "in", -1)}},
	}
	if s := space(nodes, admin.Growth{BytesPerDay: 100, Seconds: 24 * 3600}, nil); s.CapacityBytes != 2000 || *s.DaysToFull != 10 || s.Fullest.Node.Name != "node2" || s.FullestPercent != 75 {
		t.Errorf("%+v", s)
	}
	if s := space(nodes, admin.Growth{BytesPerDay: -100, Seconds: 24 * 3600}, nil); s.DaysToFull != nil {
		t.Errorf("what shrinks is full in %v days", *s.DaysToFull)
	}
}

func TestAForecastNeedsHistoryInProportion(t *testing.T) {
	const day = 24 * time.Hour
	for _, tc := range []struct {
		history        time.Duration
		perDay, free   int64 // GiB
		want           string
		wantDaysToFull bool
	}{
		{0, 0, 30, "No forecast yet: it needs an hour of history.", false},
		{8 * time.Minute, 1, 30, "No forecast yet: it needs an hour of history.", false},
		{8 * time.Minute, 1000, 1, "No forecast yet: it needs an hour of history.", false},
		{time.Hour, 24, 6, "Full in 6 hours at 24.0 GiB a day, measured over the last 60 minutes.", true},
		{8 * time.Hour, 1, 30, "Not full within 10 days at 1.0 GiB a day, measured over the last 8 hours.", false},
		{day, 1, 30, "Full in 30 days at 1.0 GiB a day, measured over the last 24 hours.", true},
		{14 * day, 1, 5000, "Not full within 420 days at 1.0 GiB a day, measured over the last 14 days.", false},
		{3 * day, -1, 30, "Usage has not grown in the last 3 days.", false},
	} {
		s := space(nil, admin.Growth{BytesPerDay: tc.perDay << 30, Seconds: tc.history.Seconds()}, &admin.Usable{RawFreeBytes: tc.free << 30})
		if got := s.Forecast(); got != tc.want || (s.DaysToFull != nil) != tc.wantDaysToFull {
			t.Errorf("%+v: %q, days_to_full %v", tc, got, s.DaysToFull)
		}
	}
}

func TestThroughputCountsOnlyTheTimeThatHasPassed(t *testing.T) {
	var hour traffic.Minutes
	for i := range hour {
		hour[i] = traffic.Minute{Requests: 120, BytesIn: 6000, BytesOut: 600}
	}
	hour[0].Requests, hour[59] = 6000, traffic.Minute{Requests: 60, BytesIn: 3000, BytesOut: 300}
	got := throughput(&hour, time.Date(2026, 1, 1, 12, 0, 29, 0, time.UTC))
	if got.Load != (admin.Load{Requests: 2, BytesIn: 100, BytesOut: 10}) || len(got.ByMinute) != 60 || got.ByMinute[0].Requests != 100 {
		t.Errorf("%+v", got)
	}
}

func TestADriveHasOneState(t *testing.T) {
	var got []string
	for _, d := range nodeSummary((admin.Node{Stores: []admin.Store{
		{State: admin.StoreUp, Duty: "in"}, {State: admin.StoreUp, Duty: "in", Full: true}, {State: admin.StoreUp, Duty: "draining", Full: true},
		{State: admin.StoreDown, Duty: "draining"}, {State: admin.StoreFenced, Duty: "in"}, {State: admin.StoreDown, Duty: "out"},
	}}), "").Drives {
		got = append(got, d.State)
	}
	if want := []string{"up", "full", "draining", "down", "fenced", "out"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
