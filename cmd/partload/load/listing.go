package load

import (
	"context"
	"maps"
	"slices"

	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/cmd/partload/load/store"
)

// pageLimit is the maximum number of entries in a page of a listing.
const pageLimit = 1000

// list lists all parts and compares them with the acknowledged ones.
func (c *client) list(ctx context.Context, u *upload) error {
	send := func(ctx context.Context, to store.Store) (int64, error) { return 0, c.checkListed(ctx, to, u) }
	return c.do(ctx, &operation{name: "list_parts", key: u.key, upload: u.id, known: true, send: send})
}

func (c *client) checkListed(ctx context.Context, to store.Store, u *upload) error {
	got, err := c.listParts(ctx, to, u.key, u.id)
	if err != nil {
		return err
	}
	if u.some {
		maps.DeleteFunc(got, func(number int, _ *qsclient.Part) bool { return u.parts[number] == nil })
	}
	return checkParts(got, u.parts, func(want *part, got *qsclient.Part) bool {
		return got != nil && got.Size == want.Size && (want.etag == "" || got.ETag == want.etag)
	})
}

// listParts returns the parts of an upload by number.
func (c *client) listParts(ctx context.Context, to store.Store, key, id string) (map[int]*qsclient.Part, error) {
	got := map[int]*qsclient.Part{}
	for after := -1; ; {
		page, err := to.ListParts(ctx, c.cfg.Bucket, key, id, after, pageLimit)
		if err != nil {
			return nil, err
		}
		for i, p := range page.Parts {
			if p.Number <= after {
				return nil, broken(report.Duplicate, "part %d is listed after part %d", p.Number, after)
			}
			got[p.Number], after = &page.Parts[i], p.Number
		}
		if len(page.Parts) < pageLimit || after > c.cfg.Rules().LastPart {
			if page.Count >= 0 && page.Count != len(got) {
				return nil, broken(report.LostPart, "the count is %d, and %d parts are listed", page.Count, len(got))
			}
			return got, nil
		}
		if err := c.spend(ledger.Intent{}); err != nil {
			return nil, err
		}
	}
}

// checkParts compares a listing with the parts that were sent. It calls right with nil for a part that is not listed.
func checkParts[T any](got map[int]*qsclient.Part, sent map[int]*T, right func(*T, *qsclient.Part) bool) error {
	for number, want := range sent {
		switch g := got[number]; {
		case right(want, g):
		case g == nil:
			return broken(report.LostPart, "part %d is not listed", number)
		default:
			return broken(report.LostPart, "part %d is listed with %d bytes and ETag %q, not as it was acknowledged", number, g.Size, g.ETag)
		}
	}
	for number := range got {
		if sent[number] == nil {
			return broken(report.ForeignPart, "part %d is listed and was never sent to this upload", number)
		}
	}
	return nil
}

// listing compares the listed keys under a prefix with the expected keys.
type listing struct {
	prefix  string
	page    int
	keys    []string // the remaining keys that may exist, in ascending order
	allowed func(key string) ledger.Allowed
	covers  func(key string) bool // selects the keys to check; nil selects all
	last    string
}

// maxEmptyPages stops a listing that makes no progress.
const maxEmptyPages = 1000

// listKeys lists all keys under a prefix. Each page is an operation.
func (c *client) listKeys(ctx context.Context, l listing) error {
	for marker, empty := "", 0; ; {
		err := c.do(ctx, &operation{name: "list", key: l.prefix, known: true, send: func(ctx context.Context, to store.Store) (int64, error) {
			page, err := to.List(ctx, c.cfg.Bucket, l.prefix, marker, l.page)
			if err != nil {
				return 0, err
			}
			if marker = page.Next; len(page.Keys) == 0 {
				empty++
			}
			if empty > maxEmptyPages {
				return 0, broken(report.Duplicate, "%d empty pages, and no end", empty)
			}
			return 0, l.check(page)
		}})
		if err != nil || marker == "" {
			return err
		}
	}
}

// check verifies the next page.
func (l *listing) check(page qsclient.KeyPage) error {
	for _, got := range page.Keys {
		if got.Key <= l.last {
			return broken(report.Duplicate, "%q is listed after %q", got.Key, l.last)
		}
		if l.last = got.Key; l.covers != nil && !l.covers(got.Key) {
			continue
		}
		i, known := slices.BinarySearch(l.keys, got.Key)
		if err := l.skip(l.keys[:i]); err != nil {
			return err
		}
		if !known || !l.allowed(got.Key).HasSize(got.Size) {
			return broken(report.StaleList, "%q is listed with %d bytes: deleted, overwritten or never written", got.Key, got.Size)
		}
		l.keys = l.keys[i+1:]
	}
	if page.Next == "" {
		return l.skip(l.keys)
	}
	return nil
}

func (l *listing) skip(keys []string) error {
	for _, key := range keys {
		if !l.allowed(key).Absent {
			return broken(report.SkippedKey, "%q exists and is not listed", key)
		}
	}
	return nil
}
