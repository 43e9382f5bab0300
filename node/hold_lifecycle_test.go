package node_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/object"
)

// After a restore, a hold suspends deletions, including those of lifecycle rules, until an operator releases it.
func TestLifecycleBeginsNoPassUntilTheHoldIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := time.Now().Add(72 * time.Hour)
		ctx, cancel := context.WithDeadline(t.Context(), release.Add(time.Hour))
		defer cancel()
		var began time.Time
		w := &object.Lifecycle{
			Leads: func() bool { return true }, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
			Held: func(context.Context) bool { return time.Now().Before(release) },
			Agree: func(context.Context) (time.Time, error) { // a pass calls Agree first, so this marks its start
				began = time.Now()
				cancel()
				return began, context.Canceled
			},
		}
		if err := w.Run(ctx); err != nil || began.Before(release) || began.After(release.Add(time.Minute)) {
			t.Errorf("the first pass began at %v, and the release was at %v: %v", began, release, err)
		}
	})
}

func TestTheHoldOfOneNodeStopsLifecycleOnAll(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 3, layout.Scheme{}, func(*node.Config) {})
	c.Must(c.Stop(3))
	id, err := datadir.Load(c.Dir(3), "node3")
	c.Must(err)
	id.RestoreHold = true
	c.Must(datadir.Save(c.Dir(3), id))
	c.Must(c.Start(3))
	c.WaitReady()
	want := func(held bool) {
		for i := 1; i <= 3; i++ {
			c.Await("the state of the hold", func() error {
				if c.Node(i).LifecycleHeld(t.Context()) != held {
					return fmt.Errorf("on node %d, held is not %t", i, held)
				}
				return nil
			})
		}
	}
	want(true)
	c.Await("the release", func() error { return c.Admin(1).ReleaseRegistry(t.Context()) })
	want(false)
}
