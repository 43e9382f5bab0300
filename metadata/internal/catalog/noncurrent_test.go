package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/testrand"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// stack is a bench that writes encrypted versions into bucket "b".
type stack struct {
	*bench
	written uint64
}

func (s *stack) request() (id [16]byte) {
	s.requests++
	return testRequest(1<<41 + s.requests)
}

func (s *stack) configure(change BucketChange) {
	s.t.Helper()
	change.Bucket = "b"
	s.must(Clocked(&configureBucket{s.request(), change}, time.Unix(1_800_000_000, 0)))
}

// write adds a version whose data key has the given generation.
func (s *stack) write(key string, generation byte) (o Object) {
	s.t.Helper()
	s.written++
	r := s.must(&putObject{PutObject{
		Bucket: "b", Key: key, ID: testUpload(s.written), Part: testPart(0, 5, s.attempt(s.written)),
		Optional: Optional{DataKey: []byte{generation, byte(s.written)}},
	}})
	if err := codec.Decode(r.Payload, o.code); err != nil {
		s.t.Fatal(err)
	}
	return o
}

// remove deletes a version, or adds a marker if id is "". It reports whether the version is gone.
func (s *stack) remove(key string, id VersionID) bool {
	s.t.Helper()
	s.must(&deleteVersions{Request: s.request(), Bucket: "b", List: []versionDelete{{Key: key, ID: id}}})
	return s.find(key, id) == nil
}

func (s *stack) find(key string, id VersionID) *versionRow {
	s.t.Helper()
	v, err := findVersion(s.db, "b", key, id)
	if err != nil {
		s.t.Fatal(err)
	}
	return v
}

// stackKeys are prefixes of each other, and sort differently with and without escaping if that is wrong.
var stackKeys = []string{"a", "a\x00", "a\x00\x01", "a\x01", "b"}

// newStack has a null version and three more of each key, and a delete marker on top of key "b".
func newStack(t *testing.T) *stack {
	s := &stack{bench: newStockedBench(t)}
	s.must(&RaiseVersion{To: Version7})
	for round := range 4 {
		for _, key := range stackKeys {
			s.write(key, 1)
		}
		if round == 0 {
			s.configure(BucketChange{Versioning: VersioningEnabled})
		}
	}
	s.remove("b", "")
	return s
}

func TestGarbageOfANoncurrentVersionIsStillNamed(t *testing.T) {
	s := newStack(t)
	gone, underMarker := s.write("gone", 1), s.find("b", NullVersion)
	s.remove("gone", gone.VersionID)
	planted := []Garbage{{Upload: gone.ID}, {Upload: s.find("a", "").ID}, {Upload: s.find("a", NullVersion).ID}, {Upload: underMarker.ID}}
	if named, err := stillNamed(s.db, planted); err != nil || !slices.Equal(named, []bool{false, true, true, true}) {
		t.Errorf("deleted, current, noncurrent and hidden versions are named: %v, %v", named, err)
	}
}

func TestDataKeysOfAllVersionsAreFoundOnce(t *testing.T) {
	s := newStack(t)
	for _, limit := range []int{1, 2, 3, 4, 7, 100} {
		keys, _ := s.allDataKeys(limit, func() {})
		found := map[byte]bool{}
		for _, k := range keys {
			found[k.DataKey[1]] = true
		}
		if want := int(s.written); len(keys) != want || len(found) != want {
			t.Errorf("in steps of %d: %d keys, %d distinct, want %d", limit, len(keys), len(found), want)
		}
	}
}

// Versions are promoted and demoted between the pages of a rotation, and between reading a page
// and resealing it.
func TestResealingMissesNoVersionThatMoves(t *testing.T) {
	rnd := testrand.New(t)
	for range 40 {
		s := newStack(t)
		disturb := func() {
			switch key := stackKeys[rnd.IntN(len(stackKeys))]; rnd.IntN(6) {
			case 0:
				s.write(key, 2)
			case 1:
				s.remove(key, "")
			case 2, 3:
				if v := s.find(key, ""); v != nil {
					s.remove(key, v.Version())
				}
			}
		}
		for after := []byte{rowUpload}; after != nil; {
			keys, _, next, err := dataKeys(s.db, after, 1+rnd.IntN(3))
			if err != nil {
				t.Fatal(err)
			}
			disturb()
			s.must(reseal(2, keys))
			disturb()
			after = next
		}
		err := eachStoredVersion(s.db, func(o *Object) {
			if o.DataKey[0] != 2 {
				t.Errorf("version %s of %q still needs the old key", o.Version(), o.Key)
			}
		})
		if report, verifyErr := verify(backupOf(t, s.bench)); err != nil || verifyErr != nil || len(report.Problems) > 0 {
			t.Fatalf("%v, %v, %v", err, verifyErr, report.Problems)
		}
	}
}

func TestRestoreSkipsChangeNumbersAndHoldsLockBuckets(t *testing.T) {
	for _, lock := range []bool{false, true} {
		s := newStack(t)
		s.configure(BucketChange{EnableLock: lock})
		s.must(&createBucket{Request: s.request(), Bucket: Bucket{Name: "plain"}})
		s.must(&putObject{PutObject{Bucket: "plain", Key: "k", ID: testUpload(900), Part: testPart(0, 5, s.attempt(900))}})
		last := s.write("a", 1)
		if _, err := BeginHistory(s.db, nil); err != nil {
			t.Fatal(err)
		}
		if next := s.write("a", 1); next.Seq != last.Seq+seqGap+1 {
			t.Errorf("change number %d follows %d", next.Seq, last.Seq)
		}
		s.must(&deleteObject{Request: s.request(), Bucket: "plain", Key: "k"})
		if _, err := findObject(s.db, "plain", "k"); !errors.Is(err, ErrObjectNotFound) {
			t.Errorf("a delete in a bucket without object lock: %v", err)
		}
		if !s.remove("b", s.find("b", "").VersionID) {
			t.Error("a delete marker cannot be removed")
		}
		if gone := s.remove("a", last.VersionID); gone == lock {
			t.Errorf("object lock %t: version deleted %t", lock, gone)
		}
		if report, err := verify(backupOf(t, s.bench)); err != nil || len(report.Problems) > 0 || (len(report.LockBuckets) == 1) != lock {
			t.Errorf("object lock %t: %+v, %v", lock, report, err)
		}
		s.must(&setHold{Request: s.request()})
		if !s.remove("a", last.VersionID) {
			t.Error("a version cannot be deleted after the release")
		}
	}
}

// A restore below Version7 must leave rows that the earlier releases read.
func TestRestoreOfAnUnversionedRegistryAddsNothing(t *testing.T) {
	b := newVariedBench(t)
	usage := func() (all [][]byte) {
		if err := scan(b.db, []byte{rowUsage}, func(_, v []byte) error { all = append(all, bytes.Clone(v)); return nil }); err != nil {
			t.Fatal(err)
		}
		return all
	}
	before := usage()
	if _, err := BeginHistory(b.db, nil); err != nil || b.rows(rowHold) != 0 || !slices.EqualFunc(usage(), before, bytes.Equal) {
		t.Errorf("%d holds, usage %x, was %x: %v", b.rows(rowHold), usage(), before, err)
	}
}

func TestVerifyFindsVersionsThatContradict(t *testing.T) {
	type change = func(*stack) error
	set := func(s *stack, key []byte, code func(*codec.Coder)) error {
		value, err := codec.Encode(code)
		return errors.Join(err, s.db.Set(key, value, pebble.NoSync))
	}
	drop := func(key []byte) change { return func(s *stack) error { return s.db.Delete(key, pebble.NoSync) } }
	// write stores a changed copy of a version under the key that follows from the change.
	write := func(key string, id VersionID, edit func(*versionRow)) change {
		return func(s *stack) error {
			v := s.find(key, id)
			edit(v)
			return set(s, v.key(), v.code)
		}
	}
	counters := func(edit func(*usageRow)) change {
		return func(s *stack) error {
			var u usageRow
			_, err := getRow(s.db, usageKey("b"), u.code)
			edit(&u)
			return errors.Join(err, set(s, usageKey("b"), u.code))
		}
	}
	bucket := func(b Bucket) change { return func(s *stack) error { return set(s, bucketKey("b"), b.code) } }
	for _, tc := range []struct {
		want   string
		change change
	}{
		{"", func(*stack) error { return nil }},
		{"has no current version", drop(markerKey("b", "b"))},
		{"cannot be found by its ID", drop(versionIDKey("b", "a", NullVersion))},
		{"has no noncurrent version", drop(versionKey("b", "a", 0))},
		{"are not referenced", drop(versionKey("b", "a", 0))},
		{"two current versions", write("b", "", func(v *versionRow) { v.Key = "a" })},
		{"is not older than the current", write("a", "", func(v *versionRow) { v.current = false })},
		{"its reference count is 0", write("a", NullVersion, func(v *versionRow) { v.Seq = 5 })},
		{"second null version", write("a", NullVersion, func(v *versionRow) { v.Seq = 5 })},
		{"does not match its change number", write("a", "", func(v *versionRow) { v.Seq-- })},
		{"noncurrent and appendable", write("a", NullVersion, func(v *versionRow) { v.Appendable = true })},
		{"has data or a lock", write("b", "", func(v *versionRow) { v.Size = 1 })},
		{"but no object lock", write("a", NullVersion, func(v *versionRow) { v.Lock.Hold = HoldOn })},
		{"which does not exist", write("b", "", func(v *versionRow) { v.Bucket = "other" })},
		{"under a different key", func(s *stack) error { return set(s, versionKey("b", "a", 1), s.find("a", NullVersion).code) }},
		{"counters say 17, 80 and 1", counters(func(u *usageRow) { u.NoncurrentObjects++ })},
		{"counters say 16, 81 and 1", counters(func(u *usageRow) { u.NoncurrentBytes++ })},
		{"counters say 16, 80 and 0", counters(func(u *usageRow) { u.DeleteMarkers-- })},
		{"but its counter is at", counters(func(u *usageRow) { u.Seq-- })},
		{"was never versioned", bucket(Bucket{Name: "b"})},
		{"versioning is not enabled", bucket(Bucket{Name: "b", Versioning: VersioningSuspended, ObjectLock: true})},
	} {
		s := newStack(t)
		if err := tc.change(s); err != nil {
			t.Fatalf("%q: %v", tc.want, err)
		}
		report, err := verify(backupOf(t, s.bench))
		if got := fmt.Sprint(report.Problems); err != nil || !strings.Contains(got, tc.want) || tc.want == "" && (got != "[]" || report.Rows.Versions != 17) {
			t.Errorf("%+v, %v; want a problem with %q", report, err, tc.want)
		}
	}
}
