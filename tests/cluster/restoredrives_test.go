package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// outdated is a stopped cluster of three nodes, some of whose drives were replaced after a registry backup.
type outdated struct {
	*testcluster.Cluster
	objects  map[string][]byte
	backup   []byte
	replaced []layout.DriveID
}

func newDriveOf(c *testcluster.Cluster, i int) string { return driveOf(c.Dir(i)) + "-new" }

func mountNewDriveInOldBay(c *testcluster.Cluster, i int) {
	from, to := newDriveOf(c, i), driveOf(c.Dir(i))
	c.Must(errors.Join(os.RemoveAll(to), os.Rename(from, to)))
}

func replaceAfterBackup(t *testing.T, beforeReplacing func(*testcluster.Cluster), nodes ...int) *outdated {
	c, objects := startWithDisks(t, false)
	waitUntilWhole(c, 1, objects)
	var backup bytes.Buffer
	c.Must(c.Admin(1).RegistryBackup(t.Context(), &backup))
	beforeReplacing(c)
	o := &outdated{Cluster: c, objects: objects, backup: backup.Bytes()}
	for _, i := range nodes {
		old := driveIn(c, i, driveOf(c.Dir(i)))
		replaceWith(c, old.ID, emptyDir(c, newDriveOf(c, i)), "draining")
		awaitClosed(c, old.Dir)
		c.Must(os.RemoveAll(old.Dir))
		o.replaced = append(o.replaced, old.ID)
	}
	c.Must(errors.Join(c.Stop(1), c.Stop(2), c.Stop(3)))
	return o
}

// finish checks that all objects can be read before any drive is given up, and after the release of the hold.
func (o *outdated) finish(t *testing.T) {
	c, rnd := o.Cluster, testrand.New(t)
	for key, want := range o.objects {
		awaitExact(t, c, rnd, 1, key, want)
	}
	c.Await("a release on all nodes", func() error { return c.Admin(1).ReleaseRegistry(t.Context()) })
	for _, id := range o.replaced {
		c.Await("the old drive is marked dead without an override", func() error {
			_, err := c.Admin(1).DecideStore(t.Context(), admin.StoreDecision{Store: id, Duty: "dead", Reason: "test"})
			return err
		})
	}
	waitUntilWhole(c, 1, o.objects)
	o.objects["after"] = uploadWhole(t, c, []int{1}, "after", 99, 100_000)
	checkAll(t, c, rnd, 1, o.objects)
}

// Node 2 knows its new drive. Node 3 has a node.json from before the backup.
func TestARestoreFindsDrivesThatReplacedOthers(t *testing.T) {
	testtier.Slow(t)
	var before datadir.Identity
	o := replaceAfterBackup(t, func(c *testcluster.Cluster) { before = awaitIdentity(c, 3) }, 2, 3)
	c := o.Cluster
	c.Must(datadir.Save(c.Dir(3), before))
	mountNewDriveInOldBay(c, 3)
	succeed(c, o.backup)
	c.Await("uploads work without an operator", func() error {
		_, err := upload(t.Context(), c, []int{1}, "early", 98, 100_000)
		return err
	})
	o.finish(t)
	awaitClean(c)
}

// All data directories are lost. The backup knows the drive of node 1, but not those of the others.
func TestNodesJoinARestoredClusterWithDrivesThatItLacks(t *testing.T) {
	testtier.Slow(t)
	o := replaceAfterBackup(t, func(*testcluster.Cluster) {}, 2, 3)
	c := o.Cluster
	was := awaitIdentity(c, 1)
	for i := 1; i <= 3; i++ {
		c.Must(os.RemoveAll(c.Dir(i)))
	}
	mountNewDriveInOldBay(c, 2)
	mountNewDriveInOldBay(c, 3)
	restoreOntoDrives(c, o.backup, driveOf(c.Dir(1)))
	c.Must(errors.Join(c.Start(1), c.Start(2), c.Start(3)))
	if id := awaitIdentity(c, 1); id.Node != was.Node {
		t.Errorf("node %s came back as %s", was.Node, id.Node)
	}
	if id := awaitIdentity(c, 2); !id.RestoreHold {
		t.Errorf("node 2 joined without the hold: %+v", id)
	}
	awaitThreeVoters(c)
	o.finish(t)
}

// restoreOntoDrives restores a backup into the lost data directory of node 1.
func restoreOntoDrives(c *testcluster.Cluster, backup []byte, drives ...string) {
	c.T.Helper()
	report, err := metadata.VerifyBackup(bytes.NewReader(backup), func(int) {})
	c.Must(err)
	nodes, err := metadata.ReadBackupNodes(bytes.NewReader(backup))
	c.Must(err)
	d, err := datadir.OpenForRestore(c.Dir(1), "", drives, nodes)
	c.Must(err)
	_, err = d.Restore(report.BackupInfo, bytes.NewReader(backup), metadata.Credentials{}, func(int) {})
	c.Must(errors.Join(err, d.Close()))
}

func addDriveTo(c *testcluster.Cluster, i int, dir string) (admin.AddedDrive, error) {
	return admin.AddDrive.Call(c.T.Context(), c.Admin(1), admin.DriveAddition{Node: nodeNamed(c, 1, i).ID, Path: dir})
}

// Two drives were added after the backup. One is lost, and node.json has forgotten the other.
func TestDrivesThatARestoredRegistryLacks(t *testing.T) {
	testtier.Gate(t)
	c, objects := startWithDisks(t, false)
	var backup bytes.Buffer
	c.Must(c.Admin(1).RegistryBackup(t.Context(), &backup))
	before := awaitIdentity(c, 1)
	late, err := addDriveTo(c, 1, emptyDir(c, newDriveOf(c, 1)))
	c.Must(err)
	lost, err := addDriveTo(c, 2, emptyDir(c, newDriveOf(c, 2)))
	c.Must(errors.Join(err, c.Stop(1), c.Stop(2), c.Stop(3)))
	c.Must(errors.Join(datadir.Save(c.Dir(1), before), os.RemoveAll(lost.Dir)))
	foreign := driveOf(c.Dir(3)) + "-copy"
	c.Must(os.CopyFS(foreign, os.DirFS(driveOf(c.Dir(3)))))
	succeed(c, backup.Bytes())

	if _, err := addDriveTo(c, 1, foreign); err == nil || !strings.Contains(err.Error(), `another node, "node3"`) {
		t.Errorf("adding a drive of node 3 to node 1: %v", err)
	}
	c.Await("a release on all nodes", func() error { return c.Admin(1).ReleaseRegistry(t.Context()) })
	again, err := addDriveTo(c, 1, late.Dir)
	if held := awaitIdentity(c, 1).RestoreHold; err != nil || again.ID != late.ID || !held {
		t.Fatalf("adding drive %s again: %+v, %v; hold %t", late.ID, again, err, held)
	}
	o := outdated{Cluster: c, objects: objects, replaced: []layout.DriveID{lost.ID}}
	o.finish(t)
	awaitClean(c)
}

func TestTheRegistryBackupIsKeptOnEnoughDrives(t *testing.T) {
	testtier.Gate(t)
	disk, err := os.MkdirTemp("/dev/shm", "partstore-disk-") //nolint:usetesting // the copies need another file system
	if err != nil || !datadir.OnOtherDrive(disk, t.TempDir()) {
		t.Skip("SKIPPED: there is no second file system: ", err)
	}
	t.Cleanup(func() { os.RemoveAll(disk) })
	var drives []string
	for i := range 4 {
		drives = append(drives, filepath.Join(disk, fmt.Sprint(i)))
		os.Mkdir(drives[i], 0o700)
	}
	keys := datadir.NewSecrets().SealingKeys
	c := startNodes(t, 1, smallScheme, quickRepair, func(cfg *node.Config) {
		cfg.BackupDir, cfg.BackupInterval = "", time.Hour
		cfg.SealingKeys = keys
		if testcluster.Number(cfg) == 1 {
			cfg.StoreDirs = drives
		}
	})
	awaitCopies := func(want int, outdated ...string) (files []string) {
		t.Helper()
		c.Await(fmt.Sprint(want, " current copies"), func() error {
			files, _ = filepath.Glob(disk + "/?/registry-backup/*.backup")
			identities, _ := filepath.Glob(disk + "/?/registry-backup/node.json")
			isOutdated := func(file string) bool { return slices.Contains(outdated, file) }
			if len(files) != want || len(identities) != want || slices.ContainsFunc(files, isOutdated) {
				return fmt.Errorf("found %q and %q", files, identities)
			}
			return nil
		})
		return files
	}
	driveWith := func(file string) string { return filepath.Dir(filepath.Dir(file)) }
	want := int(smallScheme.Parity) + 1

	drained := awaitCopies(want)[0]
	decision := admin.StoreDecision{Store: driveIn(c, 1, driveWith(drained)).ID, Duty: "draining", Reason: "test", NoRoom: true}
	_, err = c.Admin(1).DecideStore(t.Context(), decision)
	c.Must(err)
	failed := awaitCopies(want, drained)[0]
	c.Must(os.Rename(driveWith(failed), filepath.Join(disk, "failed")))
	withOldKey := awaitCopies(want)

	c.Must(c.Stop(1))
	rotated := datadir.Secrets{SealingKeys: datadir.NewSecrets().SealingKeys}
	keys = rotated.SealingKeys
	c.Must(errors.Join(datadir.SaveSecrets(c.Dir(1), rotated), c.Start(1)))
	copies := awaitCopies(want, withOldKey...)
	c.Eventually("the drives with a copy have the new key", func() bool {
		one, _ := datadir.ReadShares(driveWith(copies[0]))
		other, _ := datadir.ReadShares(driveWith(copies[1]))
		return len(one) == 1 && strings.Contains(string(one[0].Combine(other)[datadir.SecretsFile]), rotated.SealingKeys)
	})

	c.Add()
	c.Add()
	awaitCopies(0)
	c.Eventually("no shares are left", func() bool {
		shares, _ := filepath.Glob(disk + "/?/secret-shares")
		return len(shares) == 0
	})
}
