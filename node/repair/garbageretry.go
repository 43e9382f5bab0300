package repair

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
)

// The Collector cannot free an entry of the garbage queue while a drive with one of its chunks is offline, or
// while a record still references it. Such entries stay in the queue, and the Collector's cursor moves past them.
// They are retried with back-off, and immediately when a drive responds again, so that even many of them hardly
// delay the collection of new garbage.

const (
	// maxRetryIntervals bounds the doubling of the back-off, in sweep intervals.
	maxRetryIntervals = 8
	// retryPausePerPart lengthens the back-off if many parts are waiting. It is about 20 times the time needed to
	// examine one part.
	retryPausePerPart = time.Millisecond
)

// stuck describes the entries that sweeps had to leave in the queue.
type stuck struct {
	waiting, refused int                     // totals of Swept.Waiting and Swept.Refused
	unreachable      map[layout.StoreID]bool // drives that did not respond
	pause            time.Duration           // the last back-off
	retry            time.Time               // when to retry; zero if no entries are left
}

// backsOff reports whether entries are left and it is too early to retry them.
func (k *stuck) backsOff() bool { return time.Now().Before(k.retry) }

// note adds the entries that a sweep left. A sweep that started at the head of the queue has seen all entries that
// were left before, so its counts replace the old ones.
func (k *stuck) note(s *sweep, fromHead bool, interval time.Duration) {
	if fromHead {
		*k = stuck{pause: k.pause}
	}
	k.waiting, k.refused = k.waiting+s.Waiting, k.refused+s.Refused
	switch {
	case k.waiting+k.refused == 0:
		*k = stuck{}
		return
	case k.retry.IsZero():
		k.pause = min(max(2*k.pause, interval), maxRetryIntervals*interval)
		k.retry = time.Now().Add(max(k.pause, time.Duration(k.waiting)*retryPausePerPart))
	}
	k.unreachable = maps.Clone(s.unreachable)
}

// probe checks whether the unreachable drives respond again, using a call that deletes nothing. It returns the
// drives that are still unreachable, and whether any drive has come back.
func (c *Collector) probe(ctx context.Context) (unreachable map[layout.StoreID]bool, back bool) {
	unreachable = map[layout.StoreID]bool{}
	stores := slices.Collect(maps.Keys(c.stuck.unreachable))
	errs := fanout.Map(stores, func(store layout.StoreID) error {
		_, err := c.cfg.Stores.Drop(ctx, store, nil)
		return err
	})
	for i, err := range errs {
		if err != nil {
			unreachable[stores[i]] = true
		}
	}
	return unreachable, len(unreachable) < len(stores)
}
