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

// rotateRows forgets the rejected keys whose rows are stored, if there are many.
func (c *consumer) rotateRows() {
	w := c.window
	if w.rotating = c.storedRows >= rotateAbove || w.aside >= rotateAbove; !w.rotating || c.storedRows >= maxStoredRetries {
		return
	}
	w.again.keys = slices.DeleteFunc(w.again.keys, func(k *key) bool {
		if _, unsaved := w.stale[k.name]; unsaved || !k.aside || !k.rejected {
			return false
		}
		delete(w.keys, k.name)
		w.size, w.aside, w.failing, c.rows = w.size-len(k.changes), w.aside-1, w.failing-1, false
		return true
	})
}

// row returns the Retry row of a key that is set aside.
func (w *window) row(k *key) metadata.Retry {
	first := &k.changes[0]
	r := metadata.Retry{Key: k.name, Seq: first.Seq, Since: first.Time, Error: k.err}
	for _, c := range k.changes {
		r.Deleted = max(r.Deleted, c.why.Deleted)
	}
	if w.rotating { // it may replace a row for older changes
		r.Seq = 0
	}
	return r
}
