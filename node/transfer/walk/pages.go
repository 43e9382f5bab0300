package walk

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/transfer/remote"
)

// Pages yields the pages of one listing, until the store says that it has ended or an error is
// yielded. A listing that runs in a circle or leaves its prefix is remote.ErrMalformed.
func Pages(ctx context.Context, store Store, q remote.Query) iter.Seq2[remote.Listing, error] {
	return func(yield func(remote.Listing, error) bool) {
		q := q
		var landmark remote.Position // renewed after 1, 2, 4, ... pages, so any circle returns to it
		for n := 1; ; n++ {
			page, err := store.Browse(ctx, q)
			switch {
			case err != nil:
			case page.Truncated && page.Next == landmark:
				err = fmt.Errorf("%w: the listing of %q repeats itself", remote.ErrMalformed, q.Prefix)
			case !within(q.Prefix, page):
				err = fmt.Errorf("%w: the listing of %q has keys without that prefix", remote.ErrMalformed, q.Prefix)
			}
			if err != nil {
				yield(remote.Listing{}, err)
				return
			}
			truncated := page.Truncated
			q.Position = page.Next
			if n&(n-1) == 0 {
				landmark = page.Next
			}
			if !yield(page, nil) || !truncated {
				return
			}
		}
	}
}

func within(prefix string, page remote.Listing) bool {
	return !slices.ContainsFunc(page.Entries, func(e remote.Entry) bool { return !strings.HasPrefix(e.Key, prefix) }) &&
		!slices.ContainsFunc(page.Folders, func(f string) bool { return !strings.HasPrefix(f, prefix) })
}
