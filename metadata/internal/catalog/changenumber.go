package catalog

import (
	"context"

	"github.com/cockroachdb/pebble/v2"
)

// ChangeNumber returns the number of a bucket's last numbered change, or 0. Every later change
// gets a higher one.
func (r *Catalog) ChangeNumber(ctx context.Context, bucket string) (uint64, error) {
	var u usageRow
	err := r.read(ctx, func(rows pebble.Reader) error {
		if err := find(rows, bucketKey(bucket), nil, ErrBucketNotFound); err != nil {
			return err
		}
		_, err := getRow(rows, usageKey(bucket), u.code)
		return err
	})
	return u.Seq, err
}
