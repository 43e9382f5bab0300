package catalog

import (
	"fmt"
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// allDataKeys lists all data keys in pages of limit rows, and calls between after each page.
func (b *bench) allDataKeys(limit int, between func()) (keys []objects.HeldKey, rows int) {
	b.t.Helper()
	for after := []byte{txn.RowUpload}; after != nil; between() {
		found, seen, next, err := objects.DataKeys(b.DB, after, limit)
		if err != nil {
			b.t.Fatal(err)
		}
		keys, rows, after = append(keys, found...), rows+seen, next
	}
	return keys, rows
}

func stockDataKeys(t *testing.T) *bench {
	b := newStockedBench(t)
	for n := range uint64(5) {
		key := objects.Optional{DataKey: []byte{1, byte(n)}}
		if n == 2 {
			key.DataKey = nil
		}
		b.must(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: fmt.Sprint("object", n), ID: testUpload(n + 1), Part: testPart(0, 5, b.attempt(n)), Optional: key}})
		b.must(&objects.CreateUpload{Upload: objects.Upload{UploadRef: objects.UploadRef{Bucket: "b", Key: fmt.Sprint("upload", n), ID: testUpload(n + 10)}, Optional: key}})
	}
	return b
}

// reseal returns a command that simulates re-encrypting keys. generation identifies the key-encryption key.
func reseal(generation byte, keys []objects.HeldKey) *objects.ResealKeys {
	x := &objects.ResealKeys{}
	for _, k := range keys {
		x.Keys = append(x.Keys, objects.ResealedKey{HeldKey: k, Sealed: []byte{generation, k.DataKey[1]}})
	}
	return x
}

func TestDataKeysAreFoundAndResealed(t *testing.T) {
	for _, limit := range []int{1, 3, 5, 100} {
		b := stockDataKeys(t)
		want := func(done int, generation, rest byte) (keys []objects.HeldKey) {
			t.Helper()
			keys, rows := b.allDataKeys(limit, func() {})
			if len(keys) != 8 || rows != 10 {
				t.Fatalf("in steps of %d: %d keys in %d rows, want 8 in 10", limit, len(keys), rows)
			}
			for i, k := range keys {
				if i < done && k.DataKey[0] != generation || i >= done && k.DataKey[0] != rest {
					t.Errorf("key %d is %+v", i, k)
				}
			}
			return keys
		}
		first := reseal(2, want(0, 0, 1)[:6])
		b.must(first) // the rotation is interrupted after this command
		b.must(reseal(3, want(6, 2, 1)))
		want(8, 3, 0)
		b.must(first) // a delayed duplicate
		want(8, 3, 0)
	}
}

// The data key of an upload is found even if the upload is completed during the scan.
func TestDataKeysOfUploadsThatEndMeanwhile(t *testing.T) {
	b := stockDataKeys(t)
	ref := objects.UploadRef{Bucket: "b", Key: "upload4", ID: testUpload(14)}
	b.must(commitOf(ref, testPart(1, 5, b.attempt(20))))
	step := 0
	keys, _ := b.allDataKeys(1, func() {
		if step++; step == 1 {
			b.must(&objects.CompleteUploadCommand{Request: testRequest(50), CompleteUpload: objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: 1}}}})
		}
	})
	met := 0
	for _, k := range keys {
		if k.ID == ref.ID {
			met++
		}
	}
	if met != 1 {
		t.Errorf("met %d times: %+v", met, keys)
	}
}

func TestResealingKeepsTheACL(t *testing.T) {
	b := newStockedBench(t)
	b.must(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "k", ID: testUpload(1), Part: testPart(0, 5, b.attempt(1)), Optional: objects.Optional{DataKey: []byte{1, 1}, PublicRead: true}}})
	keys, _ := b.allDataKeys(10, func() {})
	b.must(reseal(2, keys))
	if o, err := findObject(b.DB, "b", "k"); err != nil || o.DataKey[0] != 2 || !o.PublicRead {
		t.Errorf("after resealing: %+v, %v", o.Optional, err)
	}
}
