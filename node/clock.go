package node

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
)

// clock is the wall clock of the cluster: what the clocks of several nodes agree on.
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
type clock struct {
	nodes func() []layout.NodeID                                  // whose clocks count
	ask   func(context.Context, layout.NodeID) (time.Time, error) // the zero time from a node that does not tell

	mu     sync.Mutex
	last   time.Time // what most clocks said when they last agreed
	at     time.Time // when that was
	differ bool      // they did not agree when they were asked last, though most answered
}

const (
	// clockOff is how far a clock may be from the others and agree with them.
	clockOff = time.Minute
	// clockUseless is how far a node's clock may be from the others while it serves
	// clients. It refuses those that differ by 15 minutes from itself.
	clockUseless = 5 * time.Minute
	// clockInterval is how often a node compares.
	clockInterval = 10 * time.Second
	// clockKept is for how long it goes by a comparison when the others are away. It is
	// short because the time in between is counted by a clock that may rest when the
	// machine does.
	clockKept = 10 * time.Minute
)

// errClocksDiffer reports that most clocks are known, and no majority agrees: nobody
// can say which are wrong.
var errClocksDiffer = errors.New("the clocks of the nodes differ, and no majority agrees")

// agree asks the nodes what time it is. An error means that no more than half of them
// say the same.
func (c *clock) agree(ctx context.Context) (time.Time, error) {
	began := time.Now()
	agreed, err := c.agreeAt(ctx, began)
	if err != nil {
		return time.Time{}, err
	}
	return agreed.Add(time.Since(began)), nil
}

// agreeAt is like agree, but returns the cluster's time at the instant began.
func (c *clock) agreeAt(ctx context.Context, began time.Time) (time.Time, error) {
	nodes := c.nodes()
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	clocks := fanout.Map(nodes, func(node layout.NodeID) time.Time {
		if at, err := c.ask(ctx, node); err == nil && !at.IsZero() {
			return clockAtRequest(at.Round(0), began.Round(0), time.Since(began))
		}
		return time.Time{}
	})
	slices.SortFunc(clocks, time.Time.Compare)
	known := slices.DeleteFunc(clocks, time.Time.IsZero)
	agree := 0
	for _, at := range known {
		if at.Sub(known[len(known)/2]).Abs() <= clockOff { // if most agree, the middle one does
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
func (c *clock) compare(ctx context.Context) {
	began := time.Now()
	agreed, err := c.agreeAt(ctx, began)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.differ = errors.Is(err, errClocksDiffer)
	if err == nil {
		c.last, c.at = agreed, began
	}
}

// ahead is how far a clock that shows a time now is ahead of what most clocks agree
// on; 0 if it is not known what that is.
func (c *clock) ahead(shown time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	since := time.Since(c.at) // by the monotonic clock, which does not jump
	if c.at.IsZero() || since > clockKept {
		return 0
	}
	return shown.Round(0).Sub(c.last.Add(since))
}

// undecided reports whether the clocks differ and no majority agrees.
func (c *clock) undecided() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.differ
}

// usable returns nil unless a node whose clock shows a time now would take clients for
// late or early that are neither.
func (c *clock) usable(shown time.Time) error {
	_, err := c.corrected(shown)
	return err
}

// corrected returns the cluster's time, given the current time of this node's clock. It fails
// if that clock is too far off to serve clients.
func (c *clock) corrected(shown time.Time) (time.Time, error) {
	ahead := c.ahead(shown)
	switch rounded := ahead.Round(time.Second); {
	case rounded > clockUseless:
		return time.Time{}, fmt.Errorf("the clock of this node is %s ahead of most others", rounded)
	case rounded < -clockUseless:
		return time.Time{}, fmt.Errorf("the clock of this node is %s behind most others", -rounded)
	}
	return shown.Round(0).Add(-ahead), nil
}

// watch compares until ctx ends, in quick succession until it has an answer.
func (c *clock) watch(ctx context.Context) error {
	for {
		c.compare(ctx)
		c.mu.Lock()
		pause := clockInterval
		if c.at.IsZero() {
			pause /= 10
		}
		c.mu.Unlock()
		if tick.Sleep(ctx, pause) != nil {
			return nil
		}
	}
}

// clusterTime returns this node's clock, corrected by its distance from most others if that is known.
func (n *Node) clusterTime() time.Time {
	shown := n.cfg.Now()
	return shown.Round(0).Add(-n.clock.ahead(shown))
}

// checkClock returns nil if clients can be served by this node's clock. The first
// comparison is waited for.
func (n *Node) checkClock(ctx context.Context) error {
	n.clock.mu.Lock()
	compared := !n.clock.at.IsZero() || n.clock.differ
	n.clock.mu.Unlock()
	if !compared {
		ctx, cancel := context.WithTimeout(ctx, statusTimeout/2)
		defer cancel()
		n.clock.compare(ctx)
	}
	return n.clock.usable(n.cfg.Now())
}

// clockNodes are the voters, or all members where there are too few of them for one
// wrong clock to be outvoted.
func (n *Node) clockNodes() []layout.NodeID {
	var voters, all []layout.NodeID
	for _, s := range n.registry.Status().Servers {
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

func (n *Node) askClock(ctx context.Context, node layout.NodeID) (time.Time, error) {
	s, err := n.statusOf(ctx, node)
	return s.Clock, err
}
