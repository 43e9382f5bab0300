// Package inuse tracks whose data a node is reading, so that garbage collection can free what no reader needs, and keep
// the rest. Data is identified by its upload ID, which the copies of an object share. See "Readers" in
// node/storage/repair/DESIGN.md.
package inuse

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

// Table holds the claims of one node. The zero value is ready, and safe for concurrent use. A nil Table records nothing.
type Table struct {
	mu     sync.Mutex
	claims map[*Claim]struct{}
}

// Claim says that a reader needs the data of an upload. The methods of a nil Claim do nothing.
type Claim struct {
	table   *Table
	upload  layout.UploadID // guarded by table.mu, as is pending
	pending bool            // the reader's lookup has not returned yet
}

// Claim adds a claim on the data of an upload.
func (t *Table) Claim(upload layout.UploadID) *Claim { return t.add(Claim{upload: upload}) }

// Expect adds a claim on whatever a lookup is about to find. Call it before the lookup, and Claim.Found after it.
func (t *Table) Expect() *Claim { return t.add(Claim{pending: true}) }

func (t *Table) add(c Claim) *Claim {
	if t == nil {
		return nil
	}
	c.table = t
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.claims == nil {
		t.claims = map[*Claim]struct{}{}
	}
	t.claims[&c] = struct{}{}
	return &c
}

// Found completes a claim from Expect.
func (c *Claim) Found(upload layout.UploadID) {
	if c != nil {
		c.table.mu.Lock()
		defer c.table.mu.Unlock()
		c.upload, c.pending = upload, false
	}
}

// Release ends a claim. It may be called more than once.
func (c *Claim) Release() {
	if c != nil {
		c.table.mu.Lock()
		defer c.table.mu.Unlock()
		c.pending = false
		delete(c.table.claims, c)
	}
}

// Report lists the uploads whose data is being read.
type Report struct {
	Uploads []layout.UploadID `json:"uploads"`
	// Complete promises that no reader needs, or will need, any other data that was garbage when the report was requested.
	Complete bool `json:"complete"`
}

// Report returns the uploads of the present claims. It waits for the lookups that are running, and is incomplete if ctx
// ends first. Later lookups do not matter: they are linearizable, and so cannot find what is already garbage.
func (t *Table) Report(ctx context.Context) Report {
	t.mu.Lock()
	claims := slices.Collect(maps.Keys(t.claims))
	t.mu.Unlock()
	uploads := map[layout.UploadID]bool{}
	for {
		t.mu.Lock()
		claims = slices.DeleteFunc(claims, func(c *Claim) bool {
			if c.upload != (layout.UploadID{}) {
				uploads[c.upload] = true
			}
			return !c.pending
		})
		t.mu.Unlock()
		if len(claims) == 0 || tick.Sleep(ctx, time.Millisecond) != nil {
			return Report{Uploads: slices.Collect(maps.Keys(uploads)), Complete: len(claims) == 0}
		}
	}
}
