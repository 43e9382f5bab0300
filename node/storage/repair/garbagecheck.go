package repair

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Before the Collector frees an entry of the garbage queue, the registry checks that no record references its
// chunks (safety rule 3: a referenced chunk is never deleted). The cost of that check depends on the registry's
// index, which lists the references to each upload. The index is incomplete while it is being built.
//
// If the index is complete, the check costs one lookup per entry, and each page of entries is checked just before
// it is freed. Those results are not cached, because the registry's periodic audit of the index may later find
// that the index was wrong.
//
// Without a complete index, a check scans all objects, even if it is for only a few entries. The Collector then
// checks as much of the queue as it can at once, including entries whose grace period is not over, and caches the
// result. A cached result stays valid: a new reference to an upload can only be copied from an existing one, so an
// unreferenced entry stays unreferenced. The cost is one scan of the objects per grace period. If more than
// checkEntries entries arrive in that time, it is one scan per checkEntries entries.

// checkEntries is the maximum number of queue entries that are checked by one scan of the objects.
const checkEntries = 1 << 17

// entryID identifies an entry of the garbage queue. New entries have higher IDs.
type entryID struct {
	since    layout.RegistryTime
	sequence uint64
}

func idOf(g metadata.Garbage) entryID { return entryID{g.Since, g.Sequence} }

func (a entryID) after(b entryID) bool {
	return a.since > b.since || a.since == b.since && a.sequence > b.sequence
}

// checked caches the results of earlier checks. The zero value is an empty cache.
type checked struct {
	through *entryID         // all entries up to and including this ID have been checked
	named   map[entryID]bool // the checked entries that a record still referenced
}

// stillNamed reports, for each entry of the page, whether a record still references it. The entries are those that
// the caller is about to free.
//
// stillNamed calls Queue.StillNamed even if all results are cached. That call fails while the registry forbids all
// freeing, for example after a restore from a backup, and its error is what stops the caller from deleting chunks.
func (c *Collector) stillNamed(ctx context.Context, page []metadata.Garbage) ([]bool, error) {
	if index, err := c.cfg.Queue.IndexStatus(); err != nil {
		return nil, err
	} else if index.Complete {
		c.checked = checked{}
		return c.cfg.Queue.StillNamed(ctx, page)
	}
	return c.checked.checkAhead(ctx, c.cfg.Queue, page)
}

// checkAhead implements stillNamed without an index. It asks the registry about the entries of the page that have
// not been checked yet, or that were still referenced at their last check. If the last entry of the page has not
// been checked yet, it also asks about the queue entries after the page.
func (c *checked) checkAhead(ctx context.Context, q Queue, page []metadata.Garbage) ([]bool, error) {
	var ask []metadata.Garbage
	for _, g := range page {
		if c.isNew(g) || c.named[idOf(g)] {
			ask = append(ask, g)
		}
	}
	if last := page[len(page)-1]; c.isNew(last) {
		ahead, err := q.Garbage(&last, checkEntries-len(ask))
		if err != nil {
			return nil, err
		}
		ask = append(ask, ahead...)
	}
	answers, err := q.StillNamed(ctx, ask)
	if err != nil {
		return nil, err
	}
	if c.named == nil {
		c.named = map[entryID]bool{}
	}
	for i, g := range ask {
		if answers[i] {
			c.named[idOf(g)] = true
		} else {
			delete(c.named, idOf(g))
		}
	}
	if n := len(ask); n > 0 && c.isNew(ask[n-1]) {
		c.through = new(idOf(ask[n-1]))
	}
	named := make([]bool, len(page))
	for i, g := range page {
		named[i] = c.named[idOf(g)]
	}
	return named, nil
}

func (c *checked) isNew(g metadata.Garbage) bool {
	return c.through == nil || idOf(g).after(*c.through)
}
