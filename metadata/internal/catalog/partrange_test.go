package catalog

import (
	"errors"
	"reflect"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// newGappedObject uploads 41 parts and completes the object "b/k" from every second one. The last part is empty.
func newGappedObject(t *testing.T) (*bench, *Catalog, objects.Object, []objects.Part) {
	b := newStockedBench(t)
	complete := objects.CompleteUpload{UploadRef: b.open(1, "k")}
	for i := range 41 {
		size := txn.MinPartSize + int64(i)
		if i == 40 {
			size = 0
		}
		b.must(commitOf(complete.UploadRef, testPart(layout.PartNumber(3*i), size, b.attempt(uint64(i)))))
		if i%2 == 0 {
			complete.Parts = append(complete.Parts, objects.CompletePart{Number: layout.PartNumber(3 * i)})
		}
	}
	b.must(&objects.CompleteUploadCommand{Request: testRequest(9), CompleteUpload: complete})
	c := New(&cachingReplica{b: b})
	o, parts, err := c.ObjectParts(t.Context(), "b", "k")
	if err != nil {
		t.Fatal(err)
	}
	return b, c, o, parts
}

func selectRun(t *testing.T, c *Catalog, s objects.PartSelection) (objects.PartRun, error) {
	_, list, err := c.VersionPartList(t.Context(), "b", "k", "")
	if err != nil {
		t.Fatal(err)
	}
	return list.Run(s)
}

func TestARunHasExactlyTheSelectedParts(t *testing.T) {
	b, warm, o, all := newGappedObject(t)
	rnd := testrand.New(t)
	selections := []objects.PartSelection{{Length: o.Size}, {Offset: o.Size - 1, Length: 1}, {Offset: o.Size}, {Nth: -1}, {Nth: 1 << 30}}
	var start int64
	for i, p := range all {
		offset := rnd.Int64N(o.Size)
		selections = append(selections, objects.PartSelection{Nth: i + 1}, objects.PartSelection{Offset: offset, Length: 1 + rnd.Int64N(o.Size-offset)})
		if p.Size > 0 {
			selections = append(selections, objects.PartSelection{Offset: start, Length: p.Size}, objects.PartSelection{Offset: max(start-1, 0), Length: 2})
		}
		start += p.Size
	}
	for _, s := range selections {
		var want objects.PartRun
		start = 0
		for i, p := range all {
			if s.Nth == i+1 || s.Nth == 0 && start < s.Offset+s.Length && start+p.Size > s.Offset {
				if want.Parts = append(want.Parts, p); len(want.Parts) == 1 {
					want.Before, want.Offset = i, start
				}
			}
			start += p.Size
		}
		loaded := objects.PartListOf(all)
		if got, _ := loaded.Run(s); !reflect.DeepEqual(got, want) {
			t.Errorf("loaded %+v: %d parts after %d; want %d after %d", s, len(got.Parts), got.Before, len(want.Parts), want.Before)
		}
		for name, c := range map[string]*Catalog{"warm": warm, "cold": New(&cachingReplica{b: b})} {
			if got, err := selectRun(t, c, s); err != nil || len(got.Parts)+len(want.Parts) > 0 && !reflect.DeepEqual(got, want) {
				t.Errorf("%s %+v: %d parts after %d, %v; want %d after %d", name, s, len(got.Parts), got.Before, err, len(want.Parts), want.Before)
			}
		}
	}
}

func TestARunReadsItsOwnRowsAndNoOthers(t *testing.T) {
	b, c, o, all := newGappedObject(t)
	if _, err := selectRun(t, c, objects.PartSelection{Nth: 1}); err != nil {
		t.Fatal(err)
	}
	moved := all[5]
	moved.Layout.Attempt = b.attempt(99)
	b.Begin()
	for _, err := range []error{b.Put(objects.PartKey(o.ID, moved.Number), moved.Code), b.Delete(objects.PartKey(o.ID, all[9].Number)), b.Commit(b.index, 1)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if run, err := selectRun(t, c, objects.PartSelection{Nth: 6}); err != nil || !reflect.DeepEqual(run.Parts, []objects.Part{moved}) {
		t.Errorf("a re-encoded part: %+v, %v", run, err)
	}
	if run, err := selectRun(t, c, objects.PartSelection{Nth: 10}); err == nil {
		t.Errorf("a missing part was replaced by %+v", run)
	}
}

// The unused parts of the upload are still in the registry, and the delete erases the row that tells them apart.
func TestAListOutlivesItsObject(t *testing.T) {
	b, _, o, all := newGappedObject(t)
	_, list, err := New(&cachingReplica{b: b}).VersionPartList(t.Context(), "b", "k", "")
	b.Begin()
	if err := errors.Join(err, b.Delete(objects.RestKey(o.ID)), b.Commit(b.index, 1)); err != nil {
		t.Fatal(err)
	}
	if run, err := list.Run(objects.PartSelection{Length: o.Size}); err != nil || !reflect.DeepEqual(run.Parts, all[:len(all)-1]) {
		t.Errorf("%d parts, %v", len(run.Parts), err)
	}
}

// A lookup, such as that of a 304, reads no record of a large object, and a reader holds only a few at a time.
func TestAListCostsTheSameForAnyNumberOfParts(t *testing.T) {
	var allocations []float64
	for _, count := range []int{50, 500} {
		b := newStockedBench(t)
		complete := objects.CompleteUpload{UploadRef: b.open(1, "k")}
		for i := range count {
			b.must(commitOf(complete.UploadRef, testPart(layout.PartNumber(i), txn.MinPartSize, b.attempt(uint64(i)))))
			complete.Parts = append(complete.Parts, objects.CompletePart{Number: layout.PartNumber(i)})
		}
		b.must(&objects.CompleteUploadCommand{Request: testRequest(9), CompleteUpload: complete})
		var list objects.PartList
		var err error
		allocations = append(allocations, testing.AllocsPerRun(10, func() {
			_, list, err = New(&cachingReplica{b: b}).VersionPartList(t.Context(), "b", "k", "")
		}))
		run, runErr := list.Run(objects.PartSelection{Length: int64(count) * txn.MinPartSize})
		if err := errors.Join(err, runErr); err != nil || len(run.Parts) != 32 {
			t.Errorf("a run has %d of %d parts: %v", len(run.Parts), count, err)
		}
	}
	if allocations[1] > allocations[0]+100 {
		t.Errorf("a lookup makes %v allocations", allocations)
	}
}
