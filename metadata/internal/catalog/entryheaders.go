package catalog

import (
	"cmp"
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// EntryHeaders returns the headers of the version that a feed entry describes, from the local rows.
// It returns nil if the version was deleted or replaced, or if the bucket's name now belongs to
// another owner.
func (r *Catalog) EntryHeaders(e FeedEntry, owner string) (headers Headers, err error) {
	err = View(r.replica, func(rows pebble.Reader) error {
		var b Bucket
		if err := find(rows, bucketKey(e.Bucket), b.code, ErrBucketNotFound); err != nil || b.Owner != owner {
			return err
		}
		o, err := readVersion(rows, e.Bucket, e.Key, cmp.Or(e.VersionID, NullVersion))
		if err != nil || o.DeleteMarker || o.ETag != e.ETag {
			return err
		}
		if headers = o.Headers; headers == nil {
			headers = Headers{}
		}
		return nil
	})
	// A new bucket with the same name may have no versioning, or be closed.
	for _, gone := range []error{ErrBucketNotFound, ErrObjectNotFound, ErrVersionNotFound, ErrInvalidVersionID, ErrBucketRestoring, ErrBucketIndexing} {
		if errors.Is(err, gone) {
			return nil, nil
		}
	}
	return headers, err
}
