// Package clock compares the wall clocks of the nodes, so that a single wrong clock can neither delete
// data early nor make a node reject valid signatures.
package clock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/calls"
)

// Clock is the wall clock of the cluster: what the clocks of several nodes agree on.
// What is deleted for its age goes by it, so that no single clock can delete
// anything, wherever it stands and however it jumps. A node whose own clock is far
// off refuses the signatures of all clients, so it must know that it is.
//
// Such a node reports that it is not ready, and returns 503 for requests that it would reject as
// expired. Without a majority that agrees, no clock counts as wrong. If most clocks are wrong by
// the same amount, the correct ones are taken for wrong, which the cluster cannot detect.
//
// Verifying signatures with the cluster's time would hide the fault while the wrong clock still
// dates objects. Using the clients' timestamps would let any key take nodes out of service.
// Refusing to start does not work for a node that starts alone, and its chunks are valid anyway.
type Clock struct {
	now func() time.Time // the clock of this node

	mu     sync.Mutex
	last   time.Time // what most clocks said when they last agreed
	at     time.Time // when that was
	differ bool      // they did not agree when they were asked last, though most answered
}

// New returns a Clock that has not been compared yet. now is this node's own clock.
func New(now func() time.Time) *Clock { return &Clock{now: now} }

// Peers reads the clocks of the nodes.
type Peers struct {
	Nodes func() []layout.NodeID                                  // the nodes whose clocks count
	Ask   func(context.Context, layout.NodeID) (time.Time, error) // returns the zero time for a release that does not report it
}

const (
	// Tolerance is how far a clock may be from the others and agree with them.
	Tolerance = time.Minute
	// maxSkew is how far a node's clock may be from the others while it serves
	// clients. It refuses those that differ by 15 minutes from itself.
	maxSkew = 5 * time.Minute
	// compareInterval is how often a node compares.
	compareInterval = 10 * time.Second
	// comparisonLifetime is for how long it goes by a comparison when the others are away. It is
	// short because the time in between is counted by a clock that may rest when the
	// machine does.
	comparisonLifetime = 10 * time.Minute
)

// errClocksDiffer reports that most clocks are known, and no majority agrees: nobody
// can say which are wrong.
var errClocksDiffer = errors.New("the clocks of the nodes differ, and no majority agrees")

// Agree asks the nodes what time it is. An error means that no more than half of them
// say the same.
func (p Peers) Agree(ctx context.Context) (time.Time, error) {
	began := time.Now()
	agreed, err := p.agreeAt(ctx, began)
	if err != nil {
		return time.Time{}, err
	}
	return agreed.Add(time.Since(began)), nil
}

// agreeAt is like agree, but returns the cluster's time at the instant began.
func (p Peers) agreeAt(ctx context.Context, began time.Time) (time.Time, error) {
	nodes := p.Nodes()
	ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
	defer cancel()
	clocks := fanout.Map(nodes, func(node layout.NodeID) time.Time {
		if at, err := p.Ask(ctx, node); err == nil && !at.IsZero() {
			return clockAtRequest(at.Round(0), began.Round(0), time.Since(began))
		}
		return time.Time{}
	})
	slices.SortFunc(clocks, time.Time.Compare)
	known := slices.DeleteFunc(clocks, time.Time.IsZero)
	agree := 0
	for _, at := range known {
		if at.Sub(known[len(known)/2]).Abs() <= Tolerance { // if most agree, the middle one does
			agree++
		}
	}
	switch {
	case agree > len(nodes)/2:
		return known[len(known)/2], nil
	case len(known) > len(nodes)/2:
		return time.Time{}, fmt.Errorf("%w: only %d of %d agree; check NTP", errClocksDiffer, agree, len(nodes))
	}
	return time.Time{}, fmt.Errorf("cannot determine the cluster time: of %d nodes, %d responded and %d agree", len(nodes), len(known), agree)
}

// clockAtRequest estimates what a clock showed when a request began, from a reading taken at some
// point during the request. A difference that the request's duration explains is not skew.
func clockAtRequest(reading, began time.Time, took time.Duration) time.Time {
	if d := reading.Sub(began); d >= 0 && d <= took {
		return began
	}
	return reading.Add(-took)
}

// compare asks the nodes, and keeps what they agree on.
func (c *Clock) compare(ctx context.Context, peers Peers) {
	began := time.Now()
	agreed, err := peers.agreeAt(ctx, began)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.differ = errors.Is(err, errClocksDiffer)
	if err == nil {
		c.last, c.at = agreed, began
	}
}

// Ahead is how far a clock that shows a time now is ahead of what most clocks agree
// on; 0 if it is not known what that is.
func (c *Clock) Ahead(shown time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	since := time.Since(c.at) // by the monotonic clock, which does not jump
	if c.at.IsZero() || since > comparisonLifetime {
		return 0
	}
	return shown.Round(0).Sub(c.last.Add(since))
}

// Undecided reports whether the clocks differ and no majority agrees.
func (c *Clock) Undecided() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.differ
}

// Usable returns nil unless a node whose clock shows a time now would take clients for
// late or early that are neither.
func (c *Clock) Usable(shown time.Time) error {
	_, err := c.Corrected(shown)
	return err
}

// Corrected returns the cluster's time, given the current time of this node's clock. It fails
// if that clock is too far off to serve clients.
func (c *Clock) Corrected(shown time.Time) (time.Time, error) {
	ahead := c.Ahead(shown)
	switch rounded := ahead.Round(time.Second); {
	case rounded > maxSkew:
		return time.Time{}, fmt.Errorf("the clock of this node is %s ahead of most others", rounded)
	case rounded < -maxSkew:
		return time.Time{}, fmt.Errorf("the clock of this node is %s behind most others", -rounded)
	}
	return shown.Round(0).Add(-ahead), nil
}

// Watch compares until ctx ends, in quick succession until it has an answer.
func (c *Clock) Watch(ctx context.Context, peers Peers) error {
	for {
		c.compare(ctx, peers)
		c.mu.Lock()
		pause := compareInterval
		if c.at.IsZero() {
			pause /= 10
		}
		c.mu.Unlock()
		if tick.Sleep(ctx, pause) != nil {
			return nil
		}
	}
}

// Now returns this node's time, corrected by its distance from most other clocks if that is known.
func (c *Clock) Now() time.Time {
	shown := c.now()
	return shown.Round(0).Add(-c.Ahead(shown))
}

// Check returns nil if this node's clock is accurate enough to serve clients. It waits for the
// first comparison.
func (c *Clock) Check(ctx context.Context, peers Peers) error {
	c.mu.Lock()
	compared := !c.at.IsZero() || c.differ
	c.mu.Unlock()
	if !compared {
		ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout/2)
		defer cancel()
		c.compare(ctx, peers)
	}
	return c.Usable(c.now())
}

// Reference are the voters, or all members where there are too few of them for one
// wrong clock to be outvoted.
func Reference(servers []metadata.Server) []layout.NodeID {
	var voters, all []layout.NodeID
	for _, s := range servers {
		all = append(all, s.Node)
		if s.Voter {
			voters = append(voters, s.Node)
		}
	}
	if len(voters) < 3 {
		return all
	}
	return voters
}
