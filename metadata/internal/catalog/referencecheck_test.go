package catalog

import (
	"fmt"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// The reference check before garbage collection must give the same results with the index as with a scan, for
// valid garbage entries and for every kind of wrong entry.
func TestReferenceCheckIsTheSameWithTheIndex(t *testing.T) {
	b := newVariedBench(t) // upload 1 is an object that uses parts 0 and 3, upload 2 is open, and upload 10 is an object
	b.Begin()
	for _, g := range []objects.Garbage{
		{Upload: testUpload(1)}, {Upload: testUpload(2)}, {Upload: testUpload(10)}, {Upload: testUpload(99)},
		{Upload: testUpload(1), Kept: objects.PartSet{}.With(0), Left: 3},
		{Upload: testUpload(1), Kept: objects.PartSet{}.With(0).With(5), Left: 2},
	} {
		if err := b.Put(objects.GarbageKey(b.Meta.Time, b.NextSequence()), g.Code); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.Commit(b.index, 1); err != nil {
		t.Fatal(err)
	}
	want := []bool{false, false, false, false, true, true, true, false, true, true}
	for _, how := range []string{"scan", "index"} {
		if got, err := maintenance.StillNamed(b.DB, b.queue()); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v, %v; want %v", how, got, err, want)
		}
		b.must(&RaiseVersion{To: txn.Version7})
	}
}

func TestReferenceCheckReadsOnlyTheRowsOfItsEntries(t *testing.T) {
	var steps [2]int
	for i, count := range []int{10, 1000} {
		l := newListBench(newBench(t), objects.Unversioned)
		for n := range count {
			l.write("b", fmt.Sprint(n))
		}
		l.erase("b", "0")
		l.flush()
		if named, err := maintenance.StillNamed(countingRows{l.DB, &steps[i]}, l.bench.queue()); err != nil || !slices.Equal(named, []bool{false}) {
			t.Errorf("%v, %v", named, err)
		}
	}
	if steps[0] != steps[1] {
		t.Errorf("rows read with few and many objects: %v", steps)
	}
}

func TestOnlyUnlistedPartsOfAnObjectAreDiscarded(t *testing.T) {
	b := newVariedBench(t)
	b.must(&RaiseVersion{To: txn.Version7})
	for _, tc := range []struct {
		upload    uint64
		number    layout.PartNumber
		discarded bool
	}{{1, 0, false}, {1, 3, false}, {1, 5, true}, {2, 1, false}, {3, 2, true}, {9, 0, true}, {10, 0, false}, {99, 0, true}} {
		if got, err := maintenance.DiscardedPart(b.DB, testUpload(tc.upload), tc.number); err != nil || got != tc.discarded {
			t.Errorf("%+v: %t, %v", tc, got, err)
		}
	}
}
