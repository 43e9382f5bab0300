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

// StubRef identifies a stub by its immutable fields. A migration copies a bucket from another object store, the
// source, and a stub is an object version whose data it has not copied yet. A stub starts with only the metadata
// from the source's listing. DescribeStub adds the remaining metadata, and FillStub adds the data.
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

// openedStub holds a stub, its bucket and its migration while a command is applied.
type openedStub struct {
	*objects.VersionRow
	b   *objects.BucketState
	job objects.Migration
}

// openStub reads the stub that ref identifies. It rejects the command with ErrStubGone if the version is gone,
// differs from ref, or is no longer a stub.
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

// Description is the metadata of a version that the source's listing does not include.
type Description struct {
	Headers objects.Headers
	Tags    objects.Tags
	Lock    objects.Lock // the retention date may be in the past
	// Checksum is optional. It is ignored if it was computed from the checksums of parts (Composite), because the
	// local parts may have other sizes than the source's.
	Checksum objects.Checksum
}

func (d *Description) Code(c *codec.Coder) {
	objects.CodeHeaders(c, &d.Headers)
	txn.CodeTexts(c, (*map[string]string)(&d.Tags), txn.MaxTags, txn.MaxTagBytes)
	d.Lock.Code(c)
	objects.CodeOptionalChecksum(c, &d.Checksum)
}

// describe copies the metadata in d to a stub that has no Description yet. If the stub already has one, describe
// changes nothing, because a client may have changed the tags or the lock since the Description was stored.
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

// DescribeStub stores the headers, tags and lock of a stub, unless the stub already has a description, and returns
// the stub. Like all methods that change a stub, it returns ErrStubGone if the version no longer exists or is no
// longer a stub.
func (r *Catalog) DescribeStub(ctx context.Context, stub objects.Object, d Description) (objects.Object, error) {
	return objects.ProposeObject(ctx, r.db, &DescribeStub{refOfStub(&stub), d})
}

// Fill is the data that FillStub attaches to a stub.
type Fill struct {
	Content     objects.Content // must have the size of the stub
	Description *Description    // required if the stub has no description yet, and ignored otherwise
	SizeOnly    bool            // only the size was verified; the data could not be checked against the ETag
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

// FillStub turns a stub into an ordinary version with the same ID, ETag and time. If a client has deleted or
// overwritten the stub, FillStub does not attach the content and returns ErrStubGone.
func (r *Catalog) FillStub(ctx context.Context, stub objects.Object, f Fill) error {
	x := &FillStub{layout.NewRequestID(), refOfStub(&stub), f}
	return objects.ProposeAdoption(ctx, r.db, x, x.Request, &x.Content)
}

// CommitContent only calls adopt. That function proposes a command, such as FillStub, that attaches stored data to
// a version. The command checks that enough chunks are durable.
//
// The method exists to implement the interface ContentCommitter of package node/object.
func (r *Catalog) CommitContent(_ context.Context, _ objects.Content, adopt func() error) error {
	return adopt()
}

type FailStub struct {
	Stub StubRef
	objects.StubFailure
}

func (*FailStub) CommandKind() txn.Kind { return txn.KindFailStub }
func (x *FailStub) Code(c *codec.Coder) {
	x.Stub.Code(c)
	x.StubFailure.Code(c)
}

func (x *FailStub) Apply(m *objects.Machine) (txn.Result, error) {
	s, r, err := openStub(m, x.Stub)
	if access.Refused(r, err) {
		return r, err
	}
	var before objects.StubFailure
	if _, err := m.Get(objects.StubKey(&s.Object), before.Code); err != nil {
		return txn.Result{}, err
	}
	if before.Failure != "" {
		s.job.Failed--
	}
	if x.Failure != "" {
		s.job.Failed++
	}
	return txn.Result{}, errors.Join(m.Put(objects.StubKey(&s.Object), x.StubFailure.Code), m.Put(objects.MigrationKey(s.Bucket), s.job.Code))
}

// FailStub records why the data of a stub could not be copied. A zero failure clears the record.
func (r *Catalog) FailStub(ctx context.Context, stub objects.Object, f objects.StubFailure) error {
	if f.Failure = objects.Clip(f.Failure, objects.MaxMigrationError); !r.db.Replica.Knows(txn.Version12) {
		f.Cause = objects.FailureUnclassified
	}
	return r.db.Do(ctx, &FailStub{refOfStub(&stub), f})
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

// DropStub deletes a stub without copying its data. It does so even if the version has an object lock from the
// source, because the stub has no data for the lock to protect. If the stub was the current version, the next
// older version of the key becomes current. From cluster version 8 on, DropStub returns ErrObjectLocked if a
// client has locked the stub in this cluster.
func (r *Catalog) DropStub(ctx context.Context, stub objects.Object) error {
	return r.db.Do(ctx, &DropStub{refOfStub(&stub)})
}

// Stub is a version that has not been copied yet.
type Stub struct {
	objects.Object
	objects.StubFailure
}

// StubQuery asks for a page of the stubs of a bucket.
type StubQuery struct {
	After  *objects.Object // the last stub of the previous page, which need not exist any more; nil for the start
	Failed bool            // only stubs with a failure
	Limit  int
}

// Stubs lists stubs in key order, and newest first within a key. A page with fewer than q.Limit stubs is the last.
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
		var failure objects.StubFailure
		if err := codec.Decode(value, failure.Code); err != nil || q.Failed && failure.Failure == "" {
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
