package repair

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// The Collector goes through the garbage queue in periodic passes, called sweeps. It cannot free an entry while a
// drive with one of the entry's chunks is offline, or while a record still references the entry. Such entries stay
// in the queue, and later sweeps start after them. They are retried with back-off, so that even many of them
// hardly delay the collection of new garbage. They are retried immediately when an offline drive responds again.
// An entry that is kept for a download starts no back-off.

const (
	// maxRetryIntervals limits the doubling back-off to this multiple of the time between sweeps.
	maxRetryIntervals = 8
	// retryPausePerPart, multiplied by the number of parts that wait for an unreachable drive, is the minimum
	// back-off. It is about 20 times the time needed to examine one part, so retries take about 5% of the time
	// even if many parts are waiting.
	retryPausePerPart = time.Millisecond
)

// stuck describes the entries that sweeps had to leave in the queue.
type stuck struct {
	// `waiting` counts the parts with a chunk on an unreachable drive. `refused` counts the entries that a record
	// still references.
	waiting, refused int
	unreachable      map[layout.DriveID]bool // drives that did not respond
	pause            time.Duration           // the last back-off, before retryPausePerPart was applied; the next one is twice as long
	retry            time.Time               // when to retry the entries; zero if there are none
}

// backsOff reports whether sweeps have left entries in the queue and it is too early to retry them. A back-off
// ends early if it is too long for the present time between sweeps.
func (k *stuck) backsOff(interval time.Duration) bool {
	return time.Now().Before(k.retry) && k.pause <= maxRetryIntervals*interval
}

// note adds the entries that the sweep s could not free to k's counts, and starts a back-off if none is running.
// fromHead is true if s started at the head of the queue. Such a sweep has retried all entries that earlier sweeps
// left in the queue, so its counts replace the old ones. interval is the time between sweeps.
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
		k.pause = tick.Backoff{First: interval, Max: maxRetryIntervals * interval}.Next(k.pause)
		k.retry = time.Now().Add(max(k.pause, time.Duration(k.waiting)*retryPausePerPart))
	}
	k.unreachable = maps.Clone(s.unreachable)
}

// probe checks whether the unreachable drives respond again, using a call that deletes nothing. It returns the
// drives that are still unreachable, and whether any drive has come back.
func (c *Collector) probe(ctx context.Context) (unreachable map[layout.DriveID]bool, back bool) {
	unreachable = map[layout.DriveID]bool{}
	drives := slices.Collect(maps.Keys(c.stuck.unreachable))
	errs := fanout.Map(drives, func(drive layout.DriveID) error {
		_, err := c.cfg.Drives.Drop(ctx, drive, nil)
		return err
	})
	for i, err := range errs {
		if err != nil {
			unreachable[drives[i]] = true
		}
	}
	return unreachable, len(unreachable) < len(drives)
}
