package feed

import (
	"context"
	"time"
)

// check is the state of a replication consumer's periodic Destination.Check. Without it, a
// destination that was lost would go unnoticed until the next write or scan.
type check struct {
	results  chan error
	running  bool
	due      time.Time
	complete bool // what the last one was told
	problem  string
}

// stepCheck starts a check if one is due, and otherwise returns when it will be.
func (c *consumer) stepCheck(ctx context.Context) (next time.Time) {
	k, w := &c.check, c.window
	if c.destination.Check == nil || k.running || !c.stored.Deleted.IsZero() {
		return next
	}
	complete := !c.stored.Scan.CatchUp && w.aside == 0 && c.storedRows == 0
	if time.Now().Before(k.due) && (k.complete || !complete) {
		return k.due
	}
	k.running, k.complete, k.due = true, complete, time.Now().Add(checkEvery*c.Interval)
	stored := c.stored
	c.calls.Go(func() { k.results <- c.destination.Check(ctx, stored, complete) })
	return next
}

func (c *consumer) takeCheck(err error) {
	k := &c.check
	k.running, c.unsaved = false, true
	if err != nil {
		k.problem = err.Error()
	} else if k.problem != "" { // the outage is over
		k.problem = ""
		c.retryNow()
	}
}

// retryNow ends all back-offs.
func (c *consumer) retryNow() {
	c.scan.due = time.Time{}
	c.window.first.reset()
	c.window.again.reset()
	for _, k := range c.window.again.keys {
		k.due = time.Time{}
	}
}
