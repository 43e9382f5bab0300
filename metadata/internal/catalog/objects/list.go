package objects

import (
	"bytes"
	"context"
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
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
	upper := txn.Successor(first)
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
		above := txn.Successor(l.encode(bytes.Clone(l.base), prefix))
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
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (ObjectPage, error) {
		return ListObjects(rows, bucket, q)
	})
}

func ListObjects(rows pebble.Reader, bucket string, q ListQuery) (page ObjectPage, err error) {
	b, err := readableBucket(rows, bucket)
	if err != nil || q.Limit <= 0 {
		return page, err
	}
	if b.Versioning != Unversioned { // if every key has a delete marker, there are only tombstones to step over
		var u UsageRow
		if _, err := txn.GetRow(rows, UsageKey(bucket), u.Code); err != nil || u.Objects == 0 {
			return page, err
		}
	}
	l := listing{
		base:   objectsPrefix(bucket),
		encode: func(b []byte, key string) []byte { return append(b, key...) },
		decode: func(row []byte) (string, bool) { return string(row), true },
	}
	if q.Marker != "" {
		l.after = append(ObjectKey(bucket, q.Marker), 0) // the key right after the marker
	}
	page.CommonPrefixes, page.Next, err = l.walk(rows, q, func(value []byte) error {
		var o Object
		err := codec.Decode(value, o.Code)
		page.Objects = append(page.Objects, o)
		return err
	})
	return page, err
}

// Uploads lists open uploads. afterID continues inside the key q.Marker.
func (r *Catalog) Uploads(ctx context.Context, bucket string, q ListQuery, afterID string) (UploadPage, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (UploadPage, error) {
		return ListUploads(rows, bucket, q, afterID)
	})
}

// OpenUploads counts the open uploads of a bucket, up to most. The answer is as old
// as this node's copy.
func (r *Catalog) OpenUploads(_ context.Context, bucket string, most int) (n int, err error) {
	err = txn.View(r.db.Replica, func(rows pebble.Reader) error {
		n, err = CountUploads(rows, bucket, most)
		return err
	})
	return n, err
}

func CountUploads(rows pebble.Reader, bucket string, most int) (n int, err error) {
	prefix := ListingsPrefix(bucket)
	it, err := rows.NewIter(&pebble.IterOptions{LowerBound: prefix, UpperBound: txn.Successor(prefix)})
	if err != nil {
		return 0, err
	}
	for ok := it.First(); ok && n < most; ok = it.Next() {
		n++
	}
	return n, it.Close()
}

func ListUploads(rows pebble.Reader, bucket string, q ListQuery, afterID string) (page UploadPage, err error) {
	if err := txn.Find(rows, txn.BucketKey(bucket), nil, txn.ErrBucketNotFound); err != nil || q.Limit <= 0 {
		return page, err
	}
	l := listing{base: ListingsPrefix(bucket), encode: appendEscaped, decode: Unescape}
	if q.Marker != "" {
		if l.after, err = afterUpload(rows, bucket, q.Marker, afterID); err != nil {
			return page, err
		}
	}
	page.CommonPrefixes, page.NextKey, err = l.walk(rows, q, func(value []byte) error {
		var id layout.UploadID
		var u UploadRow
		if err := codec.Decode(value, func(c *codec.Coder) { c.Fixed(id[:]) }); err != nil {
			return err
		}
		err := txn.Find(rows, UploadKey(id), u.Code, codec.ErrMalformed)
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
	behindKey := append(appendEscaped(ListingsPrefix(bucket), key), 0, 2)
	id, err := layout.ParseUploadID(afterID)
	if err != nil {
		return behindKey, nil
	}
	var open UploadRow
	if found, err := txn.GetRow(rows, UploadKey(id), open.Code); found || err != nil {
		return ListingKey(bucket, key, open.seq+1), err
	}
	var done DoneRow
	if found, err := txn.GetRow(rows, DoneKey(id), done.Code); found || err != nil {
		return ListingKey(bucket, key, done.seq+1), err
	}
	return behindKey, nil
}

func ListingsPrefix(bucket string) []byte {
	return append(txn.RowKey(txn.RowListing, []byte(bucket)), 0)
}

// ListingKey orders open uploads by key, then creation. A key is any bytes, so
// zero bytes in it are escaped (0x00 -> 0x00 0xff) and 0x00 0x01 ends it: the
// order of rows is the order of keys, and no key is a prefix of another's row.
func ListingKey(bucket, key string, seq uint64) []byte {
	b := appendEscaped(ListingsPrefix(bucket), key)
	return txn.Be64(append(b, 0, 1), seq)
}

func appendEscaped(b []byte, key string) []byte {
	for i := 0; i < len(key); i++ {
		if b = append(b, key[i]); key[i] == 0 {
			b = append(b, 0xff)
		}
	}
	return b
}

// Unescape reads a key up to its terminator. Rows are our own, so anything
// else is damage, reported as false.
func Unescape(b []byte) (key string, ok bool) {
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
