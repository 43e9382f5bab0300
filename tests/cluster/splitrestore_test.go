package cluster

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// The backup knows neither the new drives nor the split, and the chunks of one of its slots are now
// on several drives. Every chunk is found again, although all drives look for orphans all the time.
func TestBackupOlderThanASplitLosesNothing(t *testing.T) {
	testtier.Slow(t)
	rnd := testrand.New(t)
	var growing atomic.Bool
	c := startNodes(t, 3, smallScheme, eagerly, func(cfg *node.Config) {
		cfg.OutGrace, cfg.HealInterval, cfg.OrphanInterval = time.Hour, 300*time.Millisecond, 300*time.Millisecond
		if !growing.Load() {
			return
		}
		cfg.StoreDirs = nil
		for i := range 2 {
			cfg.StoreDirs = append(cfg.StoreDirs, fmt.Sprint(driveOf(cfg.DataDir), i))
			if err := os.MkdirAll(cfg.StoreDirs[i], 0o700); err != nil {
				t.Error(err)
			}
		}
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	objects := map[string][]byte{}
	for i := range 40 {
		key := fmt.Sprint("object-", i)
		objects[key] = uploadWhole(t, c, others(3), key, uint64(i), 70_000)
	}
	var backup bytes.Buffer
	c.Must(c.Admin(1).RegistryBackup(t.Context(), &backup))

	growing.Store(true)
	for i := 1; i <= c.Nodes; i++ {
		c.Must(c.Stop(i))
		c.Must(c.Start(i))
	}
	c.WaitReady()
	changeRepair(c, 1, metadata.RepairHurry)
	awaitGroups(c, smallScheme, 64)
	// Otherwise the restored cluster would plan the same moves again, and find every chunk in place.
	isOld := func(s admin.Store) bool { return !strings.Contains(s.Dir, driveOf("")) }
	for i := 1; i <= c.Nodes; i++ {
		drives := nodeNamed(c, i, i).Stores
		old := drives[slices.IndexFunc(drives, isOld)]
		_, err := c.Admin(i).DecideStore(t.Context(), admin.StoreDecision{Store: old.ID, Version: old.Version, Duty: "draining", Reason: "test", NoRoom: true})
		c.Must(err)
	}
	awaitSettled(c, func(s admin.Store) bool { return isOld(s) == (s.Slots == 0) })
	uploadWhole(t, c, others(3), "later", 99, 70_000) // its group is not in the backup
	awaitChunks(c, smallScheme.Total()*(len(objects)+1))
	for i := 1; i <= c.Nodes; i++ {
		c.Must(c.Stop(i))
	}

	succeed(c, backup.Bytes())
	c.Await("a release on all nodes", func() error { return c.Admin(2).ReleaseRegistry(t.Context()) })
	changeRepair(c, 1, metadata.RepairHurry)
	for key, want := range objects {
		awaitExact(t, c, rnd, 1+rnd.IntN(3), key, want)
	}
	awaitGroups(c, smallScheme, 64)
	awaitSettled(c, func(s admin.Store) bool { return s.Slots >= 18 })
	waitUntilWhole(c, 1, objects)
	for key, want := range objects {
		checkExact(t, c, rnd, 1+rnd.IntN(3), key, want)
	}
}

// awaitChunks waits until all drives together hold n chunks, so that no moved chunk has a second copy.
func awaitChunks(c *testcluster.Cluster, n int) {
	c.T.Helper()
	c.Await(fmt.Sprintf("the drives hold %d chunks", n), func() error {
		list, err := c.Admin(1).Nodes(c.T.Context())
		held := 0
		for _, member := range list.Nodes {
			for _, s := range member.Stores {
				held += s.Chunks
			}
		}
		if err == nil && held != n {
			err = fmt.Errorf("they hold %d", held)
		}
		return err
	})
}
