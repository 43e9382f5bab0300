package cluster

import (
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
	"github.com/partstore/partstore/node/ops/health"
)

func hasFinding(s admin.Status, code string) bool {
	return slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == code })
}

// mayStop returns nil if node 1 says that a node may be stopped.
func mayStop(c *testcluster.Cluster, id layout.NodeID) error {
	v, err := c.Admin(1).JudgeStop(c.T.Context(), []layout.NodeID{id})
	if err == nil && len(v.Problems) > 0 {
		err = errors.New(strings.Join(v.Problems, "; "))
	}
	return err
}

// isClean returns nil if "wait --for clean" would return on node 1.
func isClean(c *testcluster.Cluster) error { return cleanOn(c, 1)() }

// cleanOn returns the check of "wait --for clean" on a node.
func cleanOn(c *testcluster.Cluster, at int) func() error {
	return func() error {
		waits, err := health.UntilClean(c.T.Context(), c.Admin(at))
		if err == nil && len(waits) > 0 {
			err = errors.New(strings.Join(waits, "; "))
		}
		return err
	}
}

func TestADriveThatIsRolledBackHoldsUpARollingRestart(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, smallScheme, func(cfg *node.Config) { cfg.HealInterval = time.Hour })
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	drive, older := filepath.Join(c.Dir(2), "store"), filepath.Join(t.TempDir(), "older")
	next := nodeNamed(c, 1, 3)
	c.Must(c.Stop(2))
	c.Must(os.CopyFS(older, os.DirFS(drive)))
	c.Must(c.Start(2))
	c.WaitReady()
	c.AwaitEachOther()
	c.Await("the next node may stop after an ordinary restart", func() error { return errors.Join(mayStop(c, next.ID), isClean(c)) })

	objects := map[string][]byte{}
	for i := range 5 {
		key := fmt.Sprint("object-", i)
		objects[key] = uploadWhole(t, c, []int{1}, key, uint64(i), 200_000)
	}
	changeRepair(c, 1, metadata.RepairPause) // so that no pass reports the chunks
	c.Must(c.Stop(2))
	c.Must(errors.Join(os.RemoveAll(drive), os.CopyFS(drive, os.DirFS(older))))
	c.Must(c.Start(2))
	neverSafe := func() {
		if stop, clean := mayStop(c, next.ID), isClean(c); stop == nil || clean == nil {
			t.Fatalf("the drive lacks chunks; ok-to-stop: %v; clean: %v", stop, clean)
		}
	}
	s := c.AwaitStatus(1, "the missing chunks are found", func(s admin.Status) bool {
		neverSafe()
		return hasFinding(s, admin.ReasonDriveIncomplete) && s.Groups.AtRisk == 0
	})
	if neverSafe(); s.Health != admin.HealthDegraded || s.Tolerance.Drives != 0 {
		t.Errorf("health is %s, with a fault tolerance of %+v", s.Health, s.Tolerance)
	}

	changeRepair(c, 1, metadata.RepairResume)
	c.Await("the next node may stop", func() error { return errors.Join(mayStop(c, next.ID), isClean(c)) })
	c.Must(c.Stop(3))
	rnd := testrand.New(t)
	for key, body := range objects {
		awaitExact(t, c, rnd, 1, key, body)
	}
}

func TestADriveThatReappearsIsChecked(t *testing.T) {
	testtier.Gate(t)
	c := startDrives(t, time.Hour)
	drive, away := driveOf(c.Dir(2)), driveOf(c.Dir(2))+"-away"
	uploadWhole(t, c, []int{1}, "object", 1, 200_000)
	c.Await("the cluster is clean", func() error { return isClean(c) })
	// Node 2 looks at its drive whenever it is asked.
	look := func() admin.Store {
		drives := nodeNamed(c, 2, 2).Stores
		return drives[slices.IndexFunc(drives, func(s admin.Store) bool { return s.Dir == drive })]
	}
	unmount := func() {
		c.Must(os.Rename(drive, away))
		c.Eventually("the drive is missing", func() bool { return look().Fault != "" })
	}

	c.Must(os.CopyFS(drive+"-older", os.DirFS(drive)))
	objects := map[string][]byte{}
	for i := range 12 {
		key := fmt.Sprint("later-", i)
		objects[key] = uploadWhole(t, c, []int{1}, key, uint64(i), 100_000)
	}
	unmount()
	awaitClosed(c, away)
	c.Must(errors.Join(c.Kill(1), c.Kill(3))) // without a quorum, the check cannot begin
	c.Must(os.Rename(drive+"-older", drive))
	c.Eventually("the drive is back", func() bool { return look().State == admin.StoreUp && look().Fault == "" })
	if s, err := c.Status(2); err != nil || !look().Unchecked || !hasFinding(s, admin.ReasonDriveUnchecked) {
		t.Errorf("drive %+v, findings %+v, %v", look(), s.Reasons, err)
	}
	c.Must(errors.Join(c.Start(1), c.Start(3)))
	c.Await("the cluster is clean again", func() error { return isClean(c) })
	c.Must(c.Stop(3)) // now the chunks that the older copy lacked are needed
	rnd := testrand.New(t)
	for key, body := range objects {
		awaitExact(t, c, rnd, 1, key, body)
	}
}
