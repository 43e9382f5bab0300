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
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// driveOf is where a node's second drive is mounted.
func driveOf(dataDir string) string { return dataDir + "-drive" }

// startDrives starts three nodes of two drives each. The directory of the second
// drive is always there, as a mount point is.
//
// A restart can take longer than a short grace. The node's slots then move to the other
// nodes, and the cluster is degraded until they have moved back.
func startDrives(t *testing.T, grace time.Duration) *testcluster.Cluster {
	t.Helper()
	c := startNodes(t, 3, smallScheme, func(cfg *node.Config) {
		cfg.StoreDirs = []string{driveOf(cfg.DataDir)}
		if err := os.MkdirAll(cfg.StoreDirs[0], 0o700); err != nil {
			t.Error(err)
		}
		cfg.OutGrace, cfg.HealInterval, cfg.GCGrace = grace, 300*time.Millisecond, 100*time.Millisecond
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	return c
}

// secondDrive is what the cluster says of a node's second drive.
func secondDrive(c *testcluster.Cluster, i int) (admin.Store, error) {
	n := nodeNamed(c, 1, i)
	at := slices.IndexFunc(n.Stores, func(s admin.Store) bool { return s.Dir == driveOf(c.Dir(i)) && s.Duty != "dead" })
	if at < 0 {
		return admin.Store{}, fmt.Errorf("node %d has no store there: %+v", i, n)
	}
	return n.Stores[at], nil
}

// checkDrives reads every object through every node, and looks whether its chunks
// are on as many nodes as they are.
func checkDrives(t *testing.T, c *testcluster.Cluster, objects map[string][]byte) {
	t.Helper()
	rnd := testrand.New(t)
	for key, want := range objects {
		for i := 1; i <= c.Nodes; i++ {
			checkExact(t, c, rnd, i, key, want)
		}
		report, err := c.Admin(1).InspectVersion(t.Context(), bucket, key, "")
		c.Must(err)
		for _, p := range report.Parts {
			on := map[layout.NodeID]bool{}
			for _, chunk := range p.Chunks {
				on[chunk.Node.ID] = true
			}
			if len(on) != p.Scheme.Total() {
				t.Errorf("%s: part %d has %d chunks on %d nodes", key, p.Number, p.Scheme.Total(), len(on))
			}
		}
	}
}

// Losing a drive loses only its own chunks. The node starts with its other drive, does not mistake the mount point
// for a new drive, and rebuilds the chunks. A replacement drive is filled. The cluster still tolerates the failure
// of whole nodes.
func TestADriveIsLostAndReplaced(t *testing.T) {
	testtier.Gate(t)
	c := startDrives(t, testcluster.ShortGrace)
	objects := map[string][]byte{}
	for i, sizes := range [][]int{{1}, {64<<10 + 1}, {1 << 20}, {4 << 20, 100_000}} {
		key := fmt.Sprintf("object-%d", i)
		objects[key] = uploadWhole(t, c, others(3), key, uint64(100*i), sizes...)
	}
	checkDrives(t, c, objects)
	lost, err := secondDrive(c, 2)
	c.Must(err)
	if lost.Slots == 0 {
		t.Errorf("the second drive holds nothing: %+v", lost)
	}

	changeRepair(c, 1, metadata.RepairPause) // so that it can be seen
	c.Must(c.Stop(2))
	c.Must(os.Rename(driveOf(c.Dir(2)), driveOf(c.Dir(2))+"-away"))
	c.Must(c.Start(2))
	c.WaitReady()
	rnd := testrand.New(t)
	for i := 1; i <= c.Nodes; i++ {
		checkAll(t, c, rnd, i, objects)
	}
	c.Await("the cluster says which drive is missing", func() error {
		s, err := secondDrive(c, 2)
		status, statusErr := c.Admin(3).Status(t.Context())
		told := slices.ContainsFunc(status.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonStoreDown })
		if err != nil || statusErr != nil || s.ID != lost.ID || s.State != admin.StoreDown || s.Fault == "" || !told {
			return errors.Join(err, statusErr, fmt.Errorf("%+v, %+v", s, status))
		}
		return nil
	})
	if entries, err := os.ReadDir(driveOf(c.Dir(2))); err != nil || len(entries) > 0 {
		t.Errorf("the mount point holds %v (%v)", entries, err)
	}
	changeRepair(c, 1, metadata.RepairResume)
	awaitHealthy(c, 3)
	waitUntilWhole(c, 3, objects)
	checkDrives(t, c, objects)

	s, err := secondDrive(c, 2)
	c.Must(err)
	_, err = c.Admin(1).DecideStore(t.Context(), admin.StoreDecision{Store: lost.ID, Duty: "dead", Version: s.Version, Reason: "it burnt"})
	c.Must(err)
	awaitGivenUp(c, 2, true)
	c.Must(c.Stop(2))
	c.Must(os.WriteFile(filepath.Join(driveOf(c.Dir(3)), "fenced"), []byte("a sync failed"), 0o600)) // found by the next start
	c.Must(c.Stop(3))
	c.Must(c.Start(2))
	c.Must(c.Start(3))
	c.WaitReady()
	c.Await("the new drive has its share, and the fenced one has none", func() error {
		fresh, err := secondDrive(c, 2)
		fenced, fencedErr := secondDrive(c, 3)
		if err != nil || fresh.ID == lost.ID || fresh.State != admin.StoreUp || fresh.Slots == 0 || fresh.Arriving > 0 ||
			fencedErr != nil || fenced.State != admin.StoreFenced || fenced.Fault == "" || fenced.Slots > 0 {
			return errors.Join(err, fencedErr, fmt.Errorf("%+v, %+v", fresh, fenced))
		}
		return nil
	})
	awaitHealthy(c, 1)
	waitUntilWhole(c, 1, objects)
	checkDrives(t, c, objects)
	c.Must(c.Kill(2))
	for key, want := range objects {
		awaitExact(t, c, rnd, 3, key, want)
	}
}

// A drive that goes away under a running node is missed like one that was not there when
// it started, and is used again once it is back.
func TestADriveGoesAwayAndComesBack(t *testing.T) {
	testtier.Gate(t)
	c := startDrives(t, testcluster.ShortGrace)
	objects := map[string][]byte{"object": uploadWhole(t, c, others(3), "object", 1, 4<<20, 100_000)}
	drive, away := driveOf(c.Dir(2)), driveOf(c.Dir(2))+"-away"
	await := func(state admin.StoreState, fault bool) {
		t.Helper()
		c.Await(fmt.Sprintf("the second drive of node 2 is %s", state), func() error {
			s, err := secondDrive(c, 2)
			if err == nil && (s.State != state || (s.Fault != "") != fault) {
				err = fmt.Errorf("it is %+v", s)
			}
			return err
		})
	}
	await(admin.StoreUp, false)
	c.Must(os.Rename(drive, away))
	c.Must(os.Mkdir(drive, 0o700)) // the mount point
	await(admin.StoreDown, true)
	c.Await("the cluster misses it", func() error {
		s, err := c.Admin(3).Status(t.Context())
		if err == nil && !slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonStoreDown }) {
			err = fmt.Errorf("%s: %+v", s.Health, s.Reasons)
		}
		return err
	})
	objects["meanwhile"] = uploadWhole(t, c, others(3), "meanwhile", 2, 4<<20)
	checkDrives(t, c, objects)
	if entries, err := os.ReadDir(drive); err != nil || len(entries) > 0 {
		t.Errorf("the mount point holds %v (%v)", entries, err)
	}
	c.Must(os.Remove(drive))
	c.Must(os.Rename(away, drive))
	await(admin.StoreUp, false)
	checkDrives(t, c, objects)
}

// awaitGivenUp waits until the next start of a node would, or would not, take
// another drive in the place of its second one.
func awaitGivenUp(c *testcluster.Cluster, i int, want bool) {
	c.T.Helper()
	c.Await(fmt.Sprintf("node %d has given its second drive up: %t", i, want), func() error {
		id, err := datadir.Load(c.Dir(i), fmt.Sprint("node", i))
		if err == nil && (len(id.Drives) != 1 || id.Drives[0].Dead != want) {
			err = fmt.Errorf("it knows %+v", id.Drives)
		}
		return err
	})
}

// awaitDrive waits until a drive of node 2 satisfies ok, and returns it.
func awaitDrive(c *testcluster.Cluster, id layout.DriveID, what string, ok func(admin.Store) bool) (found admin.Store) {
	c.T.Helper()
	c.Await(what, func() error {
		drives := nodeNamed(c, 1, 2).Stores
		if found = drives[slices.IndexFunc(drives, func(s admin.Store) bool { return s.ID == id })]; !ok(found) {
			return fmt.Errorf("%+v", found)
		}
		return nil
	})
	return found
}

func inService(s admin.Store) bool { return s.State == admin.StoreUp && s.Duty == "in" && s.Slots > 0 }

func awaitHealthy(c *testcluster.Cluster, through int) {
	c.T.Helper()
	c.Eventually("health is ok", func() bool { _, ok := saysOK(c, through); return ok })
}

func restartNode(c *testcluster.Cluster, i int) {
	c.T.Helper()
	c.Must(c.Stop(i))
	c.Must(c.Start(i))
	c.WaitReady()
}

// A drive that was declared lost by mistake is there after a restart: while others
// still need what it has, and when it was taken back.
func TestADriveGivenUpByMistakeIsTakenBack(t *testing.T) {
	testtier.Gate(t)
	c := startDrives(t, time.Hour)
	object := uploadWhole(t, c, others(3), "object", 1, 300_000)
	drive, err := secondDrive(c, 2)
	c.Must(err)
	decide := func(state string) {
		t.Helper()
		_, err := c.Admin(1).DecideStore(t.Context(), admin.StoreDecision{Store: drive.ID, Duty: state, Version: drive.Version, Reason: "test", NoRoom: true})
		c.Must(err)
		awaitGivenUp(c, 2, state == "dead")
	}

	changeRepair(c, 1, metadata.RepairPause)
	decide("dead")
	awaitDrive(c, drive.ID, "its slots leave", func(s admin.Store) bool { return s.Slots == 0 && s.Leaving > 0 })
	restartNode(c, 2)
	drive = awaitDrive(c, drive.ID, "the drive still gives what it has", func(s admin.Store) bool { return s.State == admin.StoreUp && s.Leaving > 0 })
	changeRepair(c, 1, metadata.RepairResume)

	decide("in")
	restartNode(c, 2)
	awaitDrive(c, drive.ID, "the drive is back", inService)
	awaitHealthy(c, 1)
	checkDrives(t, c, map[string][]byte{"object": object})
}

// Earlier releases could drop a drive from the node's identity. The node learns from the registry that it is its own.
func TestAForgottenDriveIsFoundAgain(t *testing.T) {
	testtier.Gate(t)
	c := startDrives(t, testcluster.ShortGrace)
	object := uploadWhole(t, c, others(3), "object", 1, 300_000)
	drive, err := secondDrive(c, 2)
	c.Must(err)

	c.Must(c.Stop(2))
	id, err := datadir.Load(c.Dir(2), "node2")
	c.Must(err)
	id.Drives = nil
	c.Must(datadir.Save(c.Dir(2), id))
	c.Must(c.Start(2))
	c.WaitReady()
	awaitDrive(c, drive.ID, "the drive is back", inService)
	awaitHealthy(c, 1)
	checkDrives(t, c, map[string][]byte{"object": object})
}
