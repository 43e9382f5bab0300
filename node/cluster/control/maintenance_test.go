package control

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/metadata"
)

func TestMaintenanceDelaysMarkingOutUntilItExpires(t *testing.T) {
	for name, tc := range map[string]struct {
		fail   func(*fakeCluster)
		during metadata.DriveStateRecord
	}{
		"offline": {func(f *fakeCluster) { f.silent[node(2)] = true }, metadata.DriveIn},
		"missing": {func(f *fakeCluster) { f.missing[store(2)] = true }, metadata.DriveIn},
		"fenced":  {func(f *fakeCluster) { f.fenced[store(2)] = true }, metadata.DriveOut},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(t, 9)
			f.t.Members[1].MaintenanceUntil = time.Now().Add(25 * time.Minute)
			tc.fail(f)
			f.missing[store(5)] = true
			f.run(t, 15*time.Minute)
			if own, other := f.t.DriveState(store(2)).State, f.t.DriveState(store(5)).State; own != tc.during || other != metadata.DriveOut {
				t.Errorf("%s: the drive is %s, want %s; a missing drive of another node is %s", name, own, tc.during, other)
			}
			f.run(t, 11*time.Minute) // a new leader
			if got := f.t.DriveState(store(2)).State; got != metadata.DriveOut {
				t.Errorf("%s: the drive is %s a minute after the end", name, got)
			}
		})
	}
}

// nodeInMaintenance returns a cluster whose seventh node is new, and in maintenance for ten minutes.
func nodeInMaintenance(t *testing.T) *fakeCluster {
	f := newFakeCluster(t, 6)
	f.add(7, "b", "new")
	f.t.Members[6].MaintenanceUntil = time.Now().Add(10 * time.Minute)
	return f
}

func TestANodeInMaintenanceGetsSlotsOnlyAfterwards(t *testing.T) {
	for name, driveStates := range map[string][]metadata.DriveState{
		"rebalancing": nil,
		"drain":       {{Drive: store(1), State: metadata.DriveDraining, Version: 1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := nodeInMaintenance(t)
			f.t.DriveStates = driveStates
			if f.run(t, 9*time.Minute); f.held(7) > 0 {
				t.Errorf("%s: the node got %d slots during its maintenance", name, f.held(7))
			}
			if f.run(t, 3*time.Minute); f.held(7) == 0 || driveStates != nil && f.held(1) > 0 {
				t.Errorf("%s: after the maintenance, the node has %d slots, and the first node %d", name, f.held(7), f.held(1))
			}
		})
	}
}

func TestANodeInMaintenanceGetsTheSlotsOfADeadDrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := nodeInMaintenance(t)
		f.t.DriveStates = []metadata.DriveState{{Drive: store(1), State: metadata.DriveDead, Version: 1}}
		if f.run(t, time.Minute); f.held(1) > 0 {
			t.Errorf("the dead drive still has %d slots", f.held(1))
		}
	})
}

func TestANodeInMaintenanceMovesSlotsBetweenItsDrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := mirrorWithNewDrive(t, 2)
		f.t.Members[0].MaintenanceUntil = time.Now().Add(10 * time.Minute)
		if f.run(t, time.Minute); f.held(3) == 0 {
			t.Error("the new drive got no slots")
		}
	})
}

func TestOnlyALostSlotReturnsToANodeInMaintenance(t *testing.T) {
	for state, returns := range map[metadata.DriveStateRecord]bool{metadata.DriveDraining: false, metadata.DriveOut: true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(t, 6)
			f.add(7, "b", "new")
			f.unsettled = true
			if f.run(t, time.Minute); f.held(7) == 0 {
				t.Fatal("no slot moves to the new drive")
			}
			moving := f.held(7)
			for i := range 6 {
				f.t.Members[i].MaintenanceUntil = time.Now().Add(10 * time.Minute)
			}
			f.t.DriveStates = []metadata.DriveState{{Drive: store(7), State: state, Version: 1}}
			f.version++
			if f.run(t, 5*time.Minute); (f.held(7) < moving) != returns {
				t.Errorf("a drive that is %s has %d of %d slots during the maintenance", state, f.held(7), moving)
			}
			if f.run(t, 10*time.Minute); f.held(7) > 0 {
				t.Errorf("a drive that is %s has %d slots after the maintenance", state, f.held(7))
			}
		})
	}
}
