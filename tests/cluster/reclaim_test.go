package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// startWithDisks starts three nodes with a disk each. They keep bootstrap_expect when they restart.
func startWithDisks(t *testing.T, chunksInDataDir bool) (*testcluster.Cluster, map[string][]byte) {
	t.Helper()
	c := startNodes(t, 3, smallScheme, testcluster.DefaultProbe, func(cfg *node.Config) {
		cfg.StoreDirs, cfg.NoChunksInDataDir = []string{driveOf(cfg.DataDir)}, !chunksInDataDir
		if err := os.MkdirAll(cfg.StoreDirs[0], 0o700); err != nil {
			t.Error(err)
		}
		cfg.OutGrace, cfg.HealInterval, cfg.GCGrace, cfg.GCInterval = time.Hour, 300*time.Millisecond, 100*time.Millisecond, 100*time.Millisecond
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	objects := map[string][]byte{}
	for i := range 12 {
		key := fmt.Sprint("before-", i)
		objects[key] = uploadWhole(t, c, others(3), key, uint64(i), 100_000)
	}
	return c, objects
}

func loseDataDir(c *testcluster.Cluster, i int) {
	c.T.Helper()
	c.Must(errors.Join(c.Kill(i), os.RemoveAll(c.Dir(i))))
}

// awaitIdentity waits until node i has saved an identity.
func awaitIdentity(c *testcluster.Cluster, i int) datadir.Identity {
	c.T.Helper()
	c.Eventually("the node has an identity", func() bool { return datadir.HasCluster(c.Dir(i)) })
	id, err := datadir.Load(c.Dir(i), "")
	c.Must(err)
	return id
}

func awaitThreeVoters(c *testcluster.Cluster) admin.Status {
	c.T.Helper()
	c.WaitReady()
	return c.AwaitStatus(1, "three voters", func(s admin.Status) bool { return len(s.Voters) == 3 && s.Leader != nil && len(s.Damaged) == 0 })
}

// keepUploading uploads through nodes 1 and 2 until the returned function is called. That adds the
// acknowledged objects to the ledger.
func keepUploading(c *testcluster.Cluster, ledger map[string][]byte) (stop func()) {
	ctx, cancel := context.WithCancel(c.T.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		pace := time.NewTicker(100 * time.Millisecond)
		defer pace.Stop()
		for i := 0; ctx.Err() == nil; i++ {
			key := fmt.Sprint("during-", i)
			if body, err := upload(ctx, c, []int{1 + i%2}, key, uint64(1000+i), 100_000); err == nil {
				ledger[key] = body
			}
			<-pace.C
		}
	})
	stop = func() { cancel(); wg.Wait() }
	c.T.Cleanup(stop)
	return stop
}

// A node keeps its ID and its disk when it loses its data directory twice, is killed while it rejoins,
// and the leader is killed too. Then the first data directory comes back.
func TestANodeRejoinsWithItsDiskWhileNodesAreKilled(t *testing.T) {
	testtier.Slow(t)
	c, ledger := startWithDisks(t, false)
	was, before := awaitIdentity(c, 3), len(ledger)
	c.Must(c.Stop(3))
	oldSSD := copyOf(c, 3)
	c.Must(c.Start(3))
	awaitThreeVoters(c)
	stopUploads := keepUploading(c, ledger)

	for range 2 {
		generation := awaitIdentity(c, 3).CurrentGeneration()
		loseDataDir(c, 3)
		c.Must(c.Start(3))
		if id := awaitIdentity(c, 3); id.Node != was.Node || id.Generation <= generation || id.RestoreHold {
			t.Fatalf("node %s of generation %d came back as %+v", was.Node, generation, id)
		}
		c.Must(c.Kill(3))
		leader := 1
		if s := c.AwaitStatus(1, "node 1 or 2 leads", func(s admin.Status) bool { return s.Leader != nil && s.Leader.Name != "node3" }); s.Leader.Name == "node2" {
			leader = 2
		}
		c.Must(errors.Join(c.Start(3), c.Kill(leader), c.Start(leader)))
		c.Await("the registry has resynced", func() error { return refilled(c, 3) })
		awaitThreeVoters(c)
	}
	stopUploads()
	waitUntilWhole(c, 1, ledger)
	if n := nodeNamed(c, 1, 3); len(ledger) == before || len(n.Stores) != 1 || n.Stores[0].ID != was.Drives[0].Drive {
		t.Errorf("%d uploads were acknowledged meanwhile, and the node has the drives %+v", len(ledger)-before, n.Stores)
	}

	generation := awaitIdentity(c, 3).Generation
	c.Must(c.Stop(3))
	putBack(c, 3, oldSSD)
	c.Must(c.Start(3))
	c.Eventually("the stale registry is discarded", func() bool { return awaitIdentity(c, 3).Generation > generation })
	awaitThreeVoters(c)
	c.Must(c.Stop(1)) // every read now needs the disk of node 3
	rnd := testrand.New(t)
	for key, want := range ledger {
		awaitExact(t, c, rnd, 3, key, want)
	}
}

// In the default layout, the drive in the data directory is lost with it, and the disk is not.
func TestANodeRejoinsWithoutTheDriveInItsDataDirectory(t *testing.T) {
	testtier.Gate(t)
	c, objects := startWithDisks(t, true)
	was := awaitIdentity(c, 3)
	loseDataDir(c, 3)
	c.Must(c.Start(3))
	c.Await("the registry has resynced", func() error { return refilled(c, 3) })
	c.WaitReady()
	var lost admin.Store
	c.Await("the old disk and a new drive are up", func() error {
		n, up := nodeNamed(c, 1, 3), 0
		for _, s := range n.Stores {
			if s.ID == was.Drive {
				lost = s
			} else if s.State == admin.StoreUp {
				up++
			}
		}
		if n.ID != was.Node || len(n.Stores) != 3 || up != 2 || lost.State != admin.StoreDown {
			return fmt.Errorf("%+v", n)
		}
		return nil
	})
	c.Await("the lost drive is marked dead without an override", func() error {
		_, err := c.Admin(1).DecideStore(t.Context(), admin.StoreDecision{Store: lost.ID, Version: lost.Version, Duty: "dead", Reason: "test"})
		return err
	})
	waitUntilWhole(c, 1, objects)
	checkAll(t, c, testrand.New(t), 3, objects)
}

// Two of three data directories are lost. Both nodes wait, and rejoin the restored cluster under its hold.
func TestNodesRejoinARestoredClusterWithTheirDisks(t *testing.T) {
	testtier.Gate(t)
	c, objects := startWithDisks(t, false)
	var backup bytes.Buffer
	c.Must(c.Admin(1).RegistryBackup(t.Context(), &backup))
	loseDataDir(c, 2)
	loseDataDir(c, 3)
	c.Must(errors.Join(c.Start(2), c.Start(3), c.Stop(1)))

	info, err := metadata.VerifyBackup(bytes.NewReader(backup.Bytes()), func(int) {})
	c.Must(err)
	d, err := datadir.Open(c.Dir(1), "")
	c.Must(err)
	restored, err := d.Restore(info.BackupInfo, &backup, metadata.Credentials{}, func(int) {})
	c.Must(errors.Join(err, d.Close(), c.Start(1)))
	for i := 2; i <= 3; i++ {
		if id := awaitIdentity(c, i); id.Cluster != restored.Cluster || !id.RestoreHold || !slices.Contains(id.Predecessors, info.Cluster) {
			t.Errorf("node %d came back as %+v", i, id)
		}
	}
	awaitThreeVoters(c)
	rnd := testrand.New(t)
	for key, want := range objects {
		awaitExact(t, c, rnd, 2, key, want)
	}
	waitUntilWhole(c, 1, objects)
	for i := 2; i <= 3; i++ {
		if heal := nodeNamed(c, 1, i).Heal; heal != nil && heal.AllRebuilt > 0 {
			t.Errorf("node %d had missed nothing, and rebuilt %d chunks", i, heal.AllRebuilt)
		}
	}
}
