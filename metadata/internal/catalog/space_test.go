package catalog

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestSpaceSaysWhenTheGarbageQueueIsLong(t *testing.T) {
	for parts, long := range map[int64]bool{3: false, 4200: true} {
		b := newStockedBench(t)
		b.must(&RaiseVersion{To: txn.Known})
		ref := b.open(1, "k")
		for i := range parts {
			b.must(commitOf(ref, testPart(layout.PartNumber(i), 4096, b.attempt(uint64(i)))))
		}
		b.must(&objects.AbortUpload{Ref: ref})
		_, got, err := b.reader().LocalSpace()
		if err != nil || got == nil || got.MoreDeleted != long || layout.DurableBytes(got.Recorded[0]) != parts*6144 {
			t.Errorf("%d deleted parts: %+v, %v", parts, got, err)
		}
	}
}

func TestUploadOfAnEarlyVersionHasASize(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	b.must(commitOf(ref, testPart(0, 3, b.attempt(1))))
	b.must(commitOf(ref, testPart(7, 4, b.attempt(2))))
	if size, err := b.reader().LocalUploadSize(ref.ID); size != 7 || err != nil {
		t.Errorf("LocalUploadSize = %d, %v", size, err)
	}
}
