package feed

import (
	"slices"

	"github.com/partstore/partstore/metadata"
)

// A consumer can have more Retry rows than it holds in memory, so that keys which can never be
// copied do not stop the others. It then forgets each key after a rejection, and reads the next row.

// wantsRows reports whether stored rows should be read into the window.
func (c *consumer) wantsRows() bool { return !c.rows && c.window.aside < rotateAbove }

// loadRows continues the pass over the stored rows, as far as they fit into the window.
func (c *consumer) loadRows() error {
	for c.wantsRows() {
		rows, err := c.Registry.Retries(c.stored.ConsumerID, c.rowsAfter, readPage)
		if err != nil {
			return err
		}
		for _, r := range rows {
			if _, removed := c.window.stale[r.Key]; !removed {
				c.window.addRow(r)
			}
			c.rowsAfter = r.Key
		}
		if len(rows) < readPage {
			c.rows, c.rowsAfter = true, ""
		}
	}
	return nil
}

// add queues a change. If its key has a row that is not loaded, it takes that too: a new row must keep
// the time of the oldest change.
func (c *consumer) add(next change) {
	w := c.window
	_, removed := w.stale[next.Key]
	known := w.keys[next.Key] != nil
	w.add(next)
	if w.replicates && !known && !removed && (w.rotating || !c.rows) {
		if r, found, _ := c.Registry.RetryOf(c.stored.ConsumerID, next.Key); found { // after an error, the next save fails too
			w.addRow(r)
		}
	}
}

// rotateRows forgets the rejected and postponed keys whose rows are stored, if there are many.
func (c *consumer) rotateRows() {
	w := c.window
	if w.rotating = c.storedRows >= rotateAbove || w.aside >= rotateAbove; !w.rotating || c.storedRows >= maxStoredRetries {
		return
	}
	w.again.keys = slices.DeleteFunc(w.again.keys, func(k *key) bool {
		if _, unsaved := w.stale[k.name]; unsaved || !k.aside || !k.rejected && k.waits == 0 {
			return false
		}
		delete(w.keys, k.name)
		delete(w.awaited, k.name)
		w.size, w.aside, w.failing, c.rows = w.size-len(k.changes), w.aside-1, w.failing-min(k.failures, 1), false
		return true
	})
}

// row returns the Retry row of a key that is set aside.
func (w *window) row(k *key) metadata.Retry {
	first := &k.changes[0]
	r := metadata.Retry{Key: k.name, Seq: first.Seq, Since: first.Time, Error: k.err, Rename: k.rename}
	for _, c := range k.changes {
		r.Deleted = max(r.Deleted, c.why.Deleted)
		r.Since = earliest(r.Since, c.Time)
	}
	if w.rotating { // it may replace a row for older changes
		r.Seq = 0
	}
	return r
}
