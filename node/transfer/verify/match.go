package verify

import (
	"context"
	"iter"

	"github.com/partstore/partstore/metadata"
)

// pair is an entry of the bucket with its counterpart at the target.
type pair struct {
	name
	ours    metadata.ListedVersion
	theirs  *entry // nil until it is found
	verdict verdict
	read    bool // its data was read on both sides

	described bool // the target has answered a request for its attributes
}

// unmatched has the pairs whose counterpart has not been found yet.
type unmatched map[name]*pair

func (u unmatched) offer(e entry) {
	if p := u[e.name]; p != nil {
		p.theirs = &e
		delete(u, e.name)
	}
}

// merger follows the target's flat listing along the pages of the bucket.
type merger struct {
	next func() (entry, error, bool)
	stop func()
	head *entry // read, but beyond the previous page
}

func newMerger(all iter.Seq2[entry, error]) *merger {
	next, stop := iter.Pull2(all)
	return &merger{next: next, stop: stop}
}

// match finds the counterparts of a page that are where a sorted listing has them.
func (m *merger) match(page []*pair) error {
	wanted := make(unmatched, len(page))
	for _, p := range page {
		wanted[p.name] = p
	}
	for ; len(wanted) > 0; m.head = nil {
		if m.head == nil {
			e, err, more := m.next()
			if err != nil || !more {
				return err
			}
			m.head = &e
		}
		if m.head.key > page[len(page)-1].key {
			break
		}
		wanted.offer(*m.head)
	}
	return nil
}

// wantedKey is a key with the versions that are still to be found.
type wantedKey struct {
	key      string
	versions unmatched
}

func unmatchedByKey(page []*pair) (keys []wantedKey) {
	for _, p := range page {
		if p.theirs != nil {
			continue
		}
		if len(keys) == 0 || keys[len(keys)-1].key != p.key {
			keys = append(keys, wantedKey{p.key, unmatched{}})
		}
		keys[len(keys)-1].versions[p.name] = p
	}
	return keys
}

// lookUp asks the target for one key.
func (c *comparison) lookUp(ctx context.Context, w wantedKey) error {
	for e, err := range c.listing.key(ctx, w.key) {
		if err != nil {
			return err
		}
		if w.versions.offer(e); len(w.versions) == 0 {
			break
		}
	}
	return nil
}
