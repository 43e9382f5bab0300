package catalog

import (
	"errors"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// copyOf returns a command that copies the current object of a key within bucket "b".
func (b *bench) copyOf(from, to string) *objects.CopyObjectCommand {
	b.t.Helper()
	o, err := findObject(b.DB, "b", from)
	if err != nil {
		b.t.Fatal(err)
	}
	v, err := objects.AsSeen(o)
	if err != nil {
		b.t.Fatal(err)
	}
	b.requests++
	return &objects.CopyObjectCommand{
		Request: testRequest(1<<40 + b.requests), From: v, Bucket: "b", Key: to,
		Headers: objects.Headers{"content-type": "copied"}, Modified: time.Unix(1_800_000_000+int64(b.requests), 0).UTC(),
	}
}

func (b *bench) moveOf(from, to string) *objects.CopyObjectCommand {
	b.t.Helper()
	x := b.copyOf(from, to)
	x.Move = true
	return x
}

// copyIfExists copies or moves an object, if the object exists.
func (b *bench) copyIfExists(from, to string, move bool) {
	b.t.Helper()
	if _, err := findObject(b.DB, "b", from); err != nil {
		return
	}
	x := b.copyOf(from, to)
	x.Move = move
	b.must(x)
}

// garbage returns the uploads whose parts are all in the garbage queue.
func (b *bench) garbage() map[layout.UploadID]bool {
	b.t.Helper()
	ids := map[layout.UploadID]bool{}
	err := txn.Scan(b.DB, []byte{txn.RowGarbage}, func(_, value []byte) error {
		var g objects.Garbage
		err := codec.Decode(value, g.Code)
		if g.Extent() == objects.GarbageWhole {
			ids[g.Upload] = true
		}
		return err
	})
	if err != nil {
		b.t.Fatal(err)
	}
	return ids
}

// checkObjects checks that no object references an upload that is garbage.
func (b *bench) checkObjects() {
	b.t.Helper()
	garbage := b.garbage()
	err := txn.Scan(b.DB, []byte{txn.RowObject}, func(key, value []byte) error {
		var o objects.Object
		err := codec.Decode(value, o.Code)
		if garbage[o.ID] {
			b.t.Fatalf("object %q names parts that are garbage", key)
		}
		return err
	})
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bench) putSmall(id uint64, key string) layout.UploadID {
	b.t.Helper()
	b.must(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: key, ID: testUpload(id), Part: testPart(0, 7, b.attempt(id))}})
	return testUpload(id)
}

// Parts become garbage only when the last object that references them is gone, however the other objects were
// removed.
func TestPartsAreFreedWithTheLastReference(t *testing.T) {
	remove := func(b *bench, key string) {
		b.requests++
		b.must(&objects.DeleteObject{Request: testRequest(1<<41 + b.requests), Bucket: "b", Key: key})
	}
	b := newStockedBench(t)
	id := b.putSmall(1, "one")
	b.must(b.copyOf("one", "two"))
	b.must(b.copyOf("two", "three"))
	b.must(b.copyOf("two", "two"))    // a copy onto itself
	b.must(b.copyOf("one", "three"))  // overwrites another copy
	b.must(b.moveOf("three", "four")) // a move to a new key
	b.must(b.moveOf("one", "two"))    // a move that overwrites another copy
	b.must(b.moveOf("two", "two"))
	remove(b, "two")
	remove(b, "one") // the key no longer exists
	if b.garbage()[id] {
		t.Fatal("garbage while one reference is left")
	}
	o, err := findObject(b.DB, "b", "four")
	if err != nil || o.ID != id || o.Key != "four" || o.Size != 7 || o.Parts != 1 {
		t.Fatalf("the last copy is %+v, %v", o, err)
	}
	b.putSmall(2, "four")
	if !b.garbage()[id] || b.garbage()[testUpload(2)] {
		t.Fatalf("garbage: %v", b.garbage())
	}
	if n, err := txn.GetRow(b.DB, objects.RefCountKey(id), nil); n || err != nil {
		t.Errorf("a count is left: %v, %v", n, err)
	}
}

func TestCopyRequiresAnUnchangedSource(t *testing.T) {
	b := newStockedBench(t)
	b.putSmall(1, "one")
	stale := b.copyOf("one", "two")
	b.must(b.copyOf("one", "one")) // changes the source's headers
	b.want(stale, txn.ErrObjectChanged)
	fresh := b.moveOf("one", "two")
	first := b.must(fresh)
	second := b.must(fresh) // a duplicate succeeds although the source is gone
	if string(first.Payload) != string(second.Payload) {
		t.Error("a duplicate has another result")
	}
	b.want(stale, txn.ErrObjectChanged) // a duplicate of a refused command is refused too
	if _, err := findObject(b.DB, "b", "one"); !errors.Is(err, txn.ErrObjectNotFound) {
		t.Errorf("source of the move: %v", err)
	}
	gone := b.copyOf("two", "three")
	b.must(&objects.DeleteObject{Request: testRequest(77), Bucket: "b", Key: "two"})
	b.want(gone, txn.ErrObjectChanged)
	b.putSmall(2, "one")
	nowhere := b.copyOf("one", "two")
	nowhere.Bucket = "nowhere"
	b.want(nowhere, txn.ErrBucketNotFound)
	unnamed := b.copyOf("one", "two")
	unnamed.Key = ""
	b.want(unnamed, txn.ErrInvalid)
}

func TestCopyHasItsOwnHeaders(t *testing.T) {
	b := newStockedBench(t)
	b.must(&objects.CreateBucket{Request: testRequest(9), Bucket: objects.Bucket{Name: "other"}})
	b.putSmall(1, "one")
	x := b.copyOf("one", "two")
	x.Bucket = "other"
	b.must(x)
	source, err := findObject(b.DB, "b", "one")
	if err != nil || len(source.Headers) != 0 {
		t.Errorf("source: %+v, %v", source, err)
	}
	o, err := findObject(b.DB, "other", "two")
	if err != nil || o.Headers["content-type"] != "copied" || !o.Modified.Equal(x.Modified) || o.ETag != source.ETag || o.Bucket != "other" {
		t.Errorf("copy: %+v, %v", o, err)
	}
	b.want(&deleteBucket{Request: testRequest(10), Name: "other"}, txn.ErrBucketNotEmpty)
}
