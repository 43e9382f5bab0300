package catalog

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// appendOf returns a command that appends size bytes to the current object of key, or creates the object if there
// is none.
func (b *bench) appendOf(key string, id uint64, size int64) *objects.AppendObjectCommand {
	b.t.Helper()
	b.requests++
	a := objects.AppendObject{Bucket: "b", Key: key, Create: true, ID: testUpload(id), Headers: objects.Headers{"content-type": "log"}}
	if o, err := findObject(b.DB, "b", key); err == nil {
		a.Create, a.ID, a.Position, a.Part.Number = false, o.ID, o.Size, layout.PartNumber(o.Parts)
	}
	a.Part = testPart(a.Part.Number, size, b.attempt(1<<40+b.requests))
	return &objects.AppendObjectCommand{Request: testRequest(1<<40 + b.requests), AppendObject: a}
}

func TestAppendExtends(t *testing.T) {
	b := newStockedBench(t)
	check := func(size int64, parts int, etag string) {
		t.Helper()
		o, err := findObject(b.DB, "b", "log")
		if err != nil || o.Size != size || o.Parts != parts || !o.Appendable || o.Headers["content-type"] != "log" || o.ETag != etag {
			t.Errorf("object = %+v, %v; want %d bytes in %d parts, ETag %s", o, err, size, parts, etag)
		}
	}
	b.must(b.appendOf("log", 1, 0)) // creates an empty object
	check(0, 0, "70bf45eba5f29d5e8b43d742746214f0-0")
	second := b.appendOf("log", 0, 5)
	second.Headers = nil // only the headers of the first append are used
	b.must(second)
	check(5, 1, "3e645fc5a0608804703e0ff71b21a783-1")
	third := b.appendOf("log", 0, 6)
	b.must(third)
	b.must(third) // proposed twice
	check(11, 2, "2cc56ef8f33fbe125b893d3ed772c94f-2")
	b.must(b.appendOf("log", 0, 0))
	check(11, 2, "2cc56ef8f33fbe125b893d3ed772c94f-2")
	gone := b.appendOf("log", 0, 6)
	b.must(&objects.DeleteObject{Request: testRequest(51), Bucket: "b", Key: "log"})
	b.want(gone, txn.ErrPosition) // the object no longer exists
	if b.rows(txn.RowPart) != 2 {
		t.Errorf("%d part rows", b.rows(txn.RowPart))
	}
}

func TestAppendRefuses(t *testing.T) {
	b := newStockedBench(t)
	b.putSmall(1, "plain")
	b.want(b.appendOf("plain", 0, 5), txn.ErrNotAppendable)
	late := b.appendOf("log", 2, 5)
	rival := b.appendOf("log", 3, 5) // also tries to create the object
	b.must(late)
	b.want(rival, txn.ErrPosition)
	one, two := b.appendOf("log", 0, 5), b.appendOf("log", 0, 7)
	b.must(one)
	b.want(two, txn.ErrPosition)
	short := b.appendOf("log", 0, 5)
	short.Position--
	b.want(short, txn.ErrPosition)
	number := b.appendOf("log", 0, 5)
	number.Part.Number++
	b.want(number, txn.ErrInvalid)
	nothing := b.appendOf("other", 4, 5)
	nothing.Position = 5
	b.want(nothing, txn.ErrPosition)
	nowhere := b.appendOf("log", 0, 5)
	nowhere.Bucket = "nowhere"
	b.want(nowhere, txn.ErrBucketNotFound)
	fenced := b.appendOf("log", 0, 5)
	fenced.Part.Layout.Attempt = layout.NewAttemptID(99, 0, 1)
	b.want(fenced, txn.ErrAttemptFenced)
	again := b.appendOf("third", 2, 5) // reuses the upload ID of another object
	b.want(again, txn.ErrInvalid)
	b.want(b.copyOf("log", "copy"), txn.ErrInvalid)
	if o, err := findObject(b.DB, "b", "log"); err != nil || o.Size != 10 || o.Parts != 2 {
		t.Errorf("object = %+v, %v", o, err)
	}
	if _, err := findObject(b.DB, "b", "third"); !errors.Is(err, txn.ErrObjectNotFound) {
		t.Errorf("third: %v", err)
	}
}

// A moved object keeps its parts, and appends continue under the new key.
func TestAppendableObjectMoves(t *testing.T) {
	b := newStockedBench(t)
	b.must(b.appendOf("log", 1, 5))
	b.must(b.moveOf("log", "log.1"))
	b.must(b.appendOf("log.1", 0, 6))
	b.must(b.appendOf("log", 2, 7))
	o, err := findObject(b.DB, "b", "log.1")
	if err != nil || o.Size != 11 || o.ID != testUpload(1) {
		t.Errorf("moved: %+v, %v", o, err)
	}
	if len(b.garbage()) != 0 {
		t.Errorf("garbage: %v", b.garbage())
	}
	b.must(&objects.DeleteObject{Request: testRequest(50), Bucket: "b", Key: "log.1"})
	if !b.garbage()[testUpload(1)] {
		t.Error("the deleted object is no garbage")
	}
}

func TestAppendToAnyObject(t *testing.T) {
	b := newQuotaBench(t, txn.Version8).bench
	extend := func() *objects.AppendObjectCommand {
		x := b.appendOf("plain", 0, 5)
		x.AnyObject = true
		return x
	}
	b.putSmall(1, "plain")
	first, rival := extend(), extend()
	b.must(first)
	b.must(first)
	b.want(rival, txn.ErrPosition)
	overwrite := extend()
	overwrite.Part.Number--
	b.want(overwrite, txn.ErrInvalid)
	b.want(b.appendOf("plain", 0, 5), txn.ErrNotAppendable)

	b.must(b.copyOf("plain", "copy"))
	b.want(extend(), txn.ErrNotAppendable)
	b.must(&objects.DeleteObject{Request: testRequest(51), Bucket: "b", Key: "copy"})
	b.must(extend())
	if n := b.rows(txn.RowPart); n != 3 {
		t.Errorf("%d part rows, want 3", n)
	}
	b.mustVerify()

	var c codec.Coder
	if extend().Code(&c); txn.Version(c.Needs) != txn.Version8 {
		t.Errorf("the command needs version %d, want 8", c.Needs)
	}
}
