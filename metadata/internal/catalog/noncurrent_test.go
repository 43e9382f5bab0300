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

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// stack is a bench (a state machine without Raft) that writes several encrypted versions of each key into the
// bucket "b".
type stack struct {
	*bench
	written uint64
}

func (s *stack) request() (id [16]byte) {
	s.requests++
	return testRequest(1<<41 + s.requests)
}

func (s *stack) configure(change objects.BucketChange) {
	s.t.Helper()
	change.Bucket = "b"
	s.must(txn.Clocked(&objects.ConfigureBucket{Request: s.request(), BucketChange: change}, time.Unix(1_800_000_000, 0)))
}

// write adds a version. generation identifies the key-encryption key of its data key.
func (s *stack) write(key string, generation byte) (o objects.Object) {
	s.t.Helper()
	s.written++
	r := s.must(&objects.PutObjectCommand{PutObject: objects.PutObject{
		Bucket: "b", Key: key, ID: testUpload(s.written), Part: testPart(0, 5, s.attempt(s.written)),
		Optional: objects.Optional{DataKey: []byte{generation, byte(s.written)}},
	}})
	if err := codec.Decode(r.Payload, o.Code); err != nil {
		s.t.Fatal(err)
	}
	return o
}

// remove deletes a version, or adds a marker if id is "". It reports whether the version is gone.
func (s *stack) remove(key string, id objects.VersionID) bool {
	s.t.Helper()
	s.must(&objects.DeleteVersions{Request: s.request(), Bucket: "b", List: []objects.VersionDeleteEntry{{Key: key, ID: id}}})
	return s.find(key, id) == nil
}

func (s *stack) find(key string, id objects.VersionID) *objects.VersionRow {
	s.t.Helper()
	v, err := objects.FindVersion(s.DB, "b", key, id)
	if err != nil {
		s.t.Fatal(err)
	}
	return v
}

// stackKeys are prefixes of each other and contain zero bytes, so they would sort in the wrong order if the
// escaping of keys were wrong.
var stackKeys = []string{"a", "a\x00", "a\x00\x01", "a\x01", "b"}

// newStack writes a null version and three more versions of each key, and then a delete marker for the key "b".
func newStack(t *testing.T) *stack {
	s := &stack{bench: newStockedBench(t)}
	s.must(&RaiseVersion{To: txn.Version7})
	for round := range 4 {
		for _, key := range stackKeys {
			s.write(key, 1)
		}
		if round == 0 {
			s.configure(objects.BucketChange{Versioning: objects.VersioningEnabled})
		}
	}
	s.remove("b", "")
	return s
}

func TestReferenceCheckSeesNoncurrentVersions(t *testing.T) {
	s := newStack(t)
	gone, underMarker := s.write("gone", 1), s.find("b", objects.NullVersion)
	s.remove("gone", gone.VersionID)
	planted := []objects.Garbage{{Upload: gone.ID}, {Upload: s.find("a", "").ID}, {Upload: s.find("a", objects.NullVersion).ID}, {Upload: underMarker.ID}}
	if named, err := maintenance.StillNamed(s.DB, planted); err != nil || !slices.Equal(named, []bool{false, true, true, true}) {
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

// A key rotation must not miss a version that becomes current or noncurrent between two pages of the scan, or
// between reading a page and re-encrypting its keys.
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
		for after := []byte{txn.RowUpload}; after != nil; {
			keys, _, next, err := objects.DataKeys(s.DB, after, 1+rnd.IntN(3))
			if err != nil {
				t.Fatal(err)
			}
			disturb()
			s.must(reseal(2, keys))
			disturb()
			after = next
		}
		err := maintenance.EachStoredVersion(s.DB, func(o *objects.Object) {
			if o.DataKey[0] != 2 {
				t.Errorf("version %s of %q still needs the old key", o.Version(), o.Key)
			}
		})
		if report, verifyErr := verifyBytes(backupOf(t, s.bench)); err != nil || verifyErr != nil || len(report.Problems) > 0 {
			t.Fatalf("%v, %v, %v", err, verifyErr, report.Problems)
		}
	}
}

func TestRestoreSkipsChangeNumbersAndHoldsLockBuckets(t *testing.T) {
	for _, lock := range []bool{false, true} {
		s := newStack(t)
		s.configure(objects.BucketChange{EnableLock: lock})
		s.must(&objects.CreateBucket{Request: s.request(), Bucket: objects.Bucket{Name: "plain"}})
		s.must(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "plain", Key: "k", ID: testUpload(900), Part: testPart(0, 5, s.attempt(900))}})
		last := s.write("a", 1)
		if _, err := BeginHistory(s.DB, nil); err != nil {
			t.Fatal(err)
		}
		s.dropCachedRows()
		if next := s.write("a", 1); next.Seq != last.Seq+objects.SeqGap+1 {
			t.Errorf("change number %d follows %d", next.Seq, last.Seq)
		}
		s.must(&objects.DeleteObject{Request: s.request(), Bucket: "plain", Key: "k"})
		if _, err := findObject(s.DB, "plain", "k"); !errors.Is(err, txn.ErrObjectNotFound) {
			t.Errorf("a delete in a bucket without object lock: %v", err)
		}
		if !s.remove("b", s.find("b", "").VersionID) {
			t.Error("a delete marker cannot be removed")
		}
		if gone := s.remove("a", last.VersionID); gone == lock {
			t.Errorf("object lock %t: version deleted %t", lock, gone)
		}
		if report, err := verifyBytes(backupOf(t, s.bench)); err != nil || len(report.Problems) > 0 || (len(report.LockBuckets) == 1) != lock {
			t.Errorf("object lock %t: %+v, %v", lock, report, err)
		}
		s.must(&objects.SetHold{Request: s.request()})
		if !s.remove("a", last.VersionID) {
			t.Error("a version cannot be deleted after the release")
		}
	}
}

// A restore below cluster version 7 must leave rows that the earlier releases can read.
func TestRestoreOfAnUnversionedRegistryAddsNothing(t *testing.T) {
	b := newVariedBench(t)
	usage := func() (all [][]byte) {
		if err := txn.Scan(b.DB, []byte{txn.RowUsage}, func(_, v []byte) error { all = append(all, bytes.Clone(v)); return nil }); err != nil {
			t.Fatal(err)
		}
		return all
	}
	before := usage()
	if _, err := BeginHistory(b.DB, nil); err != nil || b.rows(txn.RowHold) != 0 || !slices.EqualFunc(usage(), before, bytes.Equal) {
		t.Errorf("%d holds, usage %x, was %x: %v", b.rows(txn.RowHold), usage(), before, err)
	}
}

func TestVerifyFindsVersionsThatContradict(t *testing.T) {
	type change = func(*stack) error
	set := func(s *stack, key []byte, code func(*codec.Coder)) error {
		value, err := codec.Encode(code)
		return errors.Join(err, s.DB.Set(key, value, pebble.NoSync))
	}
	drop := func(key []byte) change { return func(s *stack) error { return s.DB.Delete(key, pebble.NoSync) } }
	// write stores a modified copy of a version, under the row key that matches the modified fields.
	write := func(key string, id objects.VersionID, edit func(*objects.VersionRow)) change {
		return func(s *stack) error {
			v := s.find(key, id)
			edit(v)
			return set(s, v.RowKey(), v.Code)
		}
	}
	counters := func(edit func(*objects.UsageRow)) change {
		return func(s *stack) error {
			var u objects.UsageRow
			_, err := txn.GetRow(s.DB, objects.UsageKey("b"), u.Code)
			edit(&u)
			return errors.Join(err, set(s, objects.UsageKey("b"), u.Code))
		}
	}
	bucket := func(b objects.Bucket) change {
		return func(s *stack) error { return set(s, txn.BucketKey("b"), b.Code) }
	}
	for _, tc := range []struct {
		want   string
		change change
	}{
		{"", func(*stack) error { return nil }},
		{"has no current version", drop(objects.MarkerKey("b", "b"))},
		{"cannot be found by its ID", drop(objects.VersionIDKey("b", "a", objects.NullVersion))},
		{"has no noncurrent version", drop(objects.VersionKey("b", "a", 0))},
		{"are not referenced", drop(objects.VersionKey("b", "a", 0))},
		{"two current versions", write("b", "", func(v *objects.VersionRow) { v.Key = "a" })},
		{"is not older than the current", write("a", "", func(v *objects.VersionRow) { v.Current = false })},
		{"its reference count is 0", write("a", objects.NullVersion, func(v *objects.VersionRow) { v.Seq = 5 })},
		{"second null version", write("a", objects.NullVersion, func(v *objects.VersionRow) { v.Seq = 5 })},
		{"does not match its change number", write("a", "", func(v *objects.VersionRow) { v.Seq-- })},
		{"noncurrent and appendable", write("a", objects.NullVersion, func(v *objects.VersionRow) { v.Appendable = true })},
		{"has data or a lock", write("b", "", func(v *objects.VersionRow) { v.Size = 1 })},
		{"but no object lock", write("a", objects.NullVersion, func(v *objects.VersionRow) { v.Lock.Hold = objects.HoldOn })},
		{"which does not exist", write("b", "", func(v *objects.VersionRow) { v.Bucket = "other" })},
		{"under a different key", func(s *stack) error {
			return set(s, objects.VersionKey("b", "a", 1), s.find("a", objects.NullVersion).Code)
		}},
		{"counters say 17, 80 and 1", counters(func(u *objects.UsageRow) { u.NoncurrentObjects++ })},
		{"counters say 16, 81 and 1", counters(func(u *objects.UsageRow) { u.NoncurrentBytes++ })},
		{"counters say 16, 80 and 0", counters(func(u *objects.UsageRow) { u.DeleteMarkers-- })},
		{"but its counter is at", counters(func(u *objects.UsageRow) { u.Seq-- })},
		{"was never versioned", bucket(objects.Bucket{Name: "b"})},
		{"versioning is not enabled", bucket(objects.Bucket{Name: "b", Versioning: objects.VersioningSuspended, ObjectLock: true})},
	} {
		s := newStack(t)
		if err := tc.change(s); err != nil {
			t.Fatalf("%q: %v", tc.want, err)
		}
		report, err := verifyBytes(backupOf(t, s.bench))
		if got := fmt.Sprint(report.Problems); err != nil || !strings.Contains(got, tc.want) || tc.want == "" && (got != "[]" || report.Rows.Versions != 17) {
			t.Errorf("%+v, %v; want a problem with %q", report, err, tc.want)
		}
	}
}
