package cluster

import (
	"errors"
	"fmt"
	"testing"

	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/datadir"
)

// refilled returns nil once node i has given up its registry, and has another.
func refilled(c *testcluster.Cluster, i int) error {
	id, err := datadir.Load(c.Dir(i), fmt.Sprint("node", i))
	if err == nil && (id.CurrentGeneration() == 1 || id.Damage != "") {
		err = fmt.Errorf("node %d has generation %d of its registry, given up: %q", i, id.CurrentGeneration(), id.Damage)
	}
	return err
}

// A node that starts from a stale copy of its directory while the others run is detected before it can vote, and
// its registry resyncs.
func TestAnOldDirectoryIsFilledWhileOthersRun(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	c := testcluster.Start(t, 3, smallScheme)
	c.Must(c.Stop(2))
	yesterday := copyOf(c, 2)
	c.Must(c.Start(2))
	c.WaitReady()
	c.Must(c.Client(2).CreateBucket(t.Context(), "acknowledged"))
	c.Must(errors.Join(c.Stop(2), c.Start(2))) // both others hear how far it is, whoever leads
	c.WaitReady()
	c.Must(c.Stop(2))
	putBack(c, 2, yesterday)
	c.Must(c.Start(2))
	c.Await("another copy on node 2", func() error { return refilled(c, 2) })
	c.WaitReady()
	if err := c.Client(2).CreateBucket(t.Context(), "acknowledged"); err == nil {
		t.Error("what was acknowledged is gone")
	}
}

// Two of three nodes acknowledge something while the third is away, and one of the two
// comes back from yesterday's copy. The third knows how far that node was when it last
// started, so nobody answers until the one comes that has everything.
func TestAnOldDirectoryWaitsForWhoKnows(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := testcluster.Start(t, 3, smallScheme)
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	c.Must(c.Stop(2))
	yesterday := copyOf(c, 2)
	c.Must(c.Start(2))
	c.WaitReady()
	c.Must(errors.Join(c.Stop(2), c.Start(2)))
	c.WaitReady()
	c.Must(c.Stop(3))
	c.Await("two nodes acknowledge", func() error { return c.Client(1).CreateBucket(t.Context(), "acknowledged") })
	c.Must(errors.Join(c.Stop(2), c.Stop(1)))

	putBack(c, 2, yesterday)
	c.Must(errors.Join(c.Start(2), c.Start(3)))
	c.Await("node 3 hears that node 2 is quarantined", func() error {
		s, err := c.Admin(3).Status(t.Context())
		if err == nil && len(s.Damaged) == 0 {
			err = fmt.Errorf("node 3 says %+v", s.Reasons)
		}
		return err
	})
	if err := refilled(c, 2); err == nil {
		t.Error("node 2 gave its copy up while nobody could fill another")
	}
	c.Must(c.Start(1))
	c.Await("another copy on node 2", func() error { return refilled(c, 2) })
	c.WaitReady()
	if err := c.Client(3).CreateBucket(t.Context(), "acknowledged"); err == nil {
		t.Error("what was acknowledged is gone")
	}
}
