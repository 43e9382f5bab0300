package cluster

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func startDrain(c *testcluster.Cluster, through int, drive layout.DriveID) admin.StorePlan {
	c.T.Helper()
	plan, err := decideWithKnownSpace(c, through, admin.StoreDecision{Store: drive, Duty: "draining", Reason: "test"})
	c.Must(err, "start the drain")
	return plan
}

// decideWithKnownSpace follows the advice to try again, which is given if a node did not report its free space in time.
func decideWithKnownSpace(c *testcluster.Cluster, through int, d admin.StoreDecision) (plan admin.StorePlan, err error) {
	c.T.Helper()
	c.Eventually("all nodes report their free space", func() bool {
		plan, err = c.Admin(through).DecideStore(c.T.Context(), d)
		return !strings.Contains(fmt.Sprint(plan.Problem, err), "is unknown and counts as zero, so try again")
	})
	return plan, err
}

// A drive that was drained may be destroyed at the moment when the cluster says
// that nothing is on it that is needed, and two more nodes lost once it says so.
func TestDrainedDriveMayBeDestroyed(t *testing.T) {
	testtier.Gate(t)
	rnd := testrand.New(t)
	c := startSpare(t, time.Hour) // nothing is done because of absence
	objects := fill(t, c)
	voters, other := threeVoters(c, rnd)
	drained, more := voters[0], voters[1:]
	look := func() admin.Store { return nodeNamed(c, other, drained).Stores[0] }
	drive := look()
	d := admin.StoreDecision{Store: drive.ID, Duty: "draining", Reason: "test", DryRun: true}
	plan, err := decideWithKnownSpace(c, more[0], d)
	if err != nil || plan.Done || plan.Problem != "" || plan.Slots != drive.Slots || plan.Bytes == 0 || plan.Targets != 6 {
		t.Fatalf("plan %+v, %v", plan, err)
	}
	plan = startDrain(c, more[0], drive.ID)
	if !plan.Done {
		t.Fatalf("plan %+v", plan)
	}
	c.Eventually("the store is drained", func() bool { drive = look(); return drive.Slots+drive.Leaving == 0 })
	l, err := c.Admin(other).Events(t.Context(), 100)
	const says = "draining: %d slots to " // without those whose new node was slow to respond at that moment
	if err != nil || !slices.ContainsFunc(l.Events, func(e admin.Event) bool {
		var slots int
		_, err := fmt.Sscanf(e.Reason, says, &slots)
		return e.Kind == metadata.EventSlotsMove && e.Store != nil && *e.Store == drive.ID && err == nil && 0 < slots && slots <= plan.Slots
	}) {
		t.Errorf("no event says %q: %+v, %v", says, l.Events, err)
	}
	dir := c.Dir(drained)
	c.Must(c.Kill(drained))
	c.Must(os.RemoveAll(dir))
	left := others(7, drained)
	for key, want := range objects {
		awaitExact(t, c, rnd, left[rnd.IntN(len(left))], key, want)
	}
	// A chunk that came too late for its PUT may still be missing, and the vote
	// of the node may still be its own.
	waitUntilWhole(c, other, objects)
	awaitTwoMayGo(c, other, more)
	for _, i := range more {
		c.Must(c.Kill(i))
	}
	left = others(7, voters...)
	for key, want := range objects {
		awaitExact(t, c, rnd, left[rnd.IntN(len(left))], key, want)
	}
}

// A PUT that outlasts the move of one of its slots has its chunk on the wrong store. The right
// one makes it at once, not with its next pass.
func TestAPartThatWasUnderWayDuringADrainIsHealedAtOnce(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 7, scheme, func(cfg *node.Config) { cfg.HealInterval, cfg.StallTimeout = time.Hour, time.Hour })
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	body, drained := payload(1, 2<<20), make(chan struct{})
	var puts errgroup.Group
	var placed sync.WaitGroup
	for i := range 8 { // six of seven have a chunk on the node
		key := fmt.Sprint("object-", i)
		placed.Add(1)
		pause := pausing(func() { placed.Done(); <-drained })
		puts.Go(func() error {
			return c.Client(1).PutObject(t.Context(), bucket, key, io.MultiReader(bytes.NewReader(body[:1<<20]), pause, bytes.NewReader(body[1<<20:])), int64(len(body)))
		})
	}
	placed.Wait()
	look := func() admin.Store { return nodeNamed(c, 1, 7).Stores[0] }
	startDrain(c, 1, look().ID)
	c.Eventually("the store is drained", func() bool { s := look(); return s.Slots+s.Leaving == 0 })
	close(drained)
	c.Must(puts.Wait())
	c.Eventually("a chunk is made", func() bool { return rebuilt(c, 1) > 0 }) // the drain found none
}

// pausing is an empty reader that takes its time.
type pausing func()

func (p pausing) Read([]byte) (int, error) { p(); return 0, io.EOF }
