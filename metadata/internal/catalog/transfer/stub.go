package transfer

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// StubRef identifies a stub by what never changes in it.
type StubRef struct {
	Bucket, Key string
	ID          objects.VersionID
	Size        int64
	ETag        string
	Modified    time.Time
}

func refOfStub(o *objects.Object) StubRef {
	return StubRef{o.Bucket, o.Key, o.Version(), o.Size, o.ETag, o.Modified}
}

func (s *StubRef) Code(c *codec.Coder) {
	c.String(&s.Bucket, txn.MaxNameSize)
	c.String(&s.Key, txn.MaxKeySize)
	s.ID.Code(c)
	c.Size(&s.Size)
	c.String(&s.ETag, txn.MaxNameSize)
	c.Time(&s.Modified)
}

// openedStub is a stub during a command.
type openedStub struct {
	*objects.VersionRow
	b   *objects.BucketState
	job objects.Migration
}

// openStub refuses with ErrStubGone unless that very stub still exists.
func openStub(m *objects.Machine, ref StubRef) (*openedStub, txn.Result, error) {
	v, err := objects.FindVersion(m.Batch, ref.Bucket, ref.Key, cmp.Or(ref.ID, objects.NullVersion))
	if v == nil || v.Stub == objects.NoStub || v.Size != ref.Size || v.ETag != ref.ETag || !v.Modified.Equal(ref.Modified) {
		return nil, txn.Refuse(txn.ErrStubGone), err
	}
	b, r, err := m.OpenBucket(ref.Bucket)
	if access.Refused(r, err) {
		return nil, r, err
	}
	if b.Indexing {
		return nil, txn.Refuse(txn.ErrBucketIndexing), nil
	}
	s := &openedStub{VersionRow: v, b: b}
	return s, txn.Result{}, txn.Find(m.Batch, objects.MigrationKey(ref.Bucket), s.job.Code, codec.ErrMalformed)
}

// Description is what a listing does not say about a version.
type Description struct {
	Headers  objects.Headers
	Tags     objects.Tags
	Lock     objects.Lock     // its date may have passed
	Checksum objects.Checksum // optional; a composite one is ignored, because it depends on the parts
}

func (d *Description) Code(c *codec.Coder) {
	objects.CodeHeaders(c, &d.Headers)
	txn.CodeTexts(c, (*map[string]string)(&d.Tags), txn.MaxTags, txn.MaxTagBytes)
	d.Lock.Code(c)
	objects.CodeOptionalChecksum(c, &d.Checksum)
}

// describe changes only a stub that is not described yet, so it never undoes a client's change.
func (s *openedStub) describe(d *Description) txn.Result {
	if s.Stub != objects.StubListed {
		return txn.Result{}
	}
	if d == nil {
		return txn.Refuse(txn.ErrStub)
	}
	s.Headers, s.Tags, s.Lock, s.Stub = d.Headers, d.Tags, d.Lock, objects.StubDescribed
	if !d.Checksum.Composite && len(d.Checksum.Sum) > 0 {
		s.Checksum = d.Checksum
	}
	return s.b.ImportLock(&s.Lock)
}

type DescribeStub struct {
	Stub        StubRef
	Description Description
}

func (*DescribeStub) CommandKind() txn.Kind { return txn.KindDescribeStub }
func (x *DescribeStub) Code(c *codec.Coder) {
	x.Stub.Code(c)
	x.Description.Code(c)
}

func (x *DescribeStub) Apply(m *objects.Machine) (txn.Result, error) {
	s, r, err := openStub(m, x.Stub)
	if access.Refused(r, err) {
		return r, err
	}
	if r := s.describe(&x.Description); r.Code != txn.CodeOK {
		return r, nil
	}
	return objects.ObjectResult(&s.Object, m.PutVersion(s.VersionRow))
}

// DescribeStub stores the headers, tags and lock of a stub, unless it has them, and returns it. Like
// every change of a stub, it returns ErrStubGone if the version no longer exists or is no stub.
func (r *Catalog) DescribeStub(ctx context.Context, stub objects.Object, d Description) (objects.Object, error) {
	return objects.ProposeObject(ctx, r.db, &DescribeStub{refOfStub(&stub), d})
}

// Fill gives a stub its bytes.
type Fill struct {
	Content     objects.Content // must have the size of the stub
	Description *Description    // required if the stub is StubListed, and ignored otherwise
	SizeOnly    bool            // the bytes could not be verified against the ETag
}

type FillStub struct {
	Request layout.RequestID
	Stub    StubRef
	Fill
}

func (*FillStub) CommandKind() txn.Kind { return txn.KindFillStub }
func (x *FillStub) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Stub.Code(c)
	x.Content.Code(c)
	txn.CodePointer(c, &x.Description, (*Description).Code)
	c.Bool(&x.SizeOnly)
}

func (x *FillStub) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) { return x.fill(m) })
}

func (x *FillStub) fill(m *objects.Machine) (txn.Result, error) {
	s, r, err := openStub(m, x.Stub)
	if access.Refused(r, err) {
		return r, err
	}
	if r := s.describe(x.Description); r.Code != txn.CodeOK {
		return r, nil
	}
	if r, err := m.CheckContent(&x.Content, &s.Object); access.Refused(r, err) {
		return r, err
	}
	if s.Size != x.Stub.Size {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	if s.Stub = objects.NoStub; x.SizeOnly {
		s.job.SizeOnly++
		err = s.b.TraceUnverifiedCopy(&s.job, &s.Object)
	}
	return txn.Result{}, errors.Join(err, s.b.AdoptContent(&x.Content), m.PutVersion(s.VersionRow),
		m.EndStub(&s.job, &s.Object, &s.job.Copied), m.Put(objects.MigrationKey(s.Bucket), s.job.Code))
}

// FillStub turns a stub into an ordinary version with the same ID, ETag and time. If a client has
// deleted or overwritten it, the content is not adopted and the error is ErrStubGone.
func (r *Catalog) FillStub(ctx context.Context, stub objects.Object, f Fill) error {
	return r.db.Do(ctx, &FillStub{layout.NewRequestID(), refOfStub(&stub), f})
}

// CommitContent implements object.ContentCommitter. Like PutObject, it leaves the part's write quorum to
// the command. A node wraps both, to check the redundancy against its drives.
func (r *Catalog) CommitContent(_ context.Context, _ objects.Content, adopt func() error) error {
	return adopt()
}

type FailStub struct {
	Stub    StubRef
	Failure string
}

func (*FailStub) CommandKind() txn.Kind { return txn.KindFailStub }
func (x *FailStub) Code(c *codec.Coder) {
	x.Stub.Code(c)
	objects.CodeFailure(&x.Failure)(c)
}

func (x *FailStub) Apply(m *objects.Machine) (txn.Result, error) {
	s, r, err := openStub(m, x.Stub)
	if access.Refused(r, err) {
		return r, err
	}
	var before string
	if _, err := m.Get(objects.StubKey(&s.Object), objects.CodeFailure(&before)); err != nil {
		return txn.Result{}, err
	}
	if before != "" {
		s.job.Failed--
	}
	if x.Failure != "" {
		s.job.Failed++
	}
	return txn.Result{}, errors.Join(m.Put(objects.StubKey(&s.Object), objects.CodeFailure(&x.Failure)), m.Put(objects.MigrationKey(s.Bucket), s.job.Code))
}

// FailStub records why a stub could not be copied. "" clears that.
func (r *Catalog) FailStub(ctx context.Context, stub objects.Object, failure string) error {
	return r.db.Do(ctx, &FailStub{refOfStub(&stub), objects.Clip(failure, objects.MaxMigrationError)})
}

type DropStub struct{ Stub StubRef }

func (*DropStub) CommandKind() txn.Kind { return txn.KindDropStub }
func (x *DropStub) Code(c *codec.Coder) { x.Stub.Code(c) }

func (x *DropStub) Apply(m *objects.Machine) (txn.Result, error) {
	s, r, err := openStub(m, x.Stub)
	if access.Refused(r, err) {
		return r, err
	}
	if r, err := s.b.MayDropStub(s.VersionRow); access.Refused(r, err) {
		return r, err
	}
	return txn.Result{}, errors.Join(m.EndStub(&s.job, &s.Object, &s.job.Dropped), m.Put(objects.MigrationKey(s.Bucket), s.job.Code),
		s.b.TraceEnd(s.Key, s.Version(), s.VersionRow, false), s.b.Destroy(s.VersionRow), s.b.Save())
}

// DropStub gives up a stub, even one that is locked at the source: no data of this cluster is lost.
// As after a delete by version ID, the next older version of the key takes its place. Since
// Version8, it returns ErrObjectLocked for a stub that a client has locked here.
func (r *Catalog) DropStub(ctx context.Context, stub objects.Object) error {
	return r.db.Do(ctx, &DropStub{refOfStub(&stub)})
}

// Stub is a version that has not been copied yet.
type Stub struct {
	objects.Object
	Failure string // see FailStub
}

// StubQuery asks for a page of the stubs of a bucket.
type StubQuery struct {
	After  *objects.Object // the last stub of the previous page, which need not exist any more; nil for the start
	Failed bool            // only stubs with a failure
	Limit  int
}

// Stubs lists stubs by key, and newest first within a key. A page shorter than the limit is the last.
func (r *Catalog) Stubs(ctx context.Context, bucket string, q StubQuery) ([]Stub, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) ([]Stub, error) { return listStubs(rows, bucket, q) })
}

func listStubs(rows pebble.Reader, bucket string, q StubQuery) (page []Stub, err error) {
	var j objects.Migration
	if found, err := txn.GetRow(rows, objects.MigrationKey(bucket), j.Code); err != nil || !found {
		return nil, err
	}
	if q.Failed {
		q.Limit = int(min(int64(q.Limit), j.Failed))
	}
	prefix := objects.StubsPrefix(bucket)
	from := prefix
	if q.After != nil {
		from = append(objects.StubKey(&objects.Object{Bucket: bucket, Key: q.After.Key, Seq: q.After.Seq}), 0)
	}
	err = txn.ScanRange(rows, from, txn.Successor(prefix), func(row, value []byte) error {
		if len(page) >= q.Limit {
			return txn.ErrStop
		}
		var failure string
		if err := codec.Decode(value, objects.CodeFailure(&failure)); err != nil || q.Failed && failure == "" {
			return err
		}
		key, ok := objects.Unescape(row[len(prefix):])
		if !ok {
			return codec.ErrMalformed
		}
		seq := ^binary.BigEndian.Uint64(row[len(row)-8:])
		v, err := objects.GetVersion(rows, bucket, objects.ObjectKey(bucket, key))
		if err == nil && (v == nil || v.Seq != seq) {
			v, err = objects.GetVersion(rows, bucket, objects.VersionKey(bucket, key, seq))
		}
		if v == nil {
			return cmp.Or(err, codec.ErrMalformed)
		}
		page = append(page, Stub{v.Object, failure})
		return nil
	})
	return page, err
}
