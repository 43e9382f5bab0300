package catalog

import (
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
	_, run, err := c.VersionRun(t.Context(), "b", "k", "", func(*objects.Object) objects.PartSelection { return s })
	return run, err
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
