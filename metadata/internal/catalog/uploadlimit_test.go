package catalog

import (
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestTheStateMachineLimitsOpenUploads(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version12})
	create := func(n uint64) *objects.CreateUploadWithin {
		u := objects.Upload{UploadRef: objects.UploadRef{Bucket: "b", Key: "k", ID: testUpload(n)}, Created: time.Unix(5, 0)}
		return &objects.CreateUploadWithin{Limit: 2, Create: objects.CreateUpload{Upload: u}}
	}
	first := b.open(1, "k")
	b.must(create(2))
	b.must(create(2)) // a duplicate takes no place
	b.want(create(3), txn.ErrTooManyUploads)
	b.must(&objects.AbortUpload{Ref: first})
	b.want(create(3), txn.ErrTooManyUploads) // its client has been refused
	b.must(create(4))
	b.mustVerify()
}
