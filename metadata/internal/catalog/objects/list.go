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

// This file lists the objects and open multipart uploads of a bucket, as in S3. Each object or upload is a row, a
// key-value pair in Pebble. The row key consists of a prefix for the bucket, followed by the object key.

// ListQuery selects the keys of a listing of objects or uploads. Limit counts keys and common prefixes together.
type ListQuery struct {
	Prefix    string
	Delimiter string
	Marker    string // start after this key; if the key falls under a common prefix, start after all keys with that prefix
	Limit     int

	// MaxBytes, if set, ends a page with the entry at which its keys, headers and tags take that much memory.
	MaxBytes int
	// OnlyHeader, if set, selects the headers that the entries keep. They then have no tags either.
	OnlyHeader func(name string) bool
}

// ObjectPage is one page of a listing, in byte order of keys and prefixes.
type ObjectPage struct {
	Objects        []Object
	CommonPrefixes []string
	Next           string // last key or prefix of the page; "" when nothing follows
}

// UploadPage is one page of open uploads, sorted by key and then by creation order.
type UploadPage struct {
	Uploads        []Upload
	CommonPrefixes []string
	NextKey        string // last key or prefix of the page; "" when nothing follows
	// the ID of the last upload of the page; "" if nothing follows, or if the page ends with a common prefix
	NextID string
}

// A listing describes the rows that a listing of objects or uploads reads. The rows are sorted by key, so walk can
// skip all keys below a common prefix with one seek.
type listing struct {
	base   []byte                                 // the key prefix that all of the bucket's rows share
	encode func(b []byte, key string) []byte      // appends an object key, or a prefix of one, to b
	decode func(row []byte) (key string, ok bool) // extracts the object key from a row key from which base has been removed
	after  []byte                                 // the row key at which the page starts; nil for the beginning
}

// walk reads one page. It passes the value of each listed row to the callback, which returns the memory that it keeps.
// walk returns the common prefixes. If more results follow the page, `next` is the last object key or common prefix of the page.
func (l listing) walk(rows pebble.Reader, q ListQuery, row func([]byte) (int, error)) (prefixes []string, next string, err error) {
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
	for count, held, last := 0, 0, ""; ok; {
		key, valid := l.decode(it.Key()[len(l.base):])
		if !valid {
			return nil, "", codec.ErrMalformed
		}
		prefix, grouped := commonPrefix(key, q)
		switch {
		case grouped && prefix <= q.Marker: // the marker is this prefix or a key within it, so an earlier page has returned the prefix
		case q.isFull(count, held):
			return prefixes, last, nil
		case grouped:
			prefixes, count, last = append(prefixes, prefix), count+1, prefix
		default:
			size, err := row(it.Value())
			if err != nil {
				return nil, "", err
			}
			held += size
			// Pebble may hold many obsolete values for a row that is overwritten often. NextPrefix seeks past
			// them, whereas Next steps over each one. In the name NextPrefix, "prefix" is Pebble's term and here
			// means the whole row key. It is unrelated to the query's prefix.
			count, last, ok = count+1, key, it.NextPrefix()
			continue
		}
		above := txn.Successor(l.encode(bytes.Clone(l.base), prefix))
		ok = above != nil && it.SeekGE(above)
	}
	return prefixes, "", it.Error()
}

// commonPrefix returns key up to and including the first delimiter after the query's prefix. It reports false if
// there is no such delimiter.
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
	if b.Versioning != Unversioned { // return early if no key has a current object, because the scan would only step over deleted rows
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
	page.CommonPrefixes, page.Next, err = l.walk(rows, q, func(value []byte) (int, error) {
		var o Object
		err := codec.Decode(value, o.Code)
		size := q.trim(o.Key, &o.Headers, &o.Tags)
		page.Objects = append(page.Objects, o)
		return size, err
	})
	return page, err
}

// Uploads lists open uploads. If afterID is set, the listing continues after that upload of the key q.Marker.
func (r *Catalog) Uploads(ctx context.Context, bucket string, q ListQuery, afterID string) (UploadPage, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (UploadPage, error) {
		return ListUploads(rows, bucket, q, afterID)
	})
}

// OpenUploads counts the open uploads of a bucket, but stops counting at the given limit. It reads this node's
// copy of the registry, which may lag.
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
	page.CommonPrefixes, page.NextKey, err = l.walk(rows, q, func(value []byte) (int, error) {
		var id layout.UploadID
		var u UploadRow
		if err := codec.Decode(value, func(c *codec.Coder) { c.Fixed(id[:]) }); err != nil {
			return 0, err
		}
		err := txn.Find(rows, UploadKey(id), u.Code, codec.ErrMalformed)
		size := q.trim(u.Key, &u.Headers, &u.Tags)
		page.Uploads = append(page.Uploads, u.Upload)
		return size, err
	})
	// Set NextID only if the page ends with an upload. Comparing the last upload's key with NextKey is enough to
	// tell. If the page ends with a common prefix, NextKey is that prefix, and an upload with such a key would
	// have been grouped under the prefix instead of being listed.
	if n := len(page.Uploads); n > 0 && page.Uploads[n-1].Key == page.NextKey {
		page.NextID = page.Uploads[n-1].ID.String()
	}
	return page, err
}

// afterUpload returns the row key at which a listing of uploads continues. The listing continues just after the
// upload afterID, even if that upload has ended in the meantime. If afterID is empty or unknown, the listing
// continues after all uploads of the object key.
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

// ListingKey returns the row key that sorts an open upload by object key and then by creation order. An object key
// may contain any byte, so each 0x00 in it is escaped as 0x00 0xff, and 0x00 0x01 terminates it. Rows then sort in
// the order of their object keys, even if one object key is a prefix of another.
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

// Unescape decodes an object key in the form that ListingKey writes: the escaped key, its terminator, and an
// 8-byte number. It reports false for any other input, which means that the row is damaged.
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
