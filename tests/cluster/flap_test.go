package cluster

import (
	"context"
	"flag"
	"maps"
	"math/rand/v2"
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
)

var flapFor = flag.Duration("flap.for", 0, "how long TestAFlappingNodeMovesNothing kills and starts a node every 20 s; 0: three times, as fast as it goes")

// healthWatch is what a node said of the cluster's health, again and again.
type healthWatch struct {
	looks int
	busy  int               // looks beside those, see watchHealth
	codes map[string]string // of reasons, with the first message of each
}

// watchHealth asks a node until ctx ends. Looks do not count at which another node
// than the one that flaps seems to be down, or the leader: that happens on a machine
// that is very busy, and is another thing that is wrong.
func watchHealth(ctx context.Context, client *admin.Client, w *healthWatch) {
	for w.codes = map[string]string{}; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		s, err := client.Status(ctx)
		if err != nil || s.Nodes.Down > 1 || s.Groups.WithoutMargin+s.Groups.Unreadable > 0 || s.Leader == nil {
			w.busy++
			continue
		}
		w.looks++
		for _, r := range s.Reasons {
			if _, known := w.codes[r.Code]; !known {
				w.codes[r.Code] = r.Message
			}
		}
	}
}

// slotsOf says what each store is for, and how many slots it has and had.
func slotsOf(c *testcluster.Cluster, through int) map[string]admin.Store {
	c.T.Helper()
	list, err := c.Admin(through).Nodes(c.T.Context())
	c.Must(err)
	drives := map[string]admin.Store{}
	for _, n := range list.Nodes {
		for _, s := range n.Stores {
			drives[n.Name] = admin.Store{ID: s.ID, Duty: s.Duty, Version: s.Version, Slots: s.Slots, Leaving: s.Leaving}
		}
	}
	return drives
}

// A node that is killed and started again and again costs its clients a second try
// and nobody data: no store is given up, no slot changes hands. An operator hears
// of one thing that is wrong, and not of everything that follows from it.
func TestAFlappingNodeMovesNothing(t *testing.T) {
	testtier.Gate(t)
	rnd := testrand.New(t)
	grace := 10 * time.Minute
	if *flapFor > 0 {
		grace = *flapFor / 4 // less than the node is away in all
	}
	r := &rolling{Cluster: start(t, testcluster.DefaultProbe, func(cfg *node.Config) { cfg.OutGrace = grace })}
	c := r.Cluster
	nodes := others(c.Nodes, leader(c))
	rnd.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	flapping, watching := nodes[0], nodes[1]
	r.spared = watching // what seems slow to one that writes is not of interest
	before := slotsOf(c, watching)

	ctx, cancel := context.WithCancel(t.Context())
	var clients, watch sync.WaitGroup
	defer func() {
		cancel()
		clients.Wait()
		watch.Wait()
	}()
	var seen healthWatch
	observer := c.Admin(watching)
	watch.Go(func() { watchHealth(ctx, observer, &seen) })
	clients.Go(func() { r.client(ctx, rand.New(rand.NewPCG(rnd.Uint64(), 0)), "flapping") })

	began, flaps := time.Now(), 0
	until := func(at time.Duration) { time.Sleep(time.Until(began.Add(at))) } // the long form keeps to its pace
	for ; flaps < 3 && *flapFor == 0 || time.Since(began) < *flapFor; flaps++ {
		round := time.Duration(0)
		if *flapFor > 0 {
			round = 20 * time.Second * time.Duration(flaps)
		}
		until(round)
		c.Must(c.Kill(flapping))
		done := r.done.Load()
		c.Eventually("the others miss the node, and clients get on", func() bool {
			s, err := observer.Status(t.Context())
			return t.Failed() || err == nil && s.Nodes.Down > 0 && r.done.Load() > done
		})
		if *flapFor > 0 {
			until(round + 10*time.Second)
		}
		c.Must(c.Start(flapping))
		c.WaitReady()
		c.Eventually("all is well again", func() bool { _, ok := saysOK(c, watching); return ok })
	}
	cancel()
	clients.Wait()
	watch.Wait()
	t.Logf("%d times in %s; %d operations, %d of them at a second node; %d looks at the health, which was %q, and %d that do not count",
		flaps, time.Since(began).Round(time.Second), r.done.Load(), r.retried.Load(), seen.looks, seen.codes, seen.busy)
	delete(seen.codes, admin.ReasonDriveUnchecked)  // for a moment after each start
	delete(seen.codes, admin.ReasonDriveIncomplete) // until the chunks that running uploads skipped are healed
	if len(seen.codes) != 1 {
		t.Errorf("health had %d codes, want one: %q", len(seen.codes), seen.codes)
	}
	if after := slotsOf(c, watching); !maps.Equal(before, after) {
		t.Errorf("stores had %+v, and have %+v", before, after)
	}
	l, err := observer.Events(t.Context(), metadata.MaxEvents)
	c.Must(err)
	if slices.ContainsFunc(l.Events, func(e admin.Event) bool {
		return e.Kind == metadata.EventDriveState || e.Kind == metadata.EventSlotsMove
	}) {
		t.Errorf("events %+v", l.Events)
	}
}
