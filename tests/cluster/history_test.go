package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// copyOf copies the directory of a node that does not run.
func copyOf(c *testcluster.Cluster, i int) (path string) {
	c.T.Helper()
	path = filepath.Join(c.T.TempDir(), "copy")
	c.Must(os.CopyFS(path, os.DirFS(c.Dir(i))), "copy directory")
	return path
}

// putBack has a node's directory be an earlier copy.
func putBack(c *testcluster.Cluster, i int, from string) {
	c.T.Helper()
	c.Must(errors.Join(os.RemoveAll(c.Dir(i)), os.CopyFS(c.Dir(i), os.DirFS(from))), "put copy back")
}

// splitFrom returns nil if node i says that others have another history than node
// other.
func splitFrom(c *testcluster.Cluster, i, other int) error {
	s, err := c.Admin(i).Status(c.T.Context())
	if err != nil {
		return err
	}
	at := slices.IndexFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonSplit })
	if at < 0 || !strings.Contains(s.Reasons[at].Message, fmt.Sprint("node", other)) {
		return fmt.Errorf("node %d says %+v", i, s.Reasons)
	}
	return nil
}

// absent returns nil if node i answers with a status for what was never there.
func absent(c *testcluster.Cluster, i, status int) error {
	body, err := c.Client(i).GetObject(c.T.Context(), bucket, "never-there", "")
	if err == nil {
		body.Close()
	}
	if got := qsclient.StatusOf(err); got != status {
		return fmt.Errorf("node %d answers %d, want %d: %w", i, got, status, err)
	}
	return nil
}

// Two of three nodes acknowledge something while the third is away. Then one of
// the two is taken back to yesterday's copy, and goes on with the third. The one
// that knows better says so, its copy stays, and an operator may choose either.
func TestAnOldDirectoryTakesNothingAwayInSilence(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := testcluster.Start(t, 3, smallScheme, eagerly)
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	c.Must(errors.Join(c.Stop(3), c.Stop(2)))
	yesterday := copyOf(c, 2)
	c.Must(c.Start(2))
	c.Await("two nodes acknowledge", func() error { return c.Client(1).CreateBucket(t.Context(), "acknowledged") })
	first, err := c.Admin(1).Status(t.Context())
	c.Must(errors.Join(err, c.Kill(2), c.Kill(1))) // a handover would begin another term

	putBack(c, 2, yesterday)
	c.Must(errors.Join(c.Start(2), c.Start(3)))
	c.Await("two nodes that cannot know", func() error { return c.Client(3).CreateBucket(t.Context(), "acknowledged-later") })
	// If node 1 had the later term, it would be elected, and the other two nodes would be quarantined instead.
	c.Await("a later term than that of node 1", func() error {
		now, err := c.Admin(2).Status(t.Context())
		if err != nil || now.Leader != nil && now.Term > first.Term+1 {
			return errors.Join(err, absent(c, 2, http.StatusNotFound))
		}
		_, err = c.Admin(2).TransferLeadership(t.Context(), layout.NodeID{})
		return errors.Join(fmt.Errorf("term %d, node 1 had %d", now.Term, first.Term), err)
	})
	c.Must(c.Start(1))
	c.Await("node 2 names the node that knows", func() error { return splitFrom(c, 2, 1) })
	for i := 2; i <= 3; i++ {
		c.Await("nothing is said to be absent", func() error { return absent(c, i, http.StatusServiceUnavailable) })
	}
	c.Await("an object", func() error {
		return c.Client(2).PutObject(t.Context(), bucket, "deleted", strings.NewReader("payload"), 7)
	})
	c.Must(c.Client(2).DeleteObject(t.Context(), bucket, "deleted"))
	swept, err := c.Admin(2).SweepGarbage(t.Context())
	if c.Must(err); swept.Freed.Chunks > 0 || swept.Parts > 0 {
		t.Errorf("while histories differ, %+v", swept)
	}
	c.Await("what was deleted waits", func() error { // it is counted now and then
		s, err := c.Admin(2).Garbage(t.Context())
		if err == nil && s.Entries == 0 {
			err = fmt.Errorf("the garbage queue is %+v", s)
		}
		return err
	})

	// The other nodes remember it without the node that knows.
	c.Eventually("the report is saved", func() bool {
		two, errTwo := datadir.Load(c.Dir(2), "")
		three, errThree := datadir.Load(c.Dir(3), "")
		return errTwo == nil && errThree == nil && len(two.Diverged) == 1 && len(three.Diverged) == 1
	})
	c.Must(errors.Join(c.Stop(1), c.Stop(2), c.Stop(3), c.Start(2), c.Start(3)))
	c.Await("a write after the restart", func() error {
		return c.Client(2).PutObject(t.Context(), bucket, "restarted", strings.NewReader("payload"), 7)
	})
	c.Must(absent(c, 2, http.StatusServiceUnavailable))

	// The others' history counts.
	knows := copyOf(c, 1)
	d, err := datadir.Open(c.Dir(1), "")
	c.Must(err)
	old := d.Identity().Cluster
	c.Must(errors.Join(d.CheckDiscard(t.Context(), c.Secret), d.Discard(), d.Close()))
	c.Must(c.Start(1))
	c.WaitReady()
	c.Must(c.Client(1).CreateBucket(t.Context(), "acknowledged-after"), "create bucket on the node that was filled")
	if err := splitFrom(c, 2, 1); err == nil {
		t.Error("there is another history still")
	}
	for i := 1; i <= 3; i++ {
		c.Must(absent(c, i, http.StatusNotFound), "what is absent")
	}
	waitUntilFreed(c, 2)

	// Or that of the one node, whose copy was kept.
	c.Must(errors.Join(c.Stop(1), c.Stop(2), c.Stop(3)))
	putBack(c, 1, knows)
	successor := recoverOn(c, 1)
	for i := 2; i <= 3; i++ {
		d, err := datadir.Open(c.Dir(i), "")
		c.Must(err)
		_, err = d.Adopt(old, successor)
		c.Must(errors.Join(err, d.Close()))
	}
	c.Must(errors.Join(c.Start(1), c.Start(2), c.Start(3)))
	c.WaitReady()
	if err := c.Client(2).CreateBucket(t.Context(), "acknowledged"); err == nil {
		t.Error("what the copy knew is not there")
	}
}

// recoverOn makes a successor cluster of a node's copy.
func recoverOn(c *testcluster.Cluster, i int) layout.ClusterID {
	c.T.Helper()
	d, err := datadir.Open(c.Dir(i), "")
	c.Must(err)
	s, err := d.Survivor(c.Secret)
	c.Must(err)
	_, err = d.AskOthers(c.T.Context(), s)
	if errors.Is(err, metadata.ErrQuorum) {
		c.T.Fatal(err)
	}
	to, err := d.Recover(s, func(int) {})
	c.Must(errors.Join(err, d.Close()))
	return to.Cluster
}
