package walk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/transfer/remote"
)

type browser func(remote.Query) (remote.Listing, error)

func (b browser) Browse(_ context.Context, q remote.Query) (remote.Listing, error) { return b(q) }

// store lists its keys in pages of ten.
type store struct {
	keys  []string
	order func(a, b string) int
	// budget is how many keys it reads for a page, like MinIO: those that it skips next to the
	// folder at which the page starts count too. 0 is no limit.
	budget                     int
	ignoresAfter, refusesAfter bool
}

func (s store) Browse(_ context.Context, q remote.Query) (l remote.Listing, err error) {
	if q.After != "" && s.refusesAfter {
		return l, &remote.Error{Status: http.StatusNotImplemented, Code: "NotImplemented"}
	}
	after := q.Marker
	if after == "" && !s.ignoresAfter {
		after = q.After
	}
	var names []string
	for _, key := range s.keys {
		if rest, ok := strings.CutPrefix(key, q.Prefix); ok {
			if i := strings.Index(rest, "/"); i >= 0 && q.Delimiter != "" {
				key = q.Prefix + rest[:i+1]
			}
			names = append(names, key)
		}
	}
	slices.SortFunc(names, s.order)
	budget := cmp.Or(s.budget, len(names))
	for _, name := range slices.Compact(names) {
		folder := q.Delimiter != "" && name != q.Prefix && strings.HasSuffix(name, "/")
		switch {
		case after != "" && s.order(name, after) <= 0:
			if !folder && name >= strings.TrimSuffix(after, "/") && s.budget > 0 {
				budget--
			}
			continue
		case budget <= 0:
			return l, nil
		case len(l.Entries)+len(l.Folders) == 10:
			l.Truncated = true
			return l, nil
		case folder:
			l.Folders = append(l.Folders, name)
		default:
			l.Entries, budget = append(l.Entries, remote.Entry{Key: name}), budget-1
		}
		l.Next.Marker = name
	}
	return l, nil
}

func scattered(a, b string) int {
	return cmp.Or(cmp.Compare(crc32.ChecksumIEEE([]byte(a)), crc32.ChecksumIEEE([]byte(b))), cmp.Compare(a, b))
}

func TestEveryKeyIsVisitedOnce(t *testing.T) {
	stores := map[string]store{
		"sorted":        {order: strings.Compare},
		"ends early":    {order: strings.Compare, budget: 13},
		"unsorted":      {order: scattered},
		"ignores after": {order: strings.Compare, ignoresAfter: true},
		"refuses after": {order: scattered, refusesAfter: true},
	}
	for name, s := range stores {
		for siblings := range 32 { // some page ends at app/
			s.keys = []string{"app/", "app//x", "app0", "app0/y", "app00", "/lead", "deep/er/still/z"}
			for i := range siblings {
				s.keys = append(s.keys, fmt.Sprintf("app-%02d", i))
			}
			for i := range 25 {
				s.keys = append(s.keys, fmt.Sprintf("app/%02d", i), fmt.Sprintf("z%02d", i))
			}
			for _, prefix := range []string{"", "app", "app/", "none"} {
				var got []string
				err := Bucket(t.Context(), s, Options{Prefix: prefix}, func(page []remote.Entry) error {
					for _, e := range page {
						got = append(got, e.Key)
					}
					return nil
				})
				want := slices.DeleteFunc(slices.Sorted(slices.Values(s.keys)), func(key string) bool { return !strings.HasPrefix(key, prefix) })
				if slices.Sort(got); err != nil || !slices.Equal(got, want) {
					t.Fatalf("%s, %d siblings, prefix %q: %v\ngot  %q\nwant %q", name, siblings, prefix, err, got, want)
				}
			}
		}
	}
}

func TestEndlessAndForeignListingsFail(t *testing.T) {
	for name, b := range map[string]browser{
		"circle": func(q remote.Query) (remote.Listing, error) {
			n, _ := strconv.Atoi(q.Marker)
			return remote.Listing{Truncated: true, Next: remote.Position{Marker: strconv.Itoa(5 + (n+1)%7)}}, nil
		},
		"endless folders": func(q remote.Query) (remote.Listing, error) {
			return remote.Listing{Folders: []string{q.Prefix + "a/"}}, nil
		},
		"ignored prefix": func(remote.Query) (remote.Listing, error) {
			return remote.Listing{Folders: []string{"a/", "b/"}}, nil
		},
	} {
		if err := Bucket(t.Context(), b, Options{}, func([]remote.Entry) error { return nil }); !errors.Is(err, remote.ErrMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFolderNamesInMemoryAreLimited(t *testing.T) {
	flat := errors.New("listed without a delimiter")
	wide := browser(func(q remote.Query) (l remote.Listing, err error) {
		if q.Delimiter == "" {
			return l, flat
		}
		for i := range 1000 {
			l.Folders = append(l.Folders, fmt.Sprintf("%s%030d/", q.Prefix, i))
		}
		return l, nil
	})
	if err := Bucket(t.Context(), wide, Options{}, nil); !errors.Is(err, flat) {
		t.Error(err)
	}
}
