package load

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/load/report"
)

// client is one of the parallel clients of a run. It does one thing at a time.
type client struct {
	*Load
	id     int
	rng    *rand.Rand
	meter  *report.Meter
	only   int       // the one endpoint it asks, counted from 1; 0: as configured
	due    time.Time // of its next operation; zero: when that begins
	serial int       // of the keys it made
	held   []stored  // objects kept for a while to be read again
}

func (l *Load) newClient(id int, meter *report.Meter) *client {
	id = id*l.cfg.Shares + l.cfg.Share
	return &client{Load: l, id: id, meter: meter, rng: rand.New(rand.NewPCG(l.cfg.Seed, uint64(id)))}
}

// fork returns a client that works beside this one, on its behalf.
func (c *client) fork() *client {
	return &client{Load: c.Load, id: c.id, meter: c.meter, rng: rand.New(rand.NewPCG(c.rng.Uint64(), 0))}
}

// inParallel has as many forks as the run has clients do n things, until one fails.
func (c *client) inParallel(ctx context.Context, n int, do func(ctx context.Context, c *client, i int) error) error {
	g, working := errgroup.WithContext(ctx)
	g.SetLimit(c.cfg.Clients)
	for i := 0; i < n && working.Err() == nil; i++ {
		fork := c.fork()
		g.Go(func() error { return do(working, fork, i) })
	}
	return cmp.Or(g.Wait(), ctx.Err())
}

// more reports whether the run goes on.
func (c *client) more(ctx context.Context) bool {
	if c.cfg.Ops > 0 && c.ops.Load() >= c.cfg.Ops {
		c.Stop("ops")
	}
	select {
	case <-c.stopped:
		return false
	default:
		return ctx.Err() == nil
	}
}

// loop runs sessions. Findings and operations that were given up do not end it:
// they are counted, and the next session starts afresh. A refusal does: it means
// that the run makes no sense.
func (c *client) loop(ctx context.Context, arrivals *schedule) (err error) {
	for err == nil && arrivals.await(ctx, c) {
		if refused, ok := errors.AsType[*refusal](c.workload.session(ctx, c)); ok {
			err = refused
		}
	}
	if c.cfg.Keep {
		return err
	}
	return cmp.Or(err, tidy(ctx, c.dropHeld))
}

// pickNode chooses the endpoint for a try, counted from 1. A client whose choice has
// failed turns to any.
func (c *client) pickNode(try int) int {
	n, leader := len(c.stores), int(c.leader.Load())
	switch {
	case c.only > 0:
		return c.only
	case c.cfg.Nodes == "sticky":
		return 1 + (max(c.id, 0)+try)%n
	case c.cfg.Nodes == "leader" && leader > 0 && try == 0:
		return leader
	case c.cfg.Nodes == "followers" && leader > 0 && n > 1:
		return 1 + (leader+rand.IntN(n-1))%n
	}
	// Not by c.rng: what a seed does must not depend on the number of nodes or of retries.
	return 1 + rand.IntN(n)
}
