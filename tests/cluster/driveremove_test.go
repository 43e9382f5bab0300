package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// awaitListed waits until a drive, which may be retired, meets a condition.
func awaitListed(c *testcluster.Cluster, id layout.DriveID, what string, meets func(admin.Store) bool) (found admin.Store) {
	c.T.Helper()
	c.Await("the drive "+what, func() error {
		list, err := c.Admin(1).AllNodes(c.T.Context())
		for _, n := range list.Nodes {
			if at := slices.IndexFunc(n.Stores, func(s admin.Store) bool { return s.ID == id }); at >= 0 {
				found = n.Stores[at]
			}
		}
		if err == nil && !meets(found) {
			return fmt.Errorf("%+v", found)
		}
		return err
	})
	return found
}

func beginRemoval(c *testcluster.Cluster, id layout.DriveID, state string) {
	c.T.Helper()
	r, err := admin.RemoveDrive.Call(c.T.Context(), c.Admin(1), admin.DriveRemoval{Store: id})
	c.Must(err)
	if !r.Done || r.Duty != state {
		c.T.Errorf("the removal is %+v, want the drive %s", r, state)
	}
}

func TestDrivesAreRemoved(t *testing.T) {
	testtier.Slow(t)
	c := startDrives(t, time.Hour)
	objects := map[string][]byte{"object": uploadWhole(t, c, others(3), "object", 1, 300_000)}
	awaitClean(c)
	working, failed := driveIn(c, 2, driveOf(c.Dir(2))), driveIn(c, 3, driveOf(c.Dir(3)))
	removed := func(s admin.Store) bool { return s.Duty == "dead" && s.Retired() && s.State == admin.StoreDown }

	changeRepair(c, 1, metadata.RepairPause)
	beginRemoval(c, working.ID, "draining")
	begun := awaitListed(c, working.ID, "is being removed", func(s admin.Store) bool { return s.Retiring })
	_, err := c.Admin(1).DecideStore(t.Context(), admin.StoreDecision{Store: working.ID, Duty: "in", Version: begun.Version})
	c.Must(err)
	awaitListed(c, working.ID, "is kept", func(s admin.Store) bool { return !s.Retiring && s.Duty == "in" })
	changeRepair(c, 1, metadata.RepairResume)
	awaitClean(c)

	beginRemoval(c, working.ID, "draining")
	awaitListed(c, working.ID, "is removed", removed)
	awaitClosed(c, working.Dir)
	c.Must(os.RemoveAll(working.Dir)) // store_dirs still lists it
	restartNode(c, 2)
	awaitClean(c)

	c.Must(os.Rename(failed.Dir, failed.Dir+"-gone"))
	awaitListed(c, failed.ID, "is down", func(s admin.Store) bool { return s.State == admin.StoreDown })
	beginRemoval(c, failed.ID, "out")
	awaitListed(c, failed.ID, "is removed", removed)
	awaitClean(c)
	checkDrives(t, c, objects)

	last := driveIn(c, 3, filepath.Join(c.Dir(3), "store"))
	if _, err := admin.RemoveDrive.Call(t.Context(), c.Admin(1), admin.DriveRemoval{Store: last.ID}); !errors.Is(err, admin.ErrMargin) {
		t.Errorf("removing the last drive of one of three nodes: %v", err)
	}
}

func TestAMissingDriveKeepsItsSerialNumber(t *testing.T) {
	testtier.Gate(t)
	c := startDrives(t, time.Hour)
	drive := driveIn(c, 2, driveOf(c.Dir(2)))
	volume, err := vfs.VolumeOf(drive.Dir)
	c.Must(err)
	if want := volume.Label(); drive.Serial != want.Serial || drive.Model != want.Model {
		t.Errorf("the drive is %+v, want the label %+v", drive, want)
	}

	// It was on another disk than its mount point.
	c.Must(c.Stop(2))
	c.Must(os.WriteFile(filepath.Join(c.Dir(2), "disks.json"), fmt.Appendf(nil, `{"%s": {"serial": "WKD0"}}`, drive.ID), 0o600))
	c.Must(os.Rename(drive.Dir, drive.Dir+"-away"))
	emptyDir(c, drive.Dir)
	c.Must(c.Start(2))
	awaitListed(c, drive.ID, "has its last serial number", func(s admin.Store) bool { return s.Fault != "" && s.Serial == "WKD0" })

	c.Must(os.Remove(drive.Dir))
	c.Must(os.Rename(drive.Dir+"-away", drive.Dir))
	awaitListed(c, drive.ID, "has the serial number of its new disk", func(s admin.Store) bool { return inService(s) && s.Serial == drive.Serial })
}
