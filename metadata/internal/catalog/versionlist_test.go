package catalog

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// listBench is a bench (a state machine without Raft) with the versioned bucket "b". It also has buckets whose
// rows are adjacent to those of "b", and must not appear in its listings.
type listBench struct {
	*bench
	catalog *Catalog
	serial  uint64
	queued  []txn.Command
}

// listReplica implements the parts of Replica that listings and deletes need.
type listReplica struct {
	Replica
	*bench
}

func (listReplica) Sync(context.Context) error { return nil }
func (listReplica) Knows(txn.Version) bool     { return true }
func (listReplica) Release(txn.Database)       {}
func (listReplica) ReadFailed(err error) error { return err }

func (listReplica) AwaitCopy(context.Context, uint64) error { return nil }

func (r listReplica) Acquire() (txn.Database, error) { return r.DB, nil }
func (r listReplica) Propose(_ context.Context, cmd txn.Command) ([]byte, error) {
	result := r.apply(cmd)[0]
	return result.Payload, result.Err()
}

func newListBench(b *bench, state objects.VersioningState) *listBench {
	l := &listBench{bench: b, catalog: New(listReplica{bench: b}), serial: 1000}
	start, groups := testTopology(1)
	b.must(start)
	b.must(groups)
	b.must(&RaiseVersion{To: txn.Version7})
	for bucket, state := range map[string]objects.VersioningState{"a": objects.VersioningEnabled, "b": state, "bb": objects.VersioningEnabled} {
		l.check(l.catalog.CreateBucket(b.t.Context(), objects.Bucket{Name: bucket, Versioning: state}))
	}
	for _, bucket := range []string{"a", "bb"} {
		l.write(bucket, "a")
		l.write(bucket, "b")
		l.erase(bucket, "b")
	}
	l.flush()
	return l
}

func (l *listBench) check(err error) {
	if err != nil {
		l.t.Helper()
		l.t.Fatal(err)
	}
}

// write queues a put. The size of the object identifies it.
func (l *listBench) write(bucket, key string) int64 {
	l.serial++
	l.queue(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: bucket, Key: key, ID: testUpload(l.serial), Part: testPart(0, int64(l.serial), l.attempt(l.serial))}})
	return int64(l.serial)
}

func (l *listBench) erase(bucket, key string) {
	l.serial++
	l.queue(&objects.DeleteObject{Request: testRequest(l.serial), Bucket: bucket, Key: key})
}

func (l *listBench) queue(cmd txn.Command) {
	if l.queued = append(l.queued, cmd); len(l.queued) == txn.MaxBatchCommands {
		l.flush()
	}
}

func (l *listBench) flush() {
	for _, r := range l.apply(l.queued...) {
		l.check(r.Err())
	}
	l.queued = nil
}

// pages lists everything that a query selects, and calls between after each page.
func (l *listBench) pages(q objects.VersionQuery, between func(objects.VersionPage)) (entries []string) {
	for {
		page, err := l.catalog.ObjectVersions(l.t.Context(), "b", q)
		l.check(err)
		if n := len(page.Versions) + len(page.CommonPrefixes); n > q.Limit || n < q.Limit && page.NextKey != "" {
			l.t.Fatalf("%+v: a page of %d, next %q", q, n, page.NextKey)
		}
		for _, v := range page.Versions {
			if v.Latest != v.Superseded.IsZero() {
				l.t.Errorf("%+v", v)
			}
			entries = append(entries, fmt.Sprintf("%q %d", v.Key, v.Size))
		}
		for _, prefix := range page.CommonPrefixes {
			entries = append(entries, fmt.Sprintf("prefix %q", prefix))
		}
		if between(page); page.NextKey == "" {
			return entries
		}
		q.Marker, q.VersionMarker = page.NextKey, page.NextVersion
	}
}

// listedModel is a version as the test remembers it; a delete marker has size 0.
type listedModel struct {
	key  string
	size int64
	null bool
}

// randomHistory makes random writes in each versioning state, and returns the versions in listing order.
func (l *listBench) randomHistory(r *rand.Rand) (all []listedModel) {
	keys := []string{"a", "a\x00", "a\x00\x01", "a\x01", "a/", "a/b", "a/b/c", "a/c", "a0", "b\xff", "b\xff\xff/x", "c/d"}
	for _, state := range []objects.VersioningState{objects.Unversioned, objects.VersioningEnabled, objects.VersioningSuspended, objects.VersioningEnabled}[:1+r.IntN(4)] {
		if state != objects.Unversioned {
			l.check(l.catalog.ConfigureBucket(l.t.Context(), objects.BucketChange{Bucket: "b", Versioning: state}))
		}
		for range 15 {
			v := listedModel{key: keys[r.IntN(len(keys))], null: state != objects.VersioningEnabled}
			if r.IntN(3) == 0 {
				l.erase("b", v.key)
			} else {
				v.size = l.write("b", v.key)
			}
			all = slices.DeleteFunc(all, func(old listedModel) bool { return old.key == v.key && old.null && v.null })
			if state != objects.Unversioned || v.size > 0 {
				all = slices.Insert(all, 0, v)
			}
		}
		l.flush()
	}
	slices.SortStableFunc(all, func(a, b listedModel) int { return strings.Compare(a.key, b.key) })
	return all
}

func TestVersionListingEqualsTheHistory(t *testing.T) {
	for seed := range uint64(20) {
		l := newListBench(newBench(t), objects.Unversioned)
		all := l.randomHistory(rand.New(rand.NewPCG(seed, 0)))
		for _, q := range []objects.ListQuery{
			{}, {Prefix: "a"}, {Prefix: "a\x00"}, {Prefix: "none"}, {Marker: "a/"}, {Prefix: "b", Marker: "a"}, {Prefix: "a", Marker: "b"},
			{Delimiter: "/"}, {Prefix: "a/", Delimiter: "/"}, {Delimiter: "\xff"}, {Delimiter: "\x00"}, {Delimiter: "/", Marker: "a/b"},
		} {
			var versions, prefixes []string
			for _, v := range all {
				rest, selected := strings.CutPrefix(v.key, q.Prefix)
				folder, _, grouped := strings.Cut(rest, q.Delimiter)
				switch prefix := q.Prefix + folder + q.Delimiter; {
				case !selected || v.key <= q.Marker:
				case !grouped || q.Delimiter == "":
					versions = append(versions, fmt.Sprintf("%q %d", v.key, v.size))
				case prefix > q.Marker && !slices.Contains(prefixes, fmt.Sprintf("prefix %q", prefix)):
					prefixes = append(prefixes, fmt.Sprintf("prefix %q", prefix))
				}
			}
			for _, q.Limit = range []int{1, 2, 3, 1000} {
				last := ""
				got := l.pages(objects.VersionQuery{ListQuery: q}, func(page objects.VersionPage) {
					for _, v := range page.Versions {
						if v.Latest != (v.Key != last) || v.DeleteMarker != (v.Size == 0) {
							t.Errorf("seed %d, %+v: %+v after key %q", seed, q, v, last)
						}
						last = v.Key
					}
				})
				slices.SortStableFunc(got, func(a, b string) int { return int(a[0]) - int(b[0]) }) // sorts common prefixes last
				if want := slices.Concat(versions, prefixes); !slices.Equal(got, want) {
					t.Fatalf("seed %d, %+v:\n got %s\nwant %s", seed, q, got, want)
				}
			}
		}
	}
}

// A client that deletes each page of a listing still sees every version, although the version at which the next
// page continues no longer exists.
func TestListAndDeleteSkipsNothing(t *testing.T) {
	for seed := range uint64(60) {
		l, r := newListBench(newBench(t), objects.Unversioned), rand.New(rand.NewPCG(seed, 1))
		all, everything := l.randomHistory(r), seed%2 == 0
		seen, repeats := map[[2]string]bool{}, 0
		l.pages(objects.VersionQuery{Limit: 1 + r.IntN(4)}, func(page objects.VersionPage) {
			for _, v := range page.Versions {
				if id := [2]string{v.Key, string(v.Version())}; seen[id] {
					repeats++
				} else if seen[id] = true; everything || r.IntN(2) == 0 {
					outcomes, err := l.catalog.DeleteVersions(t.Context(), "b", []objects.VersionDelete{{Key: v.Key, ID: v.Version()}}, false)
					l.check(err)
					l.check(outcomes[0].Err)
				}
			}
		})
		if len(seen) != len(all) || everything && repeats > 0 {
			t.Errorf("seed %d: saw %d of %d versions, and %d again", seed, len(seen), len(all), repeats)
		}
		if everything {
			l.check(l.catalog.DeleteBucket(t.Context(), "b"))
		}
	}
}

func TestVersionListingRefusals(t *testing.T) {
	l := newListBench(newBench(t), objects.VersioningEnabled)
	for _, tc := range []struct {
		bucket string
		q      objects.VersionQuery
		want   error
	}{
		{"none", objects.VersionQuery{}, txn.ErrBucketNotFound},
		{"b", objects.VersionQuery{VersionMarker: objects.NullVersion}, txn.ErrInvalidVersionID},
		{"b", objects.VersionQuery{Marker: "k", VersionMarker: "1"}, txn.ErrInvalidVersionID},
		{"a", objects.VersionQuery{}, nil},
	} {
		if page, err := l.catalog.ObjectVersions(t.Context(), tc.bucket, tc.q); !errors.Is(err, tc.want) || len(page.Versions) > 0 || page.NextKey != "" {
			t.Errorf("%+v: %+v, %v", tc, page, err)
		}
	}
}

// histories are functions that write n versions or delete markers with the key prefix "h/".
var histories = map[string]func(l *listBench, n int){
	"one-key": func(l *listBench, n int) {
		for range n {
			l.write("b", "h/key")
		}
	},
	"many-keys": func(l *listBench, n int) {
		for i := range n {
			l.write("b", fmt.Sprintf("h/%07d", i%(n/10)))
		}
	},
	"markers": func(l *listBench, n int) {
		for i := range n {
			l.write("b", fmt.Sprintf("h/%07d", i))
		}
		for i := range n {
			l.erase("b", fmt.Sprintf("h/%07d", i))
		}
	},
}

// The number of rows that a page of a listing visits, including Pebble tombstones, must not depend on how many old
// versions the bucket has.
func TestVersionPageReadsOnlyItsOwnRows(t *testing.T) {
	for name, write := range histories {
		l := newListBench(newBench(t), objects.VersioningEnabled)
		write(l, 2000)
		l.write("b", "z")
		l.flush()
		all, err := objects.ListVersions(l.DB, "b", objects.VersionQuery{Limit: math.MaxInt})
		l.check(err)
		middle := all.Versions[1500]
		for _, q := range []objects.VersionQuery{{}, {ListQuery: objects.ListQuery{Marker: middle.Key}, VersionMarker: middle.VersionID}, {ListQuery: objects.ListQuery{Delimiter: "/"}}} {
			steps := 0
			q.Limit = 10
			if page, err := objects.ListVersions(countingRows{l.DB, &steps}, "b", q); err != nil || len(page.Versions) == 0 || steps > 5*q.Limit {
				t.Errorf("%s, %+v: %d versions in %d steps, %v", name, q, len(page.Versions), steps, err)
			}
		}
	}
}

func TestListingOfDeletedKeysReadsNoRows(t *testing.T) {
	l, steps := newListBench(newBench(t), objects.VersioningEnabled), 0
	histories["markers"](l, 100)
	l.flush()
	if page, err := objects.ListObjects(countingRows{l.DB, &steps}, "b", objects.ListQuery{Limit: 10}); err != nil || len(page.Objects)+steps > 0 {
		t.Errorf("%d objects in %d steps, %v", len(page.Objects), steps, err)
	}
}

var listedVersions = flag.Int("versions", 1000, "versions or delete markers in BenchmarkListing")

// BenchmarkListing reads pages of 1,000 entries from a database on disk. The bucket has one of the histories,
// followed by 1,000 plain objects. The case "fresh" begins right after the last command, and "settled" begins once
// Pebble has finished compacting.
func BenchmarkListing(b *testing.B) {
	for _, name := range []string{"one-key", "many-keys", "markers"} {
		b.Run(name, func(b *testing.B) {
			opts := snapshot.Options(vfs.Default)
			opts.Logger = pebbleErrors{b}
			db, err := pebble.Open(b.TempDir(), opts)
			if err != nil {
				b.Fatal(err)
			}
			defer db.Close()
			m, err := OpenMachine(db)
			l := newListBench(&bench{t: b, Machine: m}, objects.VersioningEnabled)
			l.check(err)
			for i := range 1000 {
				l.write("b", fmt.Sprintf("z/%07d", i))
			}
			histories[name](l, *listedVersions)
			l.flush()
			written := time.Now()
			l.measurePages(b, "fresh")
			for idle := 0; idle < 10; idle++ {
				if time.Sleep(100 * time.Millisecond); db.Metrics().Compact.NumInProgress > 0 {
					idle = 0
				}
			}
			b.Logf("settled %v after the last command", time.Since(written).Round(100*time.Millisecond))
			l.measurePages(b, "settled")
		})
	}
}

func (l *listBench) measurePages(b *testing.B, when string) {
	q := objects.ListQuery{Limit: 1000}
	b.Run(when+"/objects", func(b *testing.B) {
		for b.Loop() {
			if page, err := l.catalog.Objects(b.Context(), "b", q); err != nil || len(page.Objects) != q.Limit {
				b.Fatalf("%d objects, %v", len(page.Objects), err)
			}
		}
	})
	b.Run(when+"/versions", func(b *testing.B) {
		for b.Loop() {
			if page, err := l.catalog.ObjectVersions(b.Context(), "b", objects.VersionQuery{ListQuery: q}); err != nil || len(page.Versions) != q.Limit {
				b.Fatalf("%d versions, %v", len(page.Versions), err)
			}
		}
	})
}
