package txn

import (
	"fmt"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// QuotaError is ErrQuotaExceeded with the limit that was hit. Its text is fit for any client that
// may write to the bucket: it reveals neither the owner nor the usage of other buckets.
type QuotaError struct {
	OfUser  bool // the quota of the bucket's owner, not that of the bucket
	Objects bool // the limit is on objects, not on bytes
	Limit   int64
	Records bool // the limit is one of those in objects/recordquota.go
}

func (e *QuotaError) Error() string {
	quota, unit := "the bucket quota", "bytes"
	if e.OfUser {
		quota = "the bucket owner's user quota"
	}
	if e.Records {
		return fmt.Sprintf("This request would exceed the %d metadata records that %s allows. Remove delete markers and objects, or abort incomplete multipart uploads.", e.Limit, quota)
	}
	if e.Objects {
		unit = "objects"
	}
	return fmt.Sprintf("This request would exceed %s of %d %s. Noncurrent versions and incomplete multipart uploads count too.", quota, e.Limit, unit)
}

// Unwrap returns ErrQuotaExceeded.
func (e *QuotaError) Unwrap() error { return ErrQuotaExceeded }

func (e *QuotaError) Code(c *codec.Coder) {
	c.Bool(&e.OfUser)
	c.Bool(&e.Objects)
	c.Size(&e.Limit)
	CodeEnd(c, &e.Records, CodeFlag8)
}
