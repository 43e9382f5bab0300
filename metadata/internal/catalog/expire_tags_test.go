package catalog

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// A lifecycle rule selects an object by the tags that its scan read. If the tags change before the delete is
// applied, the object must not be deleted.
func TestRetaggedObjectDoesNotExpire(t *testing.T) {
	b := newStockedBench(t)
	b.must(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "k", ID: testUpload(1), Part: testPart(0, 5, b.attempt(1)), Optional: objects.Optional{Tags: objects.Tags{"keep": "no"}}}})
	scanned, err := findObject(b.DB, "b", "k")
	if err != nil {
		t.Fatal(err)
	}
	retag := b.moveOf("k", "k")
	retag.Headers, retag.Modified, retag.Tags = scanned.Headers, scanned.Modified, objects.Tags{"keep": "yes"}
	b.must(retag)

	expire := func(request uint64, seen objects.SeenObject) error {
		p, err := EncodeCommand(&objects.ExpireObject{Request: testRequest(request), From: seen})
		if err != nil {
			t.Fatal(err)
		}
		return b.applyBytes(txn.EncodeBatch(txn.CommandBatch{Time: b.now, Commands: [][]byte{p.Command}}))[0].Err()
	}
	if err := expire(1<<40, retag.From); !errors.Is(err, txn.ErrObjectNotFound) {
		t.Fatalf("with the old tags: %v, want ErrObjectNotFound", err)
	}
	scanned.Tags = retag.Tags
	current, err := objects.AsSeen(scanned)
	if err != nil {
		t.Fatal(err)
	}
	if err := expire(1<<40+1, current); err != nil {
		t.Errorf("with the new tags: %v", err)
	}
}
