package load

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/cmd/partload/load/report"
)

// client is one of the parallel clients of a run. It runs one operation at a time.
type client struct {
	*Load
	id     int
	rng    *rand.Rand
	meter  *report.Meter
	only   int      // restricts it to this endpoint, counted from 1; 0 for no restriction
	quiet  bool     // its caller notes the breaches
	serial int      // counts the keys that it has created
	held   []stored // objects kept for a while to be read again

	// With a rate: when the current session was due, and how much later it began. That delays each of its operations.
	arrival time.Time
	waited  time.Duration
}

func (l *Load) newClient(id int, meter *report.Meter) *client {
	id = id*l.cfg.Shares + l.cfg.Share
	return &client{Load: l, id: id, meter: meter, rng: rand.New(rand.NewPCG(l.cfg.Seed, uint64(id)))}
}

// fork returns a client that does part of this client's work concurrently.
func (c *client) fork() *client {
	return &client{Load: c.Load, id: c.id, meter: c.meter, rng: rand.New(rand.NewPCG(c.rng.Uint64(), 0)), arrival: c.arrival, waited: c.waited}
}

// inParallel calls do n times, with as many forks as the run has clients. It stops at the first error.
func (c *client) inParallel(ctx context.Context, n int, do func(ctx context.Context, c *client, i int) error) error {
	g, working := errgroup.WithContext(ctx)
	g.SetLimit(c.cfg.Clients)
	for i := 0; i < n && working.Err() == nil; i++ {
		fork := c.fork()
		g.Go(func() error { return do(working, fork, i) })
	}
	return cmp.Or(g.Wait(), ctx.Err())
}

// more reports whether the run should continue.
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

// loop runs sessions until the run ends. Findings and abandoned operations are counted, and the next session starts. A
// refusal ends the loop, because the run cannot give useful results.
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

// pickNode chooses the endpoint for an attempt, counted from 1. A retry avoids those that have failed, as long as others remain.
func (c *client) pickNode(failed []int) int {
	n, leader := len(c.stores), int(c.leader.Load())
	switch {
	case c.only > 0:
		return c.only
	case c.cfg.Nodes == "sticky":
		return 1 + (max(c.id, 0)+len(failed))%n
	case c.cfg.Nodes == "leader" && leader > 0 && failed == nil:
		return leader
	}
	followers := c.cfg.Nodes == "followers" && leader > 0 && n > 1
	usable := n
	if followers {
		usable--
	}
	round := failed[len(failed)/usable*usable:]
	for {
		// Do not use c.rng: the workload of a seed must not depend on the number of nodes or retries.
		if node := 1 + rand.IntN(n); !slices.Contains(round, node) && (!followers || node != leader) {
			return node
		}
	}
}
