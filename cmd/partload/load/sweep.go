package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"
	"sync"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/cmd/partload/load/store"
	"github.com/partstore/partstore/internal/words"
)

// Leftovers describes what could not be removed from a store.
type Leftovers struct {
	mu    sync.Mutex
	where string // the first bucket and prefix
	count int64
	first string
	why   error
}

// String returns a sentence, or "" if nothing is known to be left.
func (l *Leftovers) String() string {
	switch {
	case l.why == nil:
		return ""
	case l.count == 0:
		return fmt.Sprintf("Versions or uploads may be left under %s: %v.", l.where, l.why)
	}
	return fmt.Sprintf("%s left under %s, such as %q: %v.", words.Count(l.count, "item"), l.where, l.first, l.why)
}

func (l *Leftovers) add(cfg Config, key string, why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.where, l.first, l.why = cmp.Or(l.where, cfg.Bucket+"/"+cfg.Prefix), cmp.Or(l.first, key), cmp.Or(l.why, why)
	l.count += oneIf(key != "")
}

// Sweep removes all that is still under the prefix of a run: old versions, and what a failure or a dead agent has left.
func Sweep(ctx context.Context, cfg Config) (left *Leftovers, _ error) {
	cfg.MaxRequests = math.MaxInt64
	left = new(Leftovers)
	l, err := New(cfg, nil)
	if err != nil {
		return left, err
	}
	defer l.hangUp()
	return left, tidy(ctx, func(ctx context.Context) error {
		l.newClient(-1, report.NewMeter()).sweep(ctx, left, func(string) bool { return true })
		return nil
	})
}

// sweep removes the uploads and versions of those keys under the prefix that are ours.
func (c *client) sweep(ctx context.Context, left *Leftovers, ours func(key string) bool) {
	abort := func(to store.Store, ctx context.Context, bucket string, u qsclient.Item) error {
		return to.Abort(ctx, bucket, u.Key, u.ID)
	}
	errUploads := c.removeAll(ctx, left, ours, store.Store.Uploads, abort)
	errVersions := c.removeAll(ctx, left, ours, store.Store.Versions, store.Store.DeleteVersion)
	if _, refused := errors.AsType[*refusal](errVersions); refused { // by a store without versions, or for a key with few permissions
		_ = c.removeCurrent(ctx, left, ours) // the key may not be allowed to list at all
		if !c.hasVersions(ctx) {
			errVersions = nil
		}
	}
	if _, refused := errors.AsType[*refusal](errUploads); refused {
		errUploads = nil // each upload with a known ID has been aborted
	}
	if err := cmp.Or(errVersions, errUploads); err != nil {
		left.add(c.cfg, "", err)
	}
}

// hasVersions reports whether the bucket answers the delete of a missing key with a version ID.
func (c *client) hasVersions(ctx context.Context) bool {
	o := &operation{name: "delete_object"}
	o.send = func(ctx context.Context, to store.Store) (int64, error) {
		return 0, to.DeleteObject(ctx, c.cfg.Bucket, c.cfg.Prefix+"unknown")
	}
	return c.do(ctx, o) == nil && o.note.Versioned
}

// removeCurrent removes the current objects, which takes no permission for versions.
func (c *client) removeCurrent(ctx context.Context, left *Leftovers, ours func(string) bool) error {
	list := func(to store.Store, ctx context.Context, bucket, prefix string, after qsclient.Item) (items qsclient.ItemPage, _ error) {
		page, err := to.List(ctx, bucket, prefix, after.ID, pageLimit)
		for _, k := range page.Keys {
			items.Items = append(items.Items, qsclient.Item{Key: k.Key})
		}
		items.Next.ID = page.Next
		return items, err
	}
	return c.removeAll(ctx, left, ours, list, func(to store.Store, ctx context.Context, bucket string, it qsclient.Item) error {
		return to.DeleteObject(ctx, bucket, it.Key)
	})
}

// These have the form of the methods of store.Store.
type (
	listFunc   func(to store.Store, ctx context.Context, bucket, prefix string, after qsclient.Item) (qsclient.ItemPage, error)
	removeFunc func(to store.Store, ctx context.Context, bucket string, it qsclient.Item) error
)

// removeAll removes what a listing shows, and notes what stays. It returns the error of the listing.
func (c *client) removeAll(ctx context.Context, left *Leftovers, ours func(string) bool, list listFunc, remove removeFunc) error {
	// The item that marks the next page is removed last, because some stores cannot continue after a deleted one.
	var marker []qsclient.Item
	for after := (qsclient.Item{}); ; {
		var page qsclient.ItemPage
		err := c.do(ctx, &operation{name: "list", send: func(ctx context.Context, to store.Store) (_ int64, err error) {
			page, err = list(to, ctx, c.cfg.Bucket, c.cfg.Prefix, after)
			return 0, err
		}})
		items := marker
		marker = nil
		for _, it := range page.Items {
			switch {
			case !strings.HasPrefix(it.Key, c.cfg.Prefix) || !ours(it.Key):
			case it == page.Next && it != after:
				marker = append(marker, it)
			default:
				items = append(items, it)
			}
		}
		err = cmp.Or(err, c.inParallel(ctx, len(items), func(ctx context.Context, c *client, i int) error {
			err := c.do(ctx, &operation{name: "remove", send: func(ctx context.Context, to store.Store) (int64, error) {
				return 0, remove(to, ctx, c.cfg.Bucket, items[i])
			}})
			if err == nil || isStatus(err, http.StatusNotFound) {
				return nil
			}
			if left.add(c.cfg, items[i].Key, err); errors.Is(err, errGaveUp) {
				return err // the others would take as long
			}
			return nil
		}))
		if err != nil || page.Next == (qsclient.Item{}) || page.Next == after {
			return err
		}
		after = page.Next
	}
}
