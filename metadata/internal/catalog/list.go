package catalog

import (
	"bytes"
	"context"
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ListQuery selects keys the way both listings do. Limit counts keys and
// common prefixes together.
type ListQuery struct {
	Prefix    string
	Delimiter string
	Marker    string // only keys and prefixes after it; inside a prefix group it skips the group
	Limit     int
}

// ObjectPage is one page of a listing, in byte order of keys and prefixes.
type ObjectPage struct {
	Objects        []Object
	CommonPrefixes []string
	Next           string // last key or prefix of the page; "" when nothing follows
}

// UploadPage is one page of uploads, by key, then creation order.
type UploadPage struct {
	Uploads        []Upload
	CommonPrefixes []string
	NextKey        string // last key or prefix of the page; "" when nothing follows
	NextID         string // last upload ID of the page, "" at the end or if the page ends in a prefix
}

// Both listings walk rows that are ordered by key, and step over everything
// below a common prefix with one seek.
type listing struct {
	base   []byte                                 // what all rows of the bucket begin with
	encode func(b []byte, key string) []byte      // appends a key or a prefix of one
	decode func(row []byte) (key string, ok bool) // reads the key of a row without base
	after  []byte                                 // the first row is the smallest above it; nil: none set
}

// walk reads one page. It calls row for each row, and returns the common prefixes. next is the last
// key or prefix of the page if more follows.
func (l listing) walk(rows pebble.Reader, q ListQuery, row func(value []byte) error) (prefixes []string, next string, err error) {
	first := l.encode(bytes.Clone(l.base), q.Prefix)
	upper := successor(first)
	it, err := rows.NewIter(&pebble.IterOptions{LowerBound: first, UpperBound: upper})
	if err != nil {
		return nil, "", err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	ok := it.First()
	if l.after != nil && bytes.Compare(l.after, first) > 0 {
		ok = it.SeekGE(l.after)
	}
	for count, last := 0, ""; ok; {
		key, valid := l.decode(it.Key()[len(l.base):])
		if !valid {
			return nil, "", codec.ErrMalformed
		}
		prefix, grouped := commonPrefix(key, q)
		switch {
		case grouped && prefix <= q.Marker: // a marker inside a group, or the group itself as marker, has shown it
		case count == q.Limit:
			return prefixes, last, nil
		case grouped:
			prefixes, count, last = append(prefixes, prefix), count+1, prefix
		default:
			if err := row(it.Value()); err != nil {
				return nil, "", err
			}
			// Unlike Next, NextPrefix seeks past the old values of a row that is overwritten often.
			count, last, ok = count+1, key, it.NextPrefix()
			continue
		}
		above := successor(l.encode(bytes.Clone(l.base), prefix))
		ok = above != nil && it.SeekGE(above)
	}
	return prefixes, "", it.Error()
}

// commonPrefix is the key up to and including the first delimiter after the
// query's prefix.
func commonPrefix(key string, q ListQuery) (string, bool) {
	if q.Delimiter == "" {
		return "", false
	}
	rest := key[len(q.Prefix):]
	i := strings.Index(rest, q.Delimiter)
	if i < 0 {
		return "", false
	}
	return key[:len(q.Prefix)+i+len(q.Delimiter)], true
}

// Objects lists objects by key.
func (r *Catalog) Objects(ctx context.Context, bucket string, q ListQuery) (ObjectPage, error) {
	return query(ctx, r, func(rows pebble.Reader) (ObjectPage, error) {
		return listObjects(rows, bucket, q)
	})
}

func listObjects(rows pebble.Reader, bucket string, q ListQuery) (page ObjectPage, err error) {
	b, err := readableBucket(rows, bucket)
	if err != nil || q.Limit <= 0 {
		return page, err
	}
	if b.Versioning != Unversioned { // if every key has a delete marker, there are only tombstones to step over
		var u usageRow
		if _, err := getRow(rows, usageKey(bucket), u.code); err != nil || u.Objects == 0 {
			return page, err
		}
	}
	l := listing{
		base:   objectsPrefix(bucket),
		encode: func(b []byte, key string) []byte { return append(b, key...) },
		decode: func(row []byte) (string, bool) { return string(row), true },
	}
	if q.Marker != "" {
		l.after = append(objectKey(bucket, q.Marker), 0) // the key right after the marker
	}
	page.CommonPrefixes, page.Next, err = l.walk(rows, q, func(value []byte) error {
		var o Object
		err := codec.Decode(value, o.code)
		page.Objects = append(page.Objects, o)
		return err
	})
	return page, err
}

// Uploads lists open uploads. afterID continues inside the key q.Marker.
func (r *Catalog) Uploads(ctx context.Context, bucket string, q ListQuery, afterID string) (UploadPage, error) {
	return query(ctx, r, func(rows pebble.Reader) (UploadPage, error) {
		return listUploads(rows, bucket, q, afterID)
	})
}

// OpenUploads counts the open uploads of a bucket, up to most. The answer is as old
// as this node's copy.
func (r *Catalog) OpenUploads(_ context.Context, bucket string, most int) (n int, err error) {
	err = View(r.replica, func(rows pebble.Reader) error {
		n, err = countUploads(rows, bucket, most)
		return err
	})
	return n, err
}

func countUploads(rows pebble.Reader, bucket string, most int) (n int, err error) {
	prefix := listingsPrefix(bucket)
	it, err := rows.NewIter(&pebble.IterOptions{LowerBound: prefix, UpperBound: successor(prefix)})
	if err != nil {
		return 0, err
	}
	for ok := it.First(); ok && n < most; ok = it.Next() {
		n++
	}
	return n, it.Close()
}

func listUploads(rows pebble.Reader, bucket string, q ListQuery, afterID string) (page UploadPage, err error) {
	if err := find(rows, bucketKey(bucket), nil, ErrBucketNotFound); err != nil || q.Limit <= 0 {
		return page, err
	}
	l := listing{base: listingsPrefix(bucket), encode: appendEscaped, decode: unescape}
	if q.Marker != "" {
		if l.after, err = afterUpload(rows, bucket, q.Marker, afterID); err != nil {
			return page, err
		}
	}
	page.CommonPrefixes, page.NextKey, err = l.walk(rows, q, func(value []byte) error {
		var id layout.UploadID
		var u uploadRow
		if err := codec.Decode(value, func(c *codec.Coder) { c.Fixed(id[:]) }); err != nil {
			return err
		}
		err := find(rows, uploadKey(id), u.code, codec.ErrMalformed)
		page.Uploads = append(page.Uploads, u.Upload)
		return err
	})
	// A key that equals a common prefix is listed as that prefix, so the two cannot be confused.
	if n := len(page.Uploads); n > 0 && page.Uploads[n-1].Key == page.NextKey {
		page.NextID = page.Uploads[n-1].ID.String()
	}
	return page, err
}

// afterUpload is where a listing goes on: behind the given upload of the key,
// even if it has ended since, or else behind all uploads of the key.
func afterUpload(rows pebble.Reader, bucket, key, afterID string) ([]byte, error) {
	behindKey := append(appendEscaped(listingsPrefix(bucket), key), 0, 2)
	id, err := layout.ParseUploadID(afterID)
	if err != nil {
		return behindKey, nil
	}
	var open uploadRow
	if found, err := getRow(rows, uploadKey(id), open.code); found || err != nil {
		return listingKey(bucket, key, open.seq+1), err
	}
	var done doneRow
	if found, err := getRow(rows, doneKey(id), done.code); found || err != nil {
		return listingKey(bucket, key, done.seq+1), err
	}
	return behindKey, nil
}

func listingsPrefix(bucket string) []byte { return append(rowKey(rowListing, []byte(bucket)), 0) }

// listingKey orders open uploads by key, then creation. A key is any bytes, so
// zero bytes in it are escaped (0x00 -> 0x00 0xff) and 0x00 0x01 ends it: the
// order of rows is the order of keys, and no key is a prefix of another's row.
func listingKey(bucket, key string, seq uint64) []byte {
	b := appendEscaped(listingsPrefix(bucket), key)
	return be64(append(b, 0, 1), seq)
}

func appendEscaped(b []byte, key string) []byte {
	for i := 0; i < len(key); i++ {
		if b = append(b, key[i]); key[i] == 0 {
			b = append(b, 0xff)
		}
	}
	return b
}

// unescape reads a key up to its terminator. Rows are our own, so anything
// else is damage, reported as false.
func unescape(b []byte) (key string, ok bool) {
	out := make([]byte, 0, len(b))
	for i := 0; i < len(b); i++ {
		if b[i] != 0 {
			out = append(out, b[i])
			continue
		}
		if i++; i == len(b) {
			return "", false
		}
		switch b[i] {
		case 0xff:
			out = append(out, 0)
		case 1:
			return string(out), len(b)-i-1 == 8
		default:
			return "", false
		}
	}
	return "", false
}
