package feed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
)

// The destination must not lose a renamed object. So the old key waits for the new one, and a catch-up
// scan, which does not know the renames, deletes only in a second pass.

// maxSilentWaits is after how many attempts, about a minute, a key that waits for another bucket counts
// as failed. Nothing else in the status of its own bucket would show the cause.
const maxSilentWaits = 6

var errAwaitsScan = fmt.Errorf("%w: the scan is not finished", ErrPostponed)

// syncCall returns the Sync of a key, which runs outside the consumer's goroutine.
func (c *consumer) syncCall(key string, why Changes) func(context.Context) error {
	stored, read, keep := c.stored, c.read, c.scan.firstPass() && why.Deleted == 0
	return func(ctx context.Context) error {
		return c.renames.during(ctx, key, read, why, func(why Changes) error {
			guard := why.Guard
			why.Guard = func(ctx context.Context, removes bool) error {
				if err := guard(ctx, removes); err != nil || !removes || !keep {
					return err
				}
				return errAwaitsScan
			}
			return c.destination.Sync(ctx, stored, key, why)
		})
	}
}

// postponed handles a key that its guard has stopped.
func (c *consumer) postponed(k *key, err error) outcome {
	if wait, ok := errors.AsType[awaitsCopy](err); ok {
		// The new key may be beyond a full window, or in a Retry row that is not loaded.
		if other := c.window.keys[wait.To]; other == nil || !slices.ContainsFunc(other.changes, func(c change) bool { return c.why.Written >= wait.Seq }) {
			c.add(change{FeedEntry: metadata.FeedEntry{Key: wait.To, Seq: wait.Seq, Time: k.changes[0].Time}, why: Changes{Written: wait.Seq}, hold: noHold})
		}
		k.awaits = wait.To
		return postponed
	}
	if errors.Is(err, errAwaitsBucket) && (k.waits >= maxSilentWaits || k.rejected) {
		return rejected
	}
	if !errors.Is(err, errAwaitsScan) || !c.scan.firstPass() {
		return postponed
	}
	c.scan.kept = true
	return skipped
}

// postpone schedules another attempt for k. The end of the key that it awaits brings that forward.
func (w *window) postpone(k *key, now time.Time) {
	if k.failures > 0 {
		w.failing--
		k.failures, k.err = 0, ""
		if k.aside {
			w.stale[k.name] = struct{}{}
		}
	}
	k.waits++
	w.awaited[k.awaits] = struct{}{}
	w.retry(k, now.Add(backOff(w.interval, k.waits)))
}

// wake makes the keys due that wait for one.
func (w *window) wake(name string) {
	if _, ok := w.awaited[name]; !ok {
		return
	}
	delete(w.awaited, name)
	w.again.keys = slices.DeleteFunc(w.again.keys, func(k *key) bool {
		if k.awaits == name {
			w.first.keys = append(w.first.keys, k)
		}
		return k.awaits == name
	})
}

// copying reports whether a key that a scan has found may still be delivered.
func (w *window) copying() bool {
	for _, k := range w.keys {
		if k.changes[0].Seq == 0 && !k.rejected && k.waits == 0 {
			return true
		}
	}
	return false
}

// saveRenames updates the renames that the Retry rows remember, and returns how far the cursor may move.
func (c *consumer) saveRenames(ctx context.Context) (limit uint64, err error) {
	w := c.window
	if !w.replicates {
		return noHold, nil
	}
	if err := c.renames.readPast(ctx, c.read, 0); err != nil {
		return 0, err
	}
	if len(w.keys) == 0 && len(w.stale) == 0 && c.storedRows == 0 && !c.scan.Running {
		c.renames.forget(c.stored.Cursor)
	}
	for _, k := range w.keys {
		if !k.aside {
			continue
		}
		if rename := c.renames.setAside(k.name); rename != k.rename {
			k.rename, w.stale[k.name] = rename, struct{}{}
		}
	}
	return c.renames.limit(c.stored.Cursor), nil
}
