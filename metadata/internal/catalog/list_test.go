package catalog

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// countingRows counts the keys that its iterators visit.
type countingRows struct {
	pebble.Reader
	keys *int
}

func (r countingRows) NewIter(o *pebble.IterOptions) (*pebble.Iterator, error) {
	counted := *o
	counted.SkipPoint = func([]byte) bool { *r.keys++; return false }
	return r.Reader.NewIter(&counted)
}

// plantTrees writes an object and an upload with the key tree/leaf, for each tree and leaf. For the uploads, it
// writes only the listing rows.
func (b *bench) plantTrees(trees, leaves int) {
	b.t.Helper()
	for i := range trees {
		batch := b.DB.NewBatch()
		for j := range leaves {
			o := objects.Object{Bucket: "b", Key: fmt.Sprintf("tree%06d/leaf%06d", i, j), ETag: "e"}
			value, err := codec.Encode(o.Code)
			id := testUpload(uint64(i*leaves + j))
			err = errors.Join(err,
				batch.Set(objects.ObjectKey(o.Bucket, o.Key), value, nil),
				batch.Set(objects.ListingKey(o.Bucket, o.Key, 1), id[:], nil))
			if err != nil {
				b.t.Fatal(err)
			}
		}
		if err := batch.Commit(pebble.NoSync); err != nil {
			b.t.Fatal(err)
		}
	}
}

// A listing with a delimiter seeks past the keys below each common prefix, wherever the listing starts. It
// therefore visits only a few of 100,000 keys.
func TestListingSkipsSubTrees(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	const trees, leaves, limit = 2000, 50, 1000
	b := newStockedBench(t)
	b.plantTrees(trees, leaves)
	for _, marker := range []string{"", "tree000007/", "tree000007/leaf000003", "tree000007/leaf999999"} {
		q := objects.ListQuery{Delimiter: "/", Marker: marker, Limit: limit}
		first := "tree000000/"
		if marker != "" {
			first = "tree000008/"
		}
		keys := 0
		page, err := objects.ListObjects(countingRows{b.DB, &keys}, "b", q)
		if err != nil || len(page.CommonPrefixes) != limit || page.CommonPrefixes[0] != first || page.Next == "" {
			t.Fatalf("after %q: %+v, %v", marker, page, err)
		}
		if keys > 4*(limit+2) {
			t.Errorf("objects after %q: %d keys for a page of %d", marker, keys, limit)
		}
		keys = 0
		uploads, err := objects.ListUploads(countingRows{b.DB, &keys}, "b", q, "")
		if err != nil || len(uploads.CommonPrefixes) != limit || uploads.CommonPrefixes[0] != first {
			t.Fatalf("uploads after %q: %+v, %v", marker, uploads, err)
		}
		if keys > 4*(limit+2) {
			t.Errorf("uploads after %q: %d keys for a page of %d", marker, keys, limit)
		}
	}
}

// Listing a page of parts visits no parts outside the page, wherever the page starts.
func TestListingPartsStartsAtTheMarker(t *testing.T) {
	const limit = 1000
	b := newStockedBench(t)
	ref := b.open(1, "k")
	for n := range layout.PartNumber(10_000) {
		p := testPart(n, 1, b.attempt(uint64(n)))
		value, err := codec.Encode(p.Code)
		if err = errors.Join(err, b.DB.Set(objects.PartKey(ref.ID, n), value, pebble.NoSync)); err != nil {
			t.Fatal(err)
		}
	}
	for _, after := range []int{-1, 0, 4321, 8999} {
		keys := 0
		page, err := objects.ListParts(countingRows{b.DB, &keys}, ref, after, limit)
		if err != nil || len(page.Parts) != limit || int(page.Parts[0].Number) != after+1 {
			t.Fatalf("after %d: %d parts, %v", after, len(page.Parts), err)
		}
		if keys > limit+5 {
			t.Errorf("after %d: %d keys for a page of %d", after, keys, limit)
		}
	}
}

// BenchmarkListObjectsOfAMillion lists a page of 1,000 common prefixes, and a page of 1,000 keys, in a bucket with
// a million objects.
func BenchmarkListObjectsOfAMillion(b *testing.B) {
	s := newStockedBench(b)
	s.plantTrees(2000, 500)
	for name, q := range map[string]objects.ListQuery{
		"prefixes": {Delimiter: "/", Marker: "tree000500/", Limit: 1000},
		"keys":     {Prefix: "tree0005", Marker: "tree000500/leaf000100", Limit: 1000},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				page, err := objects.ListObjects(s.DB, "b", q)
				if err != nil || len(page.Objects)+len(page.CommonPrefixes) != 1000 {
					b.Fatal(len(page.Objects), len(page.CommonPrefixes), err)
				}
			}
		})
	}
}

func TestListBuckets(t *testing.T) {
	b := newStockedBench(t)
	for i, name := range []string{"a", "c", "d.e", "f", "g"} {
		b.must(&objects.CreateBucket{Request: testRequest(uint64(10 + i)), Bucket: objects.Bucket{Name: name, Owner: []string{"me", "you"}[i%2]}})
	}
	plain := func(name string) bool { return !strings.Contains(name, ".") }
	for _, tc := range []struct {
		q     objects.BucketQuery
		want  string
		total int
	}{
		{objects.BucketQuery{Limit: 10}, "a b c d.e f g", 6},
		{objects.BucketQuery{Limit: 2, Offset: 3}, "d.e f", 6},
		{objects.BucketQuery{Owner: "me", Limit: 10}, "a b d.e g", 4},
		{objects.BucketQuery{Owner: "me", Named: plain, Limit: 2, Offset: 1}, "b g", 3},
		{objects.BucketQuery{Owner: "me", Named: plain, Limit: math.MaxInt, Offset: 3}, "", 3},
		{objects.BucketQuery{Owner: "you"}, "", 2},
		{objects.BucketQuery{Owner: "m", Limit: 10}, "", 0},
	} {
		page, total, err := objects.ListBuckets(b.DB, tc.q)
		var names []string
		for _, b := range page {
			names = append(names, b.Name)
		}
		if got := strings.Join(names, " "); got != tc.want || total != tc.total || err != nil {
			t.Errorf("%+v: %q of %d, %v; want %q of %d", tc.q, got, total, err, tc.want, tc.total)
		}
	}
}

// BenchmarkListBuckets lists one page of 200 buckets for a user that has 10,000.
func BenchmarkListBuckets(b *testing.B) {
	s := newStockedBench(b)
	for i := range 10_000 {
		x := objects.Bucket{Name: fmt.Sprintf("bucket-%06d", i), Owner: "usr-12345678"}
		value, err := codec.Encode(x.Code)
		if err = errors.Join(err, s.DB.Set(txn.BucketKey(x.Name), value, pebble.NoSync)); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		page, total, err := objects.ListBuckets(s.DB, objects.BucketQuery{Owner: "usr-12345678", Limit: 200})
		if len(page) != 200 || total != 10_000 || err != nil {
			b.Fatal(len(page), total, err)
		}
	}
}

func TestCountUploads(t *testing.T) {
	b := newStockedBench(t)
	b.plantTrees(20, 5)
	for _, tc := range []struct {
		bucket     string
		most, want int
	}{{"b", 1000, 100}, {"b", 100, 100}, {"b", 30, 30}, {"b", 0, 0}, {"a", 10, 0}, {"", 10, 0}, {"b\x00", 10, 0}} {
		if got, err := objects.CountUploads(b.DB, tc.bucket, tc.most); got != tc.want || err != nil {
			t.Errorf("countUploads(%q, %d) = %d, %v, want %d", tc.bucket, tc.most, got, err, tc.want)
		}
	}
}
