package clock

import (
	"time"

	"github.com/partstore/partstore/node/peer/calls"
)

// When this node's clock is stepped, either it has become wrong, or all clocks were wrong and are being corrected. Only
// a new comparison can tell, and nothing may be dated before it: lifecycle rules and retention count from those dates.

const (
	// minStep is how far the wall clock must move against the monotonic clock to count as stepped.
	minStep = time.Second
	// minComparePause limits the rate of the comparisons that requests cause.
	minComparePause = 100 * time.Millisecond
	// maxCompareWait covers the comparison that is in progress and the next one.
	maxCompareWait = 3 * calls.StatusTimeout
)

// sample is a reading of this node's wall clock.
type sample struct {
	wall time.Time // without a monotonic reading
	at   time.Time // with one
}

func (c *Clock) sample() sample { return sample{c.now().Round(0), time.Now()} }

func (s sample) steppedSince(before sample) bool {
	return (s.wall.Sub(before.wall) - s.at.Sub(before.at)).Abs() > minStep
}

// Read returns the time on this node's clock. If that was stepped since the last comparison, or the machine was
// suspended, it first waits for a new one.
func (c *Clock) Read() time.Time {
	now := c.sample()
	c.mu.Lock()
	stepped := now.steppedSince(c.compared)
	c.mu.Unlock()
	if !stepped {
		return now.wall
	}
	c.awaitComparison()
	return c.now()
}

// Verify returns an error if this node must not date a client's write, because its clock is more than maxSkew from the
// cluster time. Neither time is safe then: the node may be the first whose clock was corrected. The others may have
// followed since the last comparison, so Verify waits for a new one before it fails.
func (c *Clock) Verify() error {
	if c.Usable(c.Read()) == nil {
		return nil
	}
	c.awaitComparison()
	return c.Usable(c.now())
}

// awaitComparison waits for a comparison that begins after the call. Concurrent callers share it.
func (c *Clock) awaitComparison() {
	c.mu.Lock()
	next := c.next
	c.mu.Unlock()
	if next == nil {
		return
	}
	select {
	case c.wanted <- struct{}{}:
	default:
	}
	select {
	case <-next:
	case <-time.After(maxCompareWait):
	}
}

// replaceNext sets c.next, and returns its previous value.
func (c *Clock) replaceNext(next chan struct{}) (previous chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	previous, c.next = c.next, next
	return previous
}
