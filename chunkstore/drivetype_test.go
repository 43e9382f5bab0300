package chunkstore_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/vfs"
)

// timedSyncs returns a file system on which each sync of a segment file takes the number of nanoseconds in took.
func timedSyncs(took *atomic.Int64) vfs.FS {
	return &vfs.Fault{FS: vfs.NewMem(), Before: func(op vfs.Op) error {
		if op.Kind == vfs.OpSync && strings.Contains(op.Name, "/segments/") {
			time.Sleep(time.Duration(took.Load()))
		}
		return nil
	}}
}

// Only a drive that is classified as slow uses read-ahead, so the test observes read-ahead to learn the
// classification.
func TestTheTypeOfADriveFollowsItsSyncsUnlessItIsSet(t *testing.T) {
	for kind, want := range map[chunkstore.DriveType][3]bool{
		chunkstore.DriveAuto: {true, false, true}, chunkstore.DriveSSD: {}, chunkstore.DriveHDD: {true, true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var took atomic.Int64
			drive := &spinningDrive{FS: timedSyncs(&took)}
			d := openDisk(t, chunkstore.DiskConfig{FS: drive, Dir: storeDir, Type: kind})
			commitAndCompare(t, d, writeInTurns(t, d, 1, mib/4), mib/4)
			var slow [3]bool
			for phase, sync := range []time.Duration{8 * time.Millisecond, time.Millisecond, 8 * time.Millisecond} {
				took.Store(int64(sync))
				for n := range 70 {
					if err := writeSlowly(t, d, 1+100*phase+n, 1, always).Commit(); err != nil {
						t.Fatal(err)
					}
				}
				before := drive.ahead
				if _, err := chunkstoretest.Read(t.Context(), d, chunkstoretest.ID(0), 0, -1); err != nil {
					t.Fatal(err)
				}
				slow[phase] = drive.ahead > before
			}
			if took.Store(0); slow != want {
				t.Errorf("%s: with slow, fast and slow syncs, the drive counts as slow: %v; want %v", kind, slow, want)
			}
		})
	}
}

// The simulated disk array takes 4 ms for a sync, and no time to write data. A commit of 4 MiB must not wait the
// 17 ms that a single disk would need for that data.
func TestCommitsToAnArrayDoNotWaitAsForOneDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var took atomic.Int64
		d, _ := openSpinning(t, timedSyncs(&took), &testBudget{})
		never := func() bool { return false }
		defer writeSlowly(t, d, 0, mib, never).Abort()
		took.Store(int64(4 * time.Millisecond))
		defer took.Store(0)
		var began time.Time
		for n := range 4 {
			began = time.Now()
			if err := writeSlowly(t, d, 1+n, 4*mib, never).Commit(); err != nil {
				t.Fatal(err)
			}
		}
		if waited := time.Since(began); waited > 8*time.Millisecond {
			t.Errorf("a commit took %s of virtual time", waited)
		}
	})
}
