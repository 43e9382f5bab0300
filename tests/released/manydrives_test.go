package released

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// awaitDrives waits until a node sees so many drives of node 1, all of them up, and so many unused.
func (c *cluster) awaitDrives(through, up, unused int) {
	c.T.Helper()
	c.Await(fmt.Sprintf("node %d sees %d drives", through, up), func() error {
		list, err := c.Admin(through).Nodes(c.T.Context())
		if err != nil {
			return err
		}
		n := list.Nodes[0]
		down := slices.ContainsFunc(n.Stores, func(s admin.Store) bool { return s.State != admin.StoreUp })
		unexplained := slices.ContainsFunc(n.Refused, func(d admin.RefusedDir) bool { return !strings.Contains(d.Fault, "finished upgrade") })
		if down || unexplained || len(n.Stores) != up || len(n.Refused) != unused {
			return fmt.Errorf("%+v", n)
		}
		return nil
	})
}

// putSmall stores 64 KiB through node 1 until the part has the wanted scheme.
func (c *cluster) putSmall(key string, want layout.Scheme) {
	c.T.Helper()
	c.Await(fmt.Sprint(key, " has scheme ", want), func() error {
		if err := c.Client(1).PutObject(c.T.Context(), bucket, key, bytes.NewReader(make([]byte, 64<<10)), 64<<10); err != nil {
			return err
		}
		report, err := c.Admin(1).InspectVersion(c.T.Context(), bucket, key, "")
		if err == nil && report.Parts[0].Scheme != want {
			err = fmt.Errorf("it has %s", report.Parts[0].Scheme)
		}
		return err
	})
}

// At cluster version 6, an upgraded node uses 12 of its drives and stores 64 KiB as copies.
// At version 7 it erasure codes them, and after a restart it uses all drives.
func TestManyDrivesAndCodedSmallPartsWaitForTheUpgrade(t *testing.T) {
	testtier.Soak(t)
	t.Parallel()
	const drives = 14
	var dirs []string
	old := programsOf(t, releases(t)[metadata.Version6-1])
	c := start(t, testprocess.Config{
		Partd: old.partd, Dir: t.TempDir(), Nodes: 3, Env: []string{"PARTSTORE_SCHEME=2+1"},
		Own: func(i int) []string {
			if i != 1 || dirs == nil {
				return nil
			}
			return []string{"PARTSTORE_STORE_DIRS=" + strings.Join(dirs, ",")}
		},
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	c.rises(old.knows)
	c.obey(old.partctl, "upgrade --hold")
	for i := 1; i < drives; i++ {
		dirs = append(dirs, fmt.Sprint(c.DataDir(1), "-drive", i))
		c.Must(os.Mkdir(dirs[i-1], 0o700))
	}
	c.restartAll(today)
	c.awaitDrives(1, 12, drives-12)
	c.awaitDrives(2, 12, drives-12)
	c.putSmall("copies", layout.Scheme{Data: 1, Parity: 1})
	list, err := c.Admin(1).Nodes(t.Context())
	c.Must(err)
	if _, err := admin.AddDrive.Call(t.Context(), c.Admin(1), admin.DriveAddition{Node: list.Nodes[0].ID, Path: t.TempDir()}); err == nil || !strings.Contains(err.Error(), "store_dirs") {
		t.Errorf("adding a drive before the upgrade is finished: %v", err)
	}

	c.obey(today.partctl, "upgrade --release")
	c.rises(metadata.Known)
	c.awaitDrives(2, 12, drives-12)
	c.putSmall("coded", layout.Scheme{Data: 2, Parity: 1})
	c.restartAll(today)
	c.awaitDrives(2, drives, 0)
}
