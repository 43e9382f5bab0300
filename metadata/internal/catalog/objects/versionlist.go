package objects

import (
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// This file lists object versions, as in S3's ListObjectVersions. A listing continues after a key marker and a
// version marker; these are unrelated to delete markers. Each bucket numbers its changes with an increasing
// counter. A version stores the change number of the write that created it in Seq, so change numbers order the
// versions of a key. A version ID that this cluster generates contains that number.

// VersionQuery selects versions. Limit counts versions, delete markers and common prefixes together.
type VersionQuery struct {
	ListQuery
	// VersionMarker names a version of the key ListQuery.Marker. The listing continues after that version, even if
	// the version has been deleted, because the change number in its ID gives its position. Some IDs, such as
	// NullVersion, contain no change number, so the position of a deleted version with such an ID is unknown. The
	// listing then continues at the key's newest version, so it may repeat versions but never skips any.
	VersionMarker VersionID
}

// ListedVersion is a version or a delete marker in a listing.
type ListedVersion struct {
	Object
	Latest     bool      // it is the current version
	Superseded time.Time // when it became noncurrent; zero if Latest
}

// VersionPage is one page of versions, in byte order of keys, and newest first within a key.
type VersionPage struct {
	Versions       []ListedVersion
	CommonPrefixes []string
	NextKey        string    // last key or prefix of the page; "" when nothing follows
	NextVersion    VersionID // last version of the page; "" at the end or if the page ends in a prefix
}

// ObjectVersions lists the versions and delete markers of a bucket. In a bucket that was never versioned, each
// object is listed as one version with the ID NullVersion.
func (r *Catalog) ObjectVersions(ctx context.Context, bucket string, q VersionQuery) (VersionPage, error) {
	if q.VersionMarker != "" && (q.Marker == "" || !q.VersionMarker.Importable()) {
		return VersionPage{}, txn.ErrInvalidVersionID
	}
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (VersionPage, error) { return ListVersions(rows, bucket, q) })
}

func ListVersions(rows pebble.Reader, bucket string, q VersionQuery) (page VersionPage, err error) {
	b, err := readableBucket(rows, bucket)
	if q.VersionMarker != "" && (err == nil || errors.Is(err, txn.ErrBucketNotFound)) && !b.Recognizes(q.VersionMarker) {
		return page, txn.ErrInvalidVersionID
	}
	if err != nil || q.Limit <= 0 {
		return page, err
	}
	c, err := NewVersionCursor(rows, bucket, q.Prefix)
	if err != nil {
		return page, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	ok, err := resumeVersions(rows, c, q)
	for count, held := 0, 0; ok && err == nil; {
		prefix, grouped := commonPrefix(c.Key, q.ListQuery)
		switch {
		case grouped && prefix <= q.Marker: // an earlier page has returned this prefix
		case q.isFull(count, held):
			return page, nil
		case grouped:
			page.CommonPrefixes = append(page.CommonPrefixes, prefix)
			count, page.NextKey, page.NextVersion = count+1, prefix, ""
		default:
			var v VersionRow
			v, err = c.Version()
			held += q.trim(v.Key, &v.Headers, &v.Tags)
			page.Versions = append(page.Versions, ListedVersion{Object: v.Object, Latest: v.Current, Superseded: v.Superseded})
			count, page.NextKey, page.NextVersion = count+1, v.Key, v.Version()
			ok = c.Next()
			continue
		}
		above := txn.Successor([]byte(prefix))
		ok = above != nil && c.Seek(string(above))
	}
	page.NextKey, page.NextVersion = "", ""
	return page, err
}

// resumeVersions moves the cursor to the first version after the markers of a query.
func resumeVersions(rows pebble.Reader, c *VersionCursor, q VersionQuery) (ok bool, err error) {
	if q.VersionMarker == "" {
		return c.Seek(q.Marker + "\x00"), nil // the empty string is not a valid key, so this starts at the first key if q.Marker is ""
	}
	if ok := c.Seek(q.Marker); !ok || c.Key != q.Marker {
		return ok, nil
	}
	marker, err := FindVersion(rows, c.bucket, q.Marker, q.VersionMarker)
	if err != nil {
		return false, err
	}
	seq, known := q.VersionMarker.Seq()
	// An ID that a migration imported from another store may happen to look like a generated ID, and seq is then
	// an arbitrary number. If seq is too high, the listing only repeats versions, but if it is too low, the
	// listing could skip some. Generated IDs never contain a number below FirstSeq, so a lower seq is treated as
	// an unknown position.
	known = known && seq >= FirstSeq
	if marker != nil {
		seq, known = marker.Seq, true
	}
	// Continue with the current version if the position of the version marker is unknown. Also do so if the
	// current version is older than that position, which means that the marked version and all newer ones were
	// deleted.
	if current, err := c.Version(); err != nil || !known || current.Seq < seq {
		return true, err
	}
	return seq > 0 && c.SeekOlder(seq-1) || c.NextKey(), nil
}
