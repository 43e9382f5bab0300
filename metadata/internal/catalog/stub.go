package catalog

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A stub is a version whose bytes are still at the source of a migration. Its row is an ordinary
// one, without an upload ID or parts. Each stub also has a row L, which holds its last failure and
// lets the worker find stubs without reading the other versions.

func stubsPrefix(bucket string) []byte { return append(rowKey(rowStub, []byte(bucket)), 0) }

// stubKey does not change when the version becomes current or noncurrent.
func stubKey(o *Object) []byte {
	key := versionKey(o.Bucket, o.Key, o.Seq)
	key[0] = rowStub
	return key
}

func codeFailure(text *string) func(*codec.Coder) {
	return func(c *codec.Coder) { c.String(text, maxMigrationError) }
}

// stubRef identifies a stub by what never changes in it.
type stubRef struct {
	Bucket, Key string
	ID          VersionID
	Size        int64
	ETag        string
	Modified    time.Time
}

func refOfStub(o *Object) stubRef {
	return stubRef{o.Bucket, o.Key, o.Version(), o.Size, o.ETag, o.Modified}
}

func (s *stubRef) code(c *codec.Coder) {
	c.String(&s.Bucket, maxNameSize)
	c.String(&s.Key, maxKeySize)
	s.ID.code(c)
	c.Size(&s.Size)
	c.String(&s.ETag, maxNameSize)
	c.Time(&s.Modified)
}

// openedStub is a stub during a command.
type openedStub struct {
	*versionRow
	b   *bucketState
	job Migration
}

// openStub refuses with ErrStubGone unless that very stub still exists.
func (m *Machine) openStub(ref stubRef) (*openedStub, Result, error) {
	v, err := findVersion(m.batch, ref.Bucket, ref.Key, cmp.Or(ref.ID, NullVersion))
	if v == nil || v.Stub == NoStub || v.Size != ref.Size || v.ETag != ref.ETag || !v.Modified.Equal(ref.Modified) {
		return nil, refuse(ErrStubGone), err
	}
	b, r, err := m.openBucket(ref.Bucket)
	if refused(r, err) {
		return nil, r, err
	}
	if b.Indexing {
		return nil, refuse(ErrBucketIndexing), nil
	}
	s := &openedStub{versionRow: v, b: b}
	return s, Result{}, find(m.batch, migrationKey(ref.Bucket), s.job.code, codec.ErrMalformed)
}

// endStub deletes the row L of a stub, and moves it from j.Left to another counter. The caller saves j.
func (m *Machine) endStub(j *Migration, stub *Object, outcome *Amount) error {
	var failure string
	if found, err := m.get(stubKey(stub), codeFailure(&failure)); err != nil || !found {
		return err
	}
	if failure != "" {
		j.Failed--
	}
	j.Left.add(-1, stub.Size)
	outcome.add(1, stub.Size)
	return m.delete(stubKey(stub))
}

// releaseStub accounts for a stub that is destroyed, unless dropStub already has.
func (m *Machine) releaseStub(stub *Object) error {
	var j Migration
	if err := find(m.batch, migrationKey(stub.Bucket), j.code, codec.ErrMalformed); err != nil {
		return err
	}
	return errors.Join(m.endStub(&j, stub, &j.Replaced), m.put(migrationKey(j.Bucket), j.code))
}

// Description is what a listing does not say about a version.
type Description struct {
	Headers  Headers
	Tags     Tags
	Lock     Lock     // its date may have passed
	Checksum Checksum // optional; a composite one is ignored, because it depends on the parts
}

func (d *Description) code(c *codec.Coder) {
	codeHeaders(c, &d.Headers)
	codeTexts(c, (*map[string]string)(&d.Tags), maxTags, maxTagBytes)
	d.Lock.code(c)
	codeOptionalChecksum(c, &d.Checksum)
}

// describe changes only a stub that is not described yet, so it never undoes a client's change.
func (s *openedStub) describe(d *Description) Result {
	if s.Stub != StubListed {
		return Result{}
	}
	if d == nil {
		return refuse(ErrStub)
	}
	s.Headers, s.Tags, s.Lock, s.Stub = d.Headers, d.Tags, d.Lock, StubDescribed
	if !d.Checksum.Composite && len(d.Checksum.Sum) > 0 {
		s.Checksum = d.Checksum
	}
	return s.b.importLock(&s.Lock)
}

type describeStub struct {
	Stub        stubRef
	Description Description
}

func (*describeStub) kind() commandKind { return kindDescribeStub }
func (x *describeStub) code(c *codec.Coder) {
	x.Stub.code(c)
	x.Description.code(c)
}

func (x *describeStub) apply(m *Machine) (Result, error) {
	s, r, err := m.openStub(x.Stub)
	if refused(r, err) {
		return r, err
	}
	if r := s.describe(&x.Description); r.Code != codeOK {
		return r, nil
	}
	return objectResult(&s.Object, m.putVersion(s.versionRow))
}

// DescribeStub stores the headers, tags and lock of a stub, unless it has them, and returns it. Like
// every change of a stub, it returns ErrStubGone if the version no longer exists or is no stub.
func (r *Catalog) DescribeStub(ctx context.Context, stub Object, d Description) (Object, error) {
	return r.proposeObject(ctx, &describeStub{refOfStub(&stub), d})
}

// Fill gives a stub its bytes.
type Fill struct {
	Content     Content      // must have the size of the stub
	Description *Description // required if the stub is StubListed, and ignored otherwise
	SizeOnly    bool         // the bytes could not be verified against the ETag
}

type fillStub struct {
	Request layout.RequestID
	Stub    stubRef
	Fill
}

func (*fillStub) kind() commandKind { return kindFillStub }
func (x *fillStub) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Stub.code(c)
	x.Content.code(c)
	codePointer(c, &x.Description, (*Description).code)
	c.Bool(&x.SizeOnly)
}

func (x *fillStub) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) { return x.fill(m) })
}

func (x *fillStub) fill(m *Machine) (Result, error) {
	s, r, err := m.openStub(x.Stub)
	if refused(r, err) {
		return r, err
	}
	if r := s.describe(x.Description); r.Code != codeOK {
		return r, nil
	}
	if r, err := m.checkContent(&x.Content, &s.Object); refused(r, err) {
		return r, err
	}
	if s.Size != x.Stub.Size {
		return refuse(ErrInvalid), nil
	}
	if s.Stub = NoStub; x.SizeOnly {
		s.job.SizeOnly++
		err = s.b.traceUnverifiedCopy(&s.job, &s.Object)
	}
	return Result{}, errors.Join(err, s.b.adoptContent(&x.Content), m.putVersion(s.versionRow),
		m.endStub(&s.job, &s.Object, &s.job.Copied), m.put(migrationKey(s.Bucket), s.job.code))
}

// FillStub turns a stub into an ordinary version with the same ID, ETag and time. If a client has
// deleted or overwritten it, the content is not adopted and the error is ErrStubGone.
func (r *Catalog) FillStub(ctx context.Context, stub Object, f Fill) error {
	return r.do(ctx, &fillStub{layout.NewRequestID(), refOfStub(&stub), f})
}

type failStub struct {
	Stub    stubRef
	Failure string
}

func (*failStub) kind() commandKind { return kindFailStub }
func (x *failStub) code(c *codec.Coder) {
	x.Stub.code(c)
	codeFailure(&x.Failure)(c)
}

func (x *failStub) apply(m *Machine) (Result, error) {
	s, r, err := m.openStub(x.Stub)
	if refused(r, err) {
		return r, err
	}
	var before string
	if _, err := m.get(stubKey(&s.Object), codeFailure(&before)); err != nil {
		return Result{}, err
	}
	if before != "" {
		s.job.Failed--
	}
	if x.Failure != "" {
		s.job.Failed++
	}
	return Result{}, errors.Join(m.put(stubKey(&s.Object), codeFailure(&x.Failure)), m.put(migrationKey(s.Bucket), s.job.code))
}

// FailStub records why a stub could not be copied. "" clears that.
func (r *Catalog) FailStub(ctx context.Context, stub Object, failure string) error {
	return r.do(ctx, &failStub{refOfStub(&stub), clip(failure, maxMigrationError)})
}

type dropStub struct{ Stub stubRef }

func (*dropStub) kind() commandKind     { return kindDropStub }
func (x *dropStub) code(c *codec.Coder) { x.Stub.code(c) }

func (x *dropStub) apply(m *Machine) (Result, error) {
	s, r, err := m.openStub(x.Stub)
	if refused(r, err) {
		return r, err
	}
	if r, err := s.b.mayDropStub(s.versionRow); refused(r, err) {
		return r, err
	}
	return Result{}, errors.Join(m.endStub(&s.job, &s.Object, &s.job.Dropped), m.put(migrationKey(s.Bucket), s.job.code),
		s.b.traceEnd(s.Key, s.Version(), s.versionRow, false), s.b.destroy(s.versionRow), s.b.save())
}

// DropStub gives up a stub, even one that is locked at the source: no data of this cluster is lost.
// As after a delete by version ID, the next older version of the key takes its place. Since
// Version8, it returns ErrObjectLocked for a stub that a client has locked here.
func (r *Catalog) DropStub(ctx context.Context, stub Object) error {
	return r.do(ctx, &dropStub{refOfStub(&stub)})
}

// Stub is a version that has not been copied yet.
type Stub struct {
	Object
	Failure string // see FailStub
}

// StubQuery asks for a page of the stubs of a bucket.
type StubQuery struct {
	After  *Object // the last stub of the previous page, which need not exist any more; nil for the start
	Failed bool    // only stubs with a failure
	Limit  int
}

// Stubs lists stubs by key, and newest first within a key. A page shorter than the limit is the last.
func (r *Catalog) Stubs(ctx context.Context, bucket string, q StubQuery) ([]Stub, error) {
	return query(ctx, r, func(rows pebble.Reader) ([]Stub, error) { return listStubs(rows, bucket, q) })
}

func listStubs(rows pebble.Reader, bucket string, q StubQuery) (page []Stub, err error) {
	var j Migration
	if found, err := getRow(rows, migrationKey(bucket), j.code); err != nil || !found {
		return nil, err
	}
	if q.Failed {
		q.Limit = int(min(int64(q.Limit), j.Failed))
	}
	prefix := stubsPrefix(bucket)
	from := prefix
	if q.After != nil {
		from = append(stubKey(&Object{Bucket: bucket, Key: q.After.Key, Seq: q.After.Seq}), 0)
	}
	err = scanRange(rows, from, successor(prefix), func(row, value []byte) error {
		if len(page) >= q.Limit {
			return errStop
		}
		var failure string
		if err := codec.Decode(value, codeFailure(&failure)); err != nil || q.Failed && failure == "" {
			return err
		}
		key, ok := unescape(row[len(prefix):])
		if !ok {
			return codec.ErrMalformed
		}
		seq := ^binary.BigEndian.Uint64(row[len(row)-8:])
		v, err := getVersion(rows, bucket, objectKey(bucket, key))
		if err == nil && (v == nil || v.Seq != seq) {
			v, err = getVersion(rows, bucket, versionKey(bucket, key, seq))
		}
		if v == nil {
			return cmp.Or(err, codec.ErrMalformed)
		}
		page = append(page, Stub{v.Object, failure})
		return nil
	})
	return page, err
}
