package catalog

import (
	"bytes"
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
)

// recountAll finds wrong reference counts and applies each correction twice. It returns the number of corrections.
func (b *bench) recountAll() int {
	b.t.Helper()
	wrong, err := verify.FindMiscounts(b.t.Context(), b.DB)
	noErrors(b.t, err)
	for i := range wrong {
		b.must(&wrong[i])
		once := b.queuedUploads()
		if b.must(&wrong[i]); b.queuedUploads() != once {
			b.t.Errorf("a duplicate of %+v changed the garbage queue", wrong[i])
		}
	}
	return len(wrong)
}

// queuedUploads counts the garbage entries that cover all parts of an upload.
func (b *bench) queuedUploads() (n int) {
	noErrors(b.t, txn.Each(b.DB, txn.RowGarbage, (*objects.Garbage).Code, func(g objects.Garbage) {
		if g.Extent() == objects.GarbageWhole {
			n++
		}
	}))
	return n
}

func (b *bench) deleteKeys(keys []string) {
	for _, key := range keys {
		b.requests++
		b.must(&objects.DeleteObject{Request: testRequest(1<<41 + b.requests), Bucket: "b", Key: key})
	}
}

// newSharedBench returns a bench with the objects "degraded", "x" and "y", which share upload 90.
func newSharedBench(t *testing.T) *bench {
	b, _ := newAuditBench(t)
	b.must(b.copyOf("degraded", "x"))
	b.must(b.copyOf("degraded", "y"))
	return b
}

func TestRecountCorrectsCountsAndTheGarbageQueue(t *testing.T) {
	keys := []string{"degraded", "x", "y"}
	for name, tc := range map[string]struct {
		count   []byte
		deleted int // how many objects are deleted while the count is wrong
	}{
		"too low":                   {[]byte{2}, 0},
		"too high":                  {[]byte{9}, 0},
		"missing":                   {nil, 0},
		"live parts queued twice":   {nil, 2},
		"too high for one object":   {[]byte{9}, 2},
		"leaked parts":              {[]byte{4}, 3},
		"leaked parts with a count": {[]byte{9}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			b := newSharedBench(t)
			before := b.queuedUploads()
			b.plant(objects.RefCountKey(testUpload(90)), tc.count)
			b.deleteKeys(keys[:tc.deleted])
			if !b.audit().Unsafe || b.recountAll() != 1 {
				t.Fatalf("the fault was not found: %+v", b.audit())
			}
			for deleted := tc.deleted; ; deleted++ { // the parts must be queued when the last object is deleted, and not before
				if found, queued := b.audit(), b.queuedUploads()-before; found.Failed() || queued != deleted/len(keys) {
					t.Fatalf("after %d deletes: %d entries, %+v", deleted, queued, found)
				}
				if deleted == len(keys) {
					break
				}
				b.deleteKeys(keys[deleted : deleted+1])
			}
		})
	}
}

func TestRecountFreesNothingInDoubt(t *testing.T) {
	id := testUpload(90)
	t.Run("sound rows", func(t *testing.T) {
		if n := newSharedBench(t).recountAll(); n != 0 {
			t.Errorf("%d corrections", n)
		}
	})
	t.Run("a lost object row", func(t *testing.T) {
		b, _ := newAuditBench(t)
		b.plant(objects.ObjectKey("b", "degraded"), nil)
		b.plant(objects.ReferenceKey(id, objects.ObjectKey("b", "degraded")), nil)
		if n := b.recountAll(); n != 0 || !b.audit().Unsafe {
			t.Errorf("%d corrections, %+v", n, b.audit())
		}
	})
	t.Run("an object row with a damaged upload ID", func(t *testing.T) {
		b, _ := newAuditBench(t)
		key, other := objects.ObjectKey("b", "degraded"), testUpload(91)
		row, closer, err := b.DB.Get(key)
		noErrors(t, err)
		damaged := bytes.Replace(row, id[:], other[:], 1)
		noErrors(t, closer.Close())
		b.plant(key, damaged)
		b.plant(objects.ReferenceKey(id, key), nil) // as after a reindex
		if wrong, err := verify.FindMiscounts(t.Context(), b.DB); err != nil || len(wrong) != 0 || !b.audit().Unsafe {
			t.Errorf("findMiscounts = %+v, %v; audit: %+v", wrong, err, b.audit())
		}
	})
	t.Run("a lost index row", func(t *testing.T) {
		b := newSharedBench(t)
		b.plant(objects.RefCountKey(id), nil)
		b.plant(objects.ReferenceKey(id, objects.ObjectKey("b", "x")), nil)
		wrong, err := verify.FindMiscounts(t.Context(), b.DB)
		if err != nil || len(wrong) != 1 || wrong[0] != (verify.CorrectCount{Upload: id, Objects: 3}) {
			t.Fatalf("findMiscounts = %+v, %v", wrong, err)
		}
		b.want(&wrong[0], txn.ErrInvalid)
	})
	t.Run("an outdated count, an open upload, no index", func(t *testing.T) {
		b := newSharedBench(t)
		b.want(&verify.CorrectCount{Upload: id, Objects: 2}, txn.ErrInvalid)
		b.want(&verify.CorrectCount{Upload: testUpload(2), Objects: 0}, txn.ErrInvalid)
		b.must(&maintenance.ClearIndex{Request: testRequest(119)})
		b.want(&verify.CorrectCount{Upload: id, Objects: 0}, txn.ErrInvalid)
	})
}
