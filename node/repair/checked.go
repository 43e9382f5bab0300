package repair

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Before garbage is freed, the registry checks that no record references it. With a complete index
// that costs one seek per entry, and each page is checked just before it is freed. No answer is
// remembered, because an audit may find later that the index was wrong.
//
// Without the index, the check reads every object, whatever the number of entries. The collector
// then checks as much of the queue as it can at once, including entries whose grace period is not
// over, and remembers the result. An entry that nothing references stays that way: only a
// referenced upload can get more references. The cost is one scan per grace period, or per
// checkEntries entries if they come faster.

// indexedQueue is a Queue that may have an index.
type indexedQueue interface {
	Queue
	IndexStatus() (metadata.IndexStatus, error)
}

var _ indexedQueue = (*metadata.Raft)(nil)

// checkEntries is how many entries of the queue are checked by one scan.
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

// checked is the result of earlier checks. The zero value has checked nothing.
type checked struct {
	through *entryID         // all entries up to this one were checked
	named   map[entryID]bool // those of them that a record referenced
}

// stillNamed is Queue.StillNamed for the next page of due entries. It always asks the registry,
// which may forbid freeing.
func (c *checked) stillNamed(ctx context.Context, q Queue, page []metadata.Garbage) ([]bool, error) {
	if q, ok := q.(indexedQueue); ok {
		if index, err := q.IndexStatus(); err != nil {
			return nil, err
		} else if index.Complete {
			*c = checked{}
			return q.StillNamed(ctx, page)
		}
	}
	return c.checkAhead(ctx, q, page)
}

// checkAhead is stillNamed without an index. It asks only about entries that have not passed the
// check yet.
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
