package catalog

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Bucket is a named set of objects and uploads.
type Bucket struct {
	Name    string
	Owner   string // user ID of the creator
	Created time.Time

	// The rest needs Version7.
	Versioning       VersioningState
	ObjectLock       bool // implies VersioningEnabled
	DefaultRetention DefaultRetention
	Quota            Quota
	Restoring        bool // a point-in-time restore is running: objects can be neither read nor written
	BucketSync
}

func (b *Bucket) code(c *codec.Coder) {
	b.codeBare(c)
	b.codeTail(c)
}

// codeBare codes what every bucket has.
func (b *Bucket) codeBare(c *codec.Coder) {
	c.String(&b.Name, maxNameSize)
	c.String(&b.Owner, maxNameSize)
	c.Time(&b.Created)
}

func (b *Bucket) bare() Bucket { return Bucket{Name: b.Name, Owner: b.Owner, Created: b.Created} }

func (b *Bucket) identity() bucketIdentity { return bucketIdentity{b.Name, b.Owner, b.Created} }

// codeTail codes the other fields at the end of a command or row. If all are zero there is no byte.
func (b *Bucket) codeTail(c *codec.Coder) {
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && *b == b.bare() {
		return
	}
	needs(c, Version7)
	codec.Uint(c, &b.Versioning, VersioningSuspended)
	c.Bool(&b.ObjectLock)
	b.DefaultRetention.code(c)
	b.Quota.code(c)
	c.Bool(&b.Restoring)
	codeEnd(c, &b.BucketSync, (*BucketSync).code)
	if *b == b.bare() {
		c.Fail("the bucket has an empty tail")
	}
}

func bucketKey(name string) []byte { return rowKey(rowBucket, []byte(name)) }

// ReadOnly returns why clients may not change the objects of the bucket at present, or nil.
func (b Bucket) ReadOnly() error {
	switch {
	case b.Replica:
		return ErrReplicaBucket
	case b.FeedFull:
		return ErrFeedFull
	}
	return nil
}

// Closed returns why the objects of the bucket can be neither read nor written at present, or nil.
func (b Bucket) Closed() error {
	switch {
	case b.Restoring:
		return ErrBucketRestoring
	case b.Indexing:
		return ErrBucketIndexing
	}
	return nil
}

// readableBucket returns a bucket whose objects may be read.
func readableBucket(rows pebble.Reader, name string) (b Bucket, err error) {
	if err = find(rows, bucketKey(name), b.code, ErrBucketNotFound); err == nil {
		err = b.Closed()
	}
	return b, err
}

type createBucket struct {
	Request layout.RequestID
	Bucket  Bucket
}

func (*createBucket) kind() commandKind { return kindCreateBucket }
func (x *createBucket) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Bucket.code(c)
}

func (x *createBucket) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) { return x.create(m) })
}

func (x *createBucket) create(m *Machine) (Result, error) {
	want := &x.Bucket
	if want.Name == "" || strings.IndexByte(want.Name, 0) >= 0 || want.Restoring || want.BucketSync != (BucketSync{}) {
		return refuse(ErrInvalid), nil
	}
	if found, err := m.has(bucketKey(want.Name)); err != nil || found {
		return refuse(ErrBucketExists), err
	}
	change := BucketChange{Versioning: want.Versioning, EnableLock: want.ObjectLock, Quota: &want.Quota}
	if want.ObjectLock && want.Versioning == Unversioned {
		change.Versioning = VersioningEnabled
	}
	if want.DefaultRetention.Mode != 0 {
		change.DefaultRetention = &want.DefaultRetention
	}
	return (&bucketState{m: m, Bucket: want.bare()}).configure(change)
}

type deleteBucket struct {
	Request layout.RequestID
	Name    string
}

func (*deleteBucket) kind() commandKind { return kindDeleteBucket }
func (x *deleteBucket) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Name, maxNameSize)
}

func (x *deleteBucket) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		b, r, err := m.availableBucket(x.Name)
		if refused(r, err) {
			return r, err
		}
		if none, err := m.bucketIsEmpty(x.Name); err != nil || !none {
			return refuse(ErrBucketNotEmpty), err
		}
		return Result{}, errors.Join(b.abortHiddenUploads(), b.orphanFeed(), m.forgetSettings(x.Name), m.forgetHistories(x.Name), m.forgetComparisons(x.Name),
			m.forgetTraces(x.Name), m.delete(replicaStateKey(x.Name)),
			m.delete(restoreKey(x.Name)), m.delete(migrationKey(x.Name)), m.delete(usageKey(x.Name)), m.delete(bucketKey(x.Name)))
	})
}

// bucketIsEmpty reports whether a bucket has no versions, delete markers or open uploads.
func (m *Machine) bucketIsEmpty(name string) (bool, error) {
	// A key with noncurrent versions also has a current object or marker.
	for _, prefix := range [][]byte{objectsPrefix(name), markersPrefix(name), listingsPrefix(name)} {
		if none, err := empty(m.batch, prefix); err != nil || !none {
			return false, err
		}
	}
	return true, nil
}

// CreateBucket makes a bucket with all its settings in one step. ObjectLock also enables versioning.
func (r *Catalog) CreateBucket(ctx context.Context, b Bucket) error {
	if err := r.do(ctx, &createBucket{Request: layout.NewRequestID(), Bucket: b}); err != nil {
		return err
	}
	return pin(ctx, b.identity(), 0) // no table with a bucket has that generation
}

// DeleteBucket ends a bucket that is empty.
func (r *Catalog) DeleteBucket(ctx context.Context, name string) error {
	return r.do(ctx, &deleteBucket{Request: layout.NewRequestID(), Name: name})
}

// Bucket finds a bucket.
func (r *Catalog) Bucket(ctx context.Context, name string) (b Bucket, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		return find(rows, bucketKey(name), b.code, ErrBucketNotFound)
	})
	return b, err
}

// BucketQuery asks for a page of buckets.
type BucketQuery struct {
	Owner         string            // "" for everybody's
	Named         func(string) bool // nil for any name
	Offset, Limit int
}

// Buckets returns a page of buckets by name, and the number there are in all.
func (r *Catalog) Buckets(ctx context.Context, q BucketQuery) (page []Bucket, total int, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		page, total, err = listBuckets(rows, q)
		return err
	})
	return page, total, err
}

// listBuckets reads no more of a bucket that is not on the page than whether it counts.
func listBuckets(rows pebble.Reader, q BucketQuery) (page []Bucket, total int, err error) {
	err = scan(rows, []byte{rowBucket}, func(key, v []byte) error {
		owner, err := bucketOwner(v)
		if err != nil || q.Owner != "" && string(owner) != q.Owner || q.Named != nil && !q.Named(string(key[1:])) {
			return err
		}
		if total++; total <= q.Offset || len(page) >= q.Limit {
			return nil
		}
		var b Bucket
		err = codec.Decode(v, b.code)
		page = append(page, b)
		return err
	})
	return page, total, err
}

// bucketOwner is in place in the value of a bucket's row.
func bucketOwner(value []byte) ([]byte, error) {
	c := codec.Coder{Buf: value, Decoding: true}
	c.Take(c.Count(0, maxNameSize)) // the name
	return c.Take(c.Count(0, maxNameSize)), c.Err
}
