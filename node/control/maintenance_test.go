package control

import (
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testbubble"
	"github.com/partstore/partstore/metadata"
)

func TestMaintenanceDelaysMarkingOutUntilItExpires(t *testing.T) {
	for name, tc := range map[string]struct {
		fail   func(*fakeCluster)
		during metadata.DutyState
	}{
		"offline": {func(f *fakeCluster) { f.silent[node(2)] = true }, metadata.DutyIn},
		"missing": {func(f *fakeCluster) { f.missing[store(2)] = true }, metadata.DutyIn},
		"fenced":  {func(f *fakeCluster) { f.fenced[store(2)] = true }, metadata.DutyOut},
	} {
		testbubble.Run(t, func(t *testing.T) {
			f := newFakeCluster(t, 9)
			f.t.Members[1].MaintenanceUntil = time.Now().Add(25 * time.Minute)
			tc.fail(f)
			f.missing[store(5)] = true
			f.run(t, 15*time.Minute)
			if own, other := f.t.Duty(store(2)).State, f.t.Duty(store(5)).State; own != tc.during || other != metadata.DutyOut {
				t.Errorf("%s: the drive is %s, want %s; a missing drive of another node is %s", name, own, tc.during, other)
			}
			f.run(t, 11*time.Minute) // a new leader
			if got := f.t.Duty(store(2)).State; got != metadata.DutyOut {
				t.Errorf("%s: the drive is %s a minute after the end", name, got)
			}
		})
	}
}
