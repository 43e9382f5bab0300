package released

import (
	"crypto/sha256"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

// Today's node does not start beside a running node of 0.6. One that is stopped blocks no start, and
// stops nobody when it returns.
func TestANodeDoesNotStartBesideARunningNodeOfRelease06(t *testing.T) {
	testtier.Slow(t)
	old := programsOf(t, releases(t)[metadata.Version10-1])
	t.Parallel()
	u, rnd := startUpgrade(t, old, 3), testrand.New(t)
	u.keepRetrying = true
	u.upload(rnd, "before")

	u.Must(u.Stop(1))
	before := u.files(1)
	u.Use(1, today.partd)
	u.Must(u.Start(1))
	if u.Wait(1) == nil || u.said(1, "upgrade all nodes to 0.7 first, or stop all nodes") == 0 {
		t.Fatalf("node 1 has not refused to start:\n%s", u.log(1))
	}
	after := u.files(1)
	for path, sum := range after {
		if before[path] != sum {
			t.Errorf("the refused start has changed %s", path)
		}
	}
	if len(after) != len(before) {
		t.Errorf("the refused start has left %d of %d files", len(after), len(before))
	}

	for _, node := range []int{2, 3} {
		u.Must(u.Stop(node))
	}
	u.Use(2, today.partd)
	for _, node := range []int{1, 2} {
		u.Must(u.Start(node))
	}
	u.AwaitReady()
	u.upload(rnd, "without node 3")

	u.Must(u.Start(3))
	u.AwaitReady()
	u.upload(rnd, "after its return")
	if !u.Running(1) || !u.Running(2) {
		t.Fatal("the return of node 3 has stopped another node")
	}
	u.Must(u.Stop(3))
	u.Use(3, today.partd)
	u.Must(u.Start(3))
	u.AwaitReady()
	u.rises(today.knows)
	u.checkAll(rnd)
}

// files returns the digest of each file in a node's data directory.
func (c *cluster) files(node int) map[string][sha256.Size]byte {
	c.T.Helper()
	sums := map[string][sha256.Size]byte{}
	c.Must(filepath.WalkDir(c.DataDir(node), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		sums[strings.TrimPrefix(path, c.DataDir(node))] = sha256.Sum256(content)
		return err
	}))
	return sums
}

// A held cluster is upgraded by stopping all nodes. It keeps its version and its data, writes only what the
// release can read, and can go back until the hold is released.
func TestAHeldClusterOpensWhole(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	for _, r := range releases(t)[metadata.Version2-1 : today.knows-1] { // the first release has no hold
		if !runsBinaries(r) && r.Version != int(metadata.Version10) {
			continue
		}
		t.Run(r.String(), func(t *testing.T) {
			old := programsOf(t, r)
			u, rnd := startUpgrade(t, old, 3), testrand.New(t)
			u.keepRetrying, u.obstacle = true, "held"
			u.upload(rnd, "before")
			u.obey(old.partctl, "upgrade --hold")

			u.restartAll(today)
			u.keepsVersion(1)
			u.tryFeatures(1)
			u.upload(rnd, "held")
			u.checkAll(rnd)

			u.restartAll(old)
			u.upload(rnd, "taken back")
			u.checkAll(rnd)

			u.restartAll(today)
			u.operate(1, "upgrade", "--release")
			u.refuses(1)
			u.checkAll(rnd)
		})
	}
}
