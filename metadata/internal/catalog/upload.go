package catalog

import (
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// UploadRef names an upload the way the wire does. The three must agree: the
// ID of an upload of another key is an unknown upload.
type UploadRef struct {
	Bucket string
	Key    string
	ID     layout.UploadID
}

// Upload is a multipart upload in progress.
type Upload struct {
	UploadRef
	Created time.Time
	Headers Headers
	Optional
}

func (r *UploadRef) code(c *codec.Coder) {
	c.String(&r.Bucket, maxNameSize)
	c.String(&r.Key, maxKeySize)
	c.Fixed(r.ID[:])
}

// codeBare codes what every upload has.
func (u *Upload) codeBare(c *codec.Coder) {
	u.UploadRef.code(c)
	c.Time(&u.Created)
	codeHeaders(c, &u.Headers)
}

// uploadRow is an open upload and its place in creation order.
type uploadRow struct {
	Upload
	seq uint64
}

func (u *uploadRow) code(c *codec.Coder) {
	u.codeBare(c)
	c.Uint(&u.seq)
	u.Optional.codeAlone(c)
}

func (u *uploadRow) listingKey() []byte { return listingKey(u.Bucket, u.Key, u.seq) }

// doneRow remembers how an upload ended, for as long as a repeat of the
// command that ended it may come.
type doneRow struct {
	seq    uint64   // creation order of the upload, for listings that stopped at it
	wish   [16]byte // digest of the command that made the object
	object *Object  // nil: aborted, or put is set
	put    *putOutcome
}

// What follows the sequence number of a doneRow.
const (
	doneAborted uint8 = 0
	doneObject  uint8 = 1
	donePut     uint8 = 2 // since Version7
)

func (d *doneRow) code(c *codec.Coder) {
	c.Uint(&d.seq)
	form := doneAborted
	if d.object != nil {
		form = doneObject
	} else if d.put != nil {
		form = donePut
	}
	switch c.Byte(&form); form {
	case doneAborted:
	case doneObject:
		if c.Decoding {
			d.object = &Object{}
		}
		c.Fixed(d.wish[:])
		d.object.code(c)
	case donePut:
		if c.Decoding {
			d.put = &putOutcome{}
		}
		c.Fixed(d.wish[:])
		d.put.code(c)
	default:
		c.Fail("ended upload of form %d", form)
	}
}

func uploadKey(id layout.UploadID) []byte { return rowKey(rowUpload, id[:]) }
func doneKey(id layout.UploadID) []byte   { return rowKey(rowDone, id[:]) }

type createUpload struct{ Upload Upload }

func (*createUpload) kind() commandKind { return kindCreateUpload }
func (x *createUpload) code(c *codec.Coder) {
	x.Upload.codeBare(c)
	x.Upload.Optional.codeAlone(c)
}

func (x *createUpload) apply(m *Machine) (Result, error) {
	return m.firmly(refusalKey(x.Upload.ID), func() (Result, error) { return x.create(m) })
}

func (x *createUpload) create(m *Machine) (Result, error) {
	id := x.Upload.ID
	if x.Upload.Key == "" {
		return refuse(ErrInvalid), nil
	}
	var open uploadRow
	if found, err := m.get(uploadKey(id), open.code); err != nil {
		return Result{}, err
	} else if found && open.UploadRef != x.Upload.UploadRef {
		return refuse(ErrInvalid), nil
	} else if found {
		return Result{}, nil
	}
	if ended, err := m.has(doneKey(id)); ended || err != nil {
		return Result{}, err // a repeat that comes after the end
	}
	b, r, err := m.openBucket(x.Upload.Bucket)
	if refused(r, err) {
		return r, err
	}
	if b.Indexing {
		return refuse(ErrBucketIndexing), nil
	}
	if why := b.ReadOnly(); why != nil { // an abort is always accepted, and adds a feed entry
		return refuse(why), nil
	}
	row := uploadRow{Upload: x.Upload}
	if r := b.acceptLock(&row.Lock); r.Code != codeOK { // Complete keeps it, even if its date has passed by then
		return r, nil
	}
	return b.openUpload(&row, true)
}

// openUpload writes the rows of a new upload. With tracked, it counts toward the quotas from Version8 on.
func (b *bucketState) openUpload(u *uploadRow, tracked bool) (Result, error) {
	m := b.m
	if tracked && m.meta.version() >= Version8 {
		count := partCount{Counted: true, Tracked: true}
		if r, err := m.admit(usageChange{b, count.usage()}); refused(r, err) {
			return r, err
		}
		b.use(count.usage())
		if err := errors.Join(b.save(), m.put(countKey(u.ID), count.code)); err != nil {
			return Result{}, err
		}
	}
	u.seq = m.nextSequence()
	return Result{}, errors.Join(m.put(uploadKey(u.ID), u.code), m.put(u.listingKey(), func(c *codec.Coder) { c.Fixed(u.ID[:]) }))
}

type abortUpload struct{ Ref UploadRef }

func (*abortUpload) kind() commandKind     { return kindAbortUpload }
func (x *abortUpload) code(c *codec.Coder) { x.Ref.code(c) }

func (x *abortUpload) apply(m *Machine) (Result, error) {
	var u uploadRow
	if open, err := m.get(uploadKey(x.Ref.ID), u.code); err != nil {
		return Result{}, err
	} else if !open || u.UploadRef != x.Ref {
		return m.abortNothing(x.Ref)
	}
	count, err := m.uploadCount(u.ID)
	if err != nil {
		return Result{}, err
	}
	if u.hidden() && !count.Tracked { // its bucket may be gone
		return Result{}, errors.Join(m.endUpload(&u, doneRow{seq: u.seq}), m.discardUpload(u.ID))
	}
	b, r, err := m.openBucket(u.chargedBucket())
	if refused(r, err) {
		return r, err
	}
	if !u.hidden() {
		err = b.record(FeedEntry{Type: ChangeAbort, Key: u.Key})
	}
	return Result{}, errors.Join(err, b.abort(&u, count))
}

// abort ends an upload that is in the bucket's usage, and discards its parts.
func (b *bucketState) abort(u *uploadRow, count partCount) error {
	b.use(Usage{}.minus(count.usage()))
	return errors.Join(b.save(), b.m.endUpload(u, doneRow{seq: u.seq}), b.m.discardUpload(u.ID))
}

// abortNothing answers the abort of an upload that is not open: done, if it
// ended or never was, unless there is no bucket either.
func (m *Machine) abortNothing(ref UploadRef) (Result, error) {
	if ended, err := m.has(doneKey(ref.ID)); ended || err != nil || ref.hidden() {
		return Result{}, err
	}
	if found, err := m.has(bucketKey(ref.Bucket)); err != nil || !found {
		return refuse(ErrBucketNotFound), err
	}
	return Result{}, nil
}

// endUpload takes an upload out of sight and remembers how it ended. Its part
// rows stay: they are the object's now, or garbage as a whole.
func (m *Machine) endUpload(u *uploadRow, done doneRow) error {
	return errors.Join(
		m.delete(uploadKey(u.ID)),
		m.delete(countKey(u.ID)),
		m.delete(u.listingKey()),
		m.putFor(AttemptLifetime, doneKey(u.ID), done.code),
	)
}

// CreateUpload opens an upload under the fresh ID in u.
func (r *Catalog) CreateUpload(ctx context.Context, u Upload) error {
	u.Optional = r.known(u.Optional)
	return r.do(ctx, &createUpload{Upload: u})
}

// AbortUpload ends an upload. It succeeds whether or not the upload exists; only a missing
// bucket is an error.
func (r *Catalog) AbortUpload(ctx context.Context, ref UploadRef) error {
	return r.do(ctx, &abortUpload{Ref: ref})
}

// Upload finds an open upload.
func (r *Catalog) Upload(ctx context.Context, ref UploadRef) (Upload, error) {
	row, err := query(ctx, r, func(rows pebble.Reader) (uploadRow, error) { return findUpload(rows, ref) })
	return row.Upload, err
}

// UploadOpen is a cheaper Upload for callers whose next step decides again: a positive
// answer may be as old as this node's copy, a negative one is a fact.
func (r *Catalog) UploadOpen(ctx context.Context, ref UploadRef) (u Upload, err error) {
	if err = r.replica.InService(); err == nil {
		err = r.view(ctx, func(rows pebble.Reader) error {
			row, err := findUpload(rows, ref)
			u = row.Upload
			return err
		})
	}
	if err == nil {
		return u, nil
	}
	return r.Upload(ctx, ref) // only the cluster can say that it is not there
}

func findUpload(rows pebble.Reader, ref UploadRef) (u uploadRow, err error) {
	if err := find(rows, bucketKey(ref.Bucket), nil, ErrBucketNotFound); err != nil {
		return u, err
	}
	if err := find(rows, uploadKey(ref.ID), u.code, ErrUploadNotFound); err != nil {
		return u, err
	}
	if u.UploadRef != ref {
		return uploadRow{}, ErrUploadNotFound
	}
	return u, nil
}
