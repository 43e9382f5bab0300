package cluster

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// giveDrives gives a node so many drives, including its data directory.
func giveDrives(t testing.TB, cfg *node.Config, drives int) {
	cfg.StoreDirs = nil
	for i := 1; i < drives; i++ {
		dir := fmt.Sprintf("%s-drive%d", cfg.DataDir, i)
		cfg.StoreDirs = append(cfg.StoreDirs, dir)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Error(err)
		}
	}
}

// awaitDrives waits until every node sees so many drives of node i registered, and so many up.
func awaitDrives(c *testcluster.Cluster, i, registered, up int) {
	c.T.Helper()
	for through := 1; through <= c.Nodes; through++ {
		c.Await(fmt.Sprintf("node %d sees %d of %d drives up", through, up, registered), func() error {
			drives := nodeNamed(c, through, i).Stores
			all := len(drives)
			if drives = slices.DeleteFunc(drives, func(s admin.Store) bool { return s.State != admin.StoreUp }); all != registered || len(drives) != up {
				return fmt.Errorf("%d of %d are up", len(drives), all)
			}
			return nil
		})
	}
}

func putSome(t *testing.T, c *testcluster.Cluster, prefix string, objects map[string][]byte) {
	t.Helper()
	for i, size := range []int{1, 40 << 10, 64 << 10, 300_000} {
		key := fmt.Sprint(prefix, i)
		objects[key] = uploadWhole(t, c, others(c.Nodes), key, uint64(i), size)
	}
}

func TestOneNodeWith64Drives(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 1, layout.Scheme{}, func(cfg *node.Config) { giveDrives(t, cfg, 64) })
	awaitDrives(c, 1, 64, 64)
	for _, s := range nodeNamed(c, 1, 1).Stores {
		if s.Slots == 0 {
			t.Errorf("the first placement groups do not use %s", s.Dir)
		}
	}
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	objects := map[string][]byte{}
	putSome(t, c, "object-", objects)
	if !slices.ContainsFunc(nodeNamed(c, 1, 1).Stores, func(s admin.Store) bool { return s.Chunks > 0 }) {
		t.Error("no drive reports its chunks")
	}
	c.Must(c.Kill(1))
	c.Must(c.Start(1))
	c.WaitReady()
	awaitDrives(c, 1, 64, 64)
	checkAll(t, c, testrand.New(t), 1, objects)
}

var manyDrives = flag.Int("many-drives", 16, "drives of the large node in TestANodeWithManyDrivesJoinsAndLosesOne, from 13 to 64")

func TestANodeWithManyDrivesJoinsAndLosesOne(t *testing.T) {
	testtier.Slow(t)
	const large = 4
	drives := *manyDrives
	c := startNodes(t, 3, smallScheme, func(cfg *node.Config) {
		cfg.OutGrace, cfg.HealInterval = testcluster.ShortGrace, time.Second
		if cfg.Name == fmt.Sprint("node", large) {
			giveDrives(t, cfg, drives)
		}
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	c.Add()
	awaitDrives(c, large, drives, drives)

	var lost admin.Store
	objects := map[string][]byte{}
	c.Await("a chunk on one of its additional drives", func() error {
		key := fmt.Sprint("object-", len(objects))
		objects[key] = uploadWhole(t, c, []int{1}, key, 1, 100_000)
		report, err := c.Admin(1).InspectVersion(t.Context(), bucket, key, "")
		c.Must(err)
		for _, lost = range nodeNamed(c, 1, large).Stores {
			for _, chunk := range report.Parts[0].Chunks {
				if chunk.Store == lost.ID && strings.HasPrefix(lost.Dir, c.Dir(large)+"-drive") {
					return nil
				}
			}
		}
		return errWait
	})
	c.Must(os.Rename(lost.Dir, lost.Dir+"-away"))
	awaitDrives(c, large, drives, drives-1)
	c.Must(c.Stop(large)) // only a drive that is missing at a start is marked out
	c.Must(c.Start(large))
	c.WaitReady()
	awaitDrives(c, large, drives, drives-1)
	c.Await("the lost drive's slots have moved", func() error {
		stores := nodeNamed(c, 1, large).Stores
		s := stores[slices.IndexFunc(stores, func(s admin.Store) bool { return s.ID == lost.ID })]
		if s.State != admin.StoreDown || s.Slots > 0 {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	waitUntilWhole(c, 1, objects)
	checkAll(t, c, testrand.New(t), 2, objects)
}
