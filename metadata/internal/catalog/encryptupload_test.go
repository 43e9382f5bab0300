package catalog

import (
	"bytes"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestAnUploadKeepsItsFirstKeyAndCompletesOnlyEncrypted(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version12})
	ref := b.open(1, "k")
	b.must(commitOf(ref, testPart(1, txn.MinPartSize, b.attempt(1))))
	b.want(&objects.EncryptUpload{Ref: ref}, txn.ErrInvalid)
	other := objects.UploadRef{Bucket: ref.Bucket, Key: "other", ID: ref.ID}
	b.want(&objects.EncryptUpload{Ref: other, DataKey: []byte{1}}, txn.ErrUploadNotFound)
	b.must(&objects.EncryptUpload{Ref: ref, DataKey: []byte{1, 1}})
	b.must(&objects.EncryptUpload{Ref: ref, DataKey: []byte{1, 2}})

	complete := objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: 1}}}
	b.want(&objects.CompleteUploadCommand{Request: layout.NewRequestID(), CompleteUpload: complete}, txn.ErrPartChanged)
	sealed := testPart(1, layout.SealedSize(txn.MinPartSize), b.attempt(2))
	sealed.Size = txn.MinPartSize
	b.must(commitOf(ref, sealed))
	b.must(&objects.CompleteUploadCommand{Request: layout.NewRequestID(), CompleteUpload: complete})
	if keys, _ := b.allDataKeys(10, func() {}); len(keys) != 1 || !keys[0].Object || !bytes.Equal(keys[0].DataKey, []byte{1, 1}) {
		t.Errorf("the data keys are %+v", keys)
	}
	b.want(&objects.EncryptUpload{Ref: ref, DataKey: []byte{1, 3}}, txn.ErrUploadNotFound)
}

func TestReplacePartKeepsANewerPart(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version12})
	ref := b.open(1, "k")
	replace := func(old, by layout.AttemptID) *objects.ReplacePart {
		return &objects.ReplacePart{Old: old, Commit: *commitOf(ref, testPart(1, txn.MinPartSize, by))}
	}
	first, second, third := b.attempt(1), b.attempt(2), b.attempt(3)
	early := replace(first, b.attempt(4))
	b.want(early, txn.ErrPartChanged)
	b.must(commitOf(ref, testPart(1, txn.MinPartSize, first)))
	b.want(early, txn.ErrPartChanged) // its chunks may have been deleted
	b.must(replace(first, second))
	b.must(replace(first, second)) // a duplicate
	b.want(replace(first, b.attempt(5)), txn.ErrPartChanged)
	b.must(replace(second, third))
}
