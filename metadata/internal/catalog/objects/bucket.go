package objects

import (
	"context"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Bucket is a named set of objects and uploads. Each bucket is stored in one row, a key-value pair of the state
// machine.
type Bucket struct {
	Name    string
	Owner   string // the ID of the user that owns the bucket
	Created time.Time

	// The following fields need cluster version 7.
	Versioning       VersioningState
	ObjectLock       bool // implies VersioningEnabled
	DefaultRetention DefaultRetention
	Quota            Quota
	Restoring        bool // a point-in-time restore is running: objects can be neither read nor written
	BucketSync

	// Creator is the ID of the user who created the bucket for another owner, or "". It is dropped below cluster
	// version 12.
	Creator string
}

// bucketEnd is the last fields of a Bucket, which are omitted if they are all zero.
type bucketEnd struct {
	sync    BucketSync
	creator string
}

func (e *bucketEnd) code(c *codec.Coder) {
	e.sync.Code(c)
	txn.CodeEnd(c, &e.creator, func(creator *string, c *codec.Coder) {
		txn.Needs(c, txn.Version12)
		c.String(creator, txn.MaxNameSize)
	})
}

func (b *Bucket) Code(c *codec.Coder) {
	b.CodeBare(c)
	b.CodeTail(c)
}

// CodeBare encodes or decodes the fields that a bucket has at every cluster version.
func (b *Bucket) CodeBare(c *codec.Coder) {
	c.String(&b.Name, txn.MaxNameSize)
	c.String(&b.Owner, txn.MaxNameSize)
	c.Time(&b.Created)
}

func (b *Bucket) bare() Bucket { return Bucket{Name: b.Name, Owner: b.Owner, Created: b.Created} }

func (b *Bucket) identity() txn.BucketIdentity {
	return txn.BucketIdentity{Name: b.Name, Owner: b.Owner, Created: b.Created}
}

// CodeTail encodes or decodes the fields that cluster version 7 added. They come last in a command or row, and are
// omitted if they are all zero.
func (b *Bucket) CodeTail(c *codec.Coder) {
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && *b == b.bare() {
		return
	}
	txn.Needs(c, txn.Version7)
	codec.Uint(c, &b.Versioning, VersioningSuspended)
	c.Bool(&b.ObjectLock)
	b.DefaultRetention.Code(c)
	b.Quota.Code(c)
	c.Bool(&b.Restoring)
	end := bucketEnd{b.BucketSync, b.Creator}
	if txn.CodeEnd(c, &end, (*bucketEnd).code); c.Decoding {
		b.BucketSync, b.Creator = end.sync, end.creator
	}
	if *b == b.bare() {
		c.Fail("the bucket has an empty tail")
	}
}

// ReadOnly returns an error if clients may not change the bucket's objects at present.
func (b Bucket) ReadOnly() error {
	switch {
	case b.Replica:
		return txn.ErrReplicaBucket
	case b.FeedFull:
		return txn.ErrFeedFull
	}
	return nil
}

// Closed returns an error if clients may neither read nor write the bucket's objects at present. That is the case
// during a point-in-time restore, and while a migration lists its source.
func (b Bucket) Closed() error {
	switch {
	case b.Restoring:
		return txn.ErrBucketRestoring
	case b.Indexing:
		return txn.ErrBucketIndexing
	}
	return nil
}

// readableBucket reads a bucket. It returns an error if the bucket does not exist or is Closed.
func readableBucket(rows pebble.Reader, name string) (b Bucket, err error) {
	if err = txn.Find(rows, txn.BucketKey(name), b.Code, txn.ErrBucketNotFound); err == nil {
		err = b.Closed()
	}
	return b, err
}

// CreateBucket is the command that creates a bucket.
type CreateBucket struct {
	Request layout.RequestID
	Bucket  Bucket
}

func (*CreateBucket) CommandKind() txn.Kind { return txn.KindCreateBucket }
func (x *CreateBucket) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Bucket.Code(c)
}

func (x *CreateBucket) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) { return x.Create(m) })
}

func (x *CreateBucket) Create(m *Machine) (txn.Result, error) {
	want := &x.Bucket
	if want.Name == "" || strings.IndexByte(want.Name, 0) >= 0 || want.Restoring || want.BucketSync != (BucketSync{}) {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	if found, err := m.Has(txn.BucketKey(want.Name)); err != nil || found {
		return txn.Refuse(txn.ErrBucketExists), err
	}
	change := BucketChange{Versioning: want.Versioning, EnableLock: want.ObjectLock, Quota: &want.Quota}
	if want.ObjectLock && want.Versioning == Unversioned {
		change.Versioning = VersioningEnabled
	}
	if want.DefaultRetention.Mode != 0 {
		change.DefaultRetention = &want.DefaultRetention
	}
	b := &BucketState{M: m, Bucket: want.bare()}
	b.Creator = want.Creator
	return b.Configure(change)
}

// BucketIsEmpty reports whether a bucket has no versions, delete markers or open uploads.
func (m *Machine) BucketIsEmpty(name string) (bool, error) {
	// Noncurrent versions need no check, because a key that has any also has a current object or delete marker.
	for _, prefix := range [][]byte{objectsPrefix(name), markersPrefix(name), ListingsPrefix(name)} {
		if none, err := txn.Empty(m.Batch, prefix); err != nil || !none {
			return false, err
		}
	}
	return true, nil
}

// CreateBucket atomically creates a bucket with the settings in b. Setting ObjectLock also enables versioning.
func (r *Catalog) CreateBucket(ctx context.Context, b Bucket) error {
	if b.Creator != "" && !r.db.Replica.Knows(txn.Version12) {
		b.Creator = ""
	}
	if err := r.db.Do(ctx, &CreateBucket{Request: layout.NewRequestID(), Bucket: b}); err != nil {
		return err
	}
	// Pin the new bucket in ctx, so that the request's later operations fail if the bucket is deleted and created
	// again (see txn.PinBuckets). They skip that check while a counter of bucket changes still equals the last
	// argument of Pin. Passing 0, an outdated value of that counter, makes them always check.
	return txn.Pin(ctx, b.identity(), 0)
}

// Bucket returns the bucket with the given name, or ErrBucketNotFound.
func (r *Catalog) Bucket(ctx context.Context, name string) (b Bucket, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		return txn.Find(rows, txn.BucketKey(name), b.Code, txn.ErrBucketNotFound)
	})
	return b, err
}

// BucketQuery asks for a page of buckets.
type BucketQuery struct {
	Owner         string            // "" matches any owner
	Named         func(string) bool // filters by name; nil matches any name
	Offset, Limit int
}

// Buckets returns one page of the buckets that match q, sorted by name, and the total number of matches.
func (r *Catalog) Buckets(ctx context.Context, q BucketQuery) (page []Bucket, total int, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		page, total, err = ListBuckets(rows, q)
		return err
	})
	return page, total, err
}

// ListBuckets implements Catalog.Buckets on the given rows. For buckets outside the page, it decodes only the
// owner.
func ListBuckets(rows pebble.Reader, q BucketQuery) (page []Bucket, total int, err error) {
	err = txn.Scan(rows, []byte{txn.RowBucket}, func(key, v []byte) error {
		owner, err := bucketOwner(v)
		if err != nil || q.Owner != "" && string(owner) != q.Owner || q.Named != nil && !q.Named(string(key[1:])) {
			return err
		}
		if total++; total <= q.Offset || len(page) >= q.Limit {
			return nil
		}
		var b Bucket
		err = codec.Decode(v, b.Code)
		page = append(page, b)
		return err
	})
	return page, total, err
}

// bucketOwner returns the owner from the value of a bucket's row. The result shares memory with value.
func bucketOwner(value []byte) ([]byte, error) {
	c := codec.Coder{Buf: value, Decoding: true}
	c.Take(c.Count(0, txn.MaxNameSize)) // skip the name
	return c.Take(c.Count(0, txn.MaxNameSize)), c.Err
}

// readBucketRow decodes an optional row that belongs to a bucket. A missing row is not an error, but a missing
// bucket is.
func (r *Catalog) readBucketRow(ctx context.Context, bucket string, key []byte, code func(*codec.Coder)) error {
	return r.db.Read(ctx, func(rows pebble.Reader) error {
		if err := txn.Find(rows, txn.BucketKey(bucket), nil, txn.ErrBucketNotFound); err != nil {
			return err
		}
		return txn.Find(rows, key, code, nil)
	})
}
