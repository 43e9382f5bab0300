// Package clock compares the wall clocks of the nodes, so that a single wrong clock can neither cause data to be
// deleted early nor make a node reject valid request signatures.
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
	"github.com/partstore/partstore/node/peer/calls"
)

// Clock tracks the cluster time. That is the time on which the wall clocks of a majority of the reference nodes
// agree; these are normally the Raft voters (see Reference). Data that expires by age is deleted according to the
// cluster time, so one clock that is wrong or that jumps cannot cause a deletion.
//
// Request signatures contain a timestamp, so a node whose own clock is far off would reject all of them as
// expired. Clock lets the node detect this. The node then reports that it is not ready, and responds to those
// requests and to all writes with 503. If no majority agrees, no clock is considered wrong. If most clocks are wrong by
// the same amount, the correct clocks are considered wrong; the cluster cannot detect that case.
//
// Three other ways to handle a wrong clock would be worse:
//   - The node could verify signatures against the cluster time. That would hide the fault.
//   - The node could compare its clock with the timestamps of clients. Anyone with an access key could then take
//     nodes out of service by sending wrong timestamps.
//   - The node could refuse to start. Its chunks would then be unavailable, although they are valid. Also, the
//     first node to start has no other clock to compare with.
type Clock struct {
	now    func() time.Time // this node's own wall clock
	wanted chan struct{}    // asks Watch for a comparison

	mu       sync.Mutex
	agreed   time.Time // the cluster time according to the last comparison in which a majority of the clocks agreed
	agreedAt time.Time // local time of that comparison, with a monotonic reading; zero if there was none
	differ   bool      // true if a majority responded in the latest comparison, but no majority agreed
	compared sample    // taken when the latest comparison began

	next chan struct{} // closed after the next comparison that Watch begins; nil unless Watch runs
}

// New returns a Clock that has made no comparison yet. The argument reads this node's own wall clock.
func New(now func() time.Time) *Clock {
	c := &Clock{now: now, wanted: make(chan struct{}, 1)}
	c.compared = c.sample()
	return c
}

// Peers provides access to the wall clocks of the reference nodes, which may include this node.
type Peers struct {
	Nodes func() []layout.NodeID                                  // returns the nodes whose clocks are compared
	Ask   func(context.Context, layout.NodeID) (time.Time, error) // reads a node's clock; returns the zero time if the node's release is too old to report it
}

const (
	// Tolerance is the largest difference from the median clock at which a clock still agrees with the others.
	Tolerance = time.Minute
	// maxSkew is how far a node's clock may be from the cluster time while the node serves clients. It is well
	// below the 15 minutes by which the timestamp of a signature may differ from the node's clock.
	maxSkew = 5 * time.Minute
	// compareInterval is how often a node compares the clocks.
	compareInterval = 10 * time.Second
	// comparisonLifetime is how long a node relies on its last successful comparison if later comparisons fail.
	// The node extrapolates the cluster time from that comparison with its monotonic clock. That clock may stop
	// while the machine is suspended, which makes the extrapolation wrong, so the lifetime is short.
	comparisonLifetime = 10 * time.Minute
)

// errClocksDiffer means that a majority of the nodes responded, but no majority agrees. It is then impossible to
// tell which clocks are wrong.
var errClocksDiffer = errors.New("the clocks of the nodes differ, and no majority agrees")

// Agree reads the clocks of the nodes and returns the cluster time, which is the median of the readings. It
// returns an error unless more than half of all the nodes are within Tolerance of the median.
func (p Peers) Agree(ctx context.Context) (time.Time, error) {
	began := time.Now()
	agreed, err := p.agreeAt(ctx, began)
	if err != nil {
		return time.Time{}, err
	}
	return agreed.Add(time.Since(began)), nil
}

// agreeAt is like Agree, but returns the cluster time as it was at the given local instant.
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
		if at.Sub(known[len(known)/2]).Abs() <= Tolerance { // comparing with the median is enough, because any majority of agreeing clocks includes the median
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

// clockAtRequest estimates what a remote clock showed at the start of the request that read it. `reading` is the
// time that the remote node reported, `began` is the local time at the start of the request, and `took` is the
// duration of the request. The remote node read its clock at an unknown point during the request. If the reading
// lies between began and began+took, network delay alone can explain it, so the two clocks are considered equal.
func clockAtRequest(reading, began time.Time, took time.Duration) time.Time {
	if d := reading.Sub(began); d >= 0 && d <= took {
		return began
	}
	return reading.Add(-took)
}

// compare reads the clocks of the nodes, and stores the cluster time if a majority agrees.
func (c *Clock) compare(ctx context.Context, peers Peers) {
	began := c.sample()
	agreed, err := peers.agreeAt(ctx, began.at)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.compared, c.differ = began, errors.Is(err, errClocksDiffer)
	if err == nil {
		c.agreed, c.agreedAt = agreed, began.at
	}
}

// Ahead returns how far a clock is ahead of the cluster time, given that clock's current reading. The result is
// negative if the clock is behind, and 0 if the cluster time is unknown.
func (c *Clock) Ahead(reading time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	since := time.Since(c.agreedAt) // uses the monotonic clock, so a jump of the wall clock has no effect
	if c.agreedAt.IsZero() || since > comparisonLifetime {
		return 0
	}
	return reading.Round(0).Sub(c.agreed.Add(since))
}

// Undecided reports whether, in the latest comparison, a majority of the nodes responded but no majority agreed.
func (c *Clock) Undecided() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.differ
}

// Usable returns an error if this node's clock, given its current reading, is more than maxSkew from the cluster
// time. The node might then reject valid signatures as too old or too new.
func (c *Clock) Usable(reading time.Time) error {
	_, err := c.Corrected(reading)
	return err
}

// Trusted is like Usable, but also returns an error if the clocks differ and no majority agrees.
func (c *Clock) Trusted() error {
	reading := c.Read()
	if c.Undecided() {
		return errClocksDiffer
	}
	return c.Usable(reading)
}

// Corrected returns the cluster time, given the current reading of this node's clock. If the cluster time is
// unknown, it returns the reading. It returns an error if the reading is more than maxSkew from the cluster time.
func (c *Clock) Corrected(reading time.Time) (time.Time, error) {
	ahead := c.Ahead(reading)
	switch rounded := ahead.Round(time.Second); {
	case rounded > maxSkew:
		return time.Time{}, fmt.Errorf("the clock of this node is %s ahead of most others", rounded)
	case rounded < -maxSkew:
		return time.Time{}, fmt.Errorf("the clock of this node is %s behind most others", -rounded)
	}
	return reading.Round(0).Add(-ahead), nil
}

// Watch compares the clocks regularly and on demand, until ctx ends.
func (c *Clock) Watch(ctx context.Context, peers Peers) error {
	c.replaceNext(make(chan struct{}))
	defer func() { close(c.replaceNext(nil)) }()
	for {
		done := c.replaceNext(make(chan struct{}))
		c.compare(ctx, peers)
		close(done)
		due := time.After(c.interval())
		if tick.Sleep(ctx, minComparePause) != nil {
			return nil
		}
		select {
		case <-due:
		case <-c.wanted:
		case <-ctx.Done():
			return nil
		}
	}
}

// interval returns the time until the next regular comparison. It is shorter until the first one succeeds, and while
// this node's clock differs from the cluster time.
func (c *Clock) interval() time.Duration {
	differs := c.Ahead(c.now()).Abs() > Tolerance
	c.mu.Lock()
	defer c.mu.Unlock()
	if differs || c.agreedAt.IsZero() {
		return compareInterval / 10
	}
	return compareInterval
}

// Now returns the cluster time if it is known, and otherwise the time on this node's clock. It may wait as Read does.
func (c *Clock) Now() time.Time {
	reading := c.Read()
	return reading.Round(0).Add(-c.Ahead(reading))
}

// Check returns nil if this node's clock is accurate enough to serve clients. If no comparison has had a result
// yet, Check first makes a comparison itself.
func (c *Clock) Check(ctx context.Context, peers Peers) error {
	c.mu.Lock()
	compared := !c.agreedAt.IsZero() || c.differ
	c.mu.Unlock()
	if !compared {
		ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout/2)
		defer cancel()
		c.compare(ctx, peers)
	}
	return c.Usable(c.Read())
}

// Reference returns the nodes whose clocks determine the cluster time. These are the Raft voters. With fewer than
// three voters, one wrong clock could not be outvoted, so Reference returns all members instead.
func Reference(servers []metadata.Server) []layout.NodeID {
	if members := metadata.Voting(servers, nil); members.Quorum().Redundant() {
		return members.Voters()
	}
	var all []layout.NodeID
	for _, s := range servers {
		all = append(all, s.Node)
	}
	return all
}
