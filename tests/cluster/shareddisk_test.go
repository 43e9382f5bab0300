package cluster

import (
	"os"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

func TestASecondDirectoryOfADiskCostsNoRedundancy(t *testing.T) {
	testtier.Gate(t)
	disk, err := os.MkdirTemp("/dev/shm", "partstore-disk-") //nolint:usetesting // t.TempDir is on the first disk
	if err != nil {
		t.Skip("SKIPPED: no second file system:", err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(disk) })
	if !datadir.OnOtherDrive(disk, t.TempDir()) {
		t.Skip("SKIPPED: no second file system")
	}
	mirror := layout.Scheme{Data: 1, Parity: 1}
	c := startNodes(t, 1, mirror, quickRepair, func(cfg *node.Config) {
		cfg.IgnoreSharedHardware = false
		cfg.StoreDirs = []string{disk}
	})
	groups := driveIn(c, 1, disk).Slots
	second := emptyDir(c, c.Dir(1)+"-second")
	added, err := admin.AddDrive.Call(t.Context(), c.Admin(1), admin.DriveAddition{Node: nodeNamed(c, 1, 1).ID, Path: second, AllowUnmounted: true})
	if err != nil || !strings.Contains(strings.Join(added.Warnings, "\n"), "adds no fault tolerance") {
		t.Fatalf("added %+v, %v", added, err)
	}
	c.Eventually("the directory has half of its disk's slots", func() bool { return driveIn(c, 1, second).Slots >= groups/2 })
	awaitClean(c)
	if got := driveIn(c, 1, disk).Slots; got != groups {
		t.Errorf("the other disk has a slot in %d of %d groups", got, groups)
	}
	_, err = c.Admin(1).ChangeScheme(t.Context(), admin.SchemeChange{To: layout.Scheme{Data: 2, Parity: 1}})
	if err == nil || !strings.Contains(err.Error(), "share a disk") {
		t.Errorf("a change to 2+1 on two disks returns %v", err)
	}
}
