package control

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// mirrorWithNewDrive returns one node with 1+1 groups on n drives, and one more drive without slots.
func mirrorWithNewDrive(t *testing.T, n int) *fakeCluster {
	t.Helper()
	f := &fakeCluster{}
	f.add(1, "a", "A")
	for i := 2; i <= n+1; i++ {
		f.createGroups(t, layout.Scheme{Data: 1, Parity: 1})
		f.t.Stores = append(f.t.Stores, metadata.Drive{ID: store(i), Node: node(1), Zone: "a"})
	}
	return f
}

func TestTheOnlyDriveIsReplacedAndNotMirrored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := mirrorWithNewDrive(t, 1)
		f.unsettled = true
		f.replaces = map[layout.DriveID]layout.DriveID{store(2): store(1)}
		f.run(t, awaitLimit/2)
		f.t.DriveStates = []metadata.DriveState{{Drive: store(1), State: metadata.DriveDraining, Version: 1, Retires: true, Successor: store(2)}}
		f.run(t, awaitLimit/2)
		if f.held(1) != 0 || f.held(2) != len(f.t.Groups) {
			t.Errorf("the old drive holds %d slots, and the new one %d", f.held(1), f.held(2))
		}
	})
}

func TestBalancingWaitsUntilTheDisksAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := mirrorWithNewDrive(t, 2)
		f.disks = map[layout.DriveID]string{store(1): "A", store(3): "B"}
		if f.run(t, awaitLimit/2); len(f.moves) > 0 {
			t.Fatalf("%d slots moved while a disk was unknown", len(f.moves))
		}
		f.disks[store(2)] = "B"
		if f.run(t, awaitLimit/2); f.held(1) != len(f.t.Groups) || f.held(3) == 0 {
			t.Errorf("disk A has %d slots of %d groups, and the new directory %d", f.held(1), len(f.t.Groups), f.held(3))
		}
	})
}

func TestADriveOnAnUnknownDiskIsUsedInTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := mirrorWithNewDrive(t, 2)
		f.disks = map[layout.DriveID]string{store(1): "A", store(2): "B"}
		if f.run(t, awaitLimit+time.Minute); f.held(3) == 0 {
			t.Error("the new drive got no slots")
		}
	})
}
