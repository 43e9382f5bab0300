package objects

import (
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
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

func (r *UploadRef) Code(c *codec.Coder) {
	c.String(&r.Bucket, txn.MaxNameSize)
	c.String(&r.Key, txn.MaxKeySize)
	c.Fixed(r.ID[:])
}

// codeBare codes what every upload has.
func (u *Upload) codeBare(c *codec.Coder) {
	u.UploadRef.Code(c)
	c.Time(&u.Created)
	CodeHeaders(c, &u.Headers)
}

// UploadRow is an open upload and its place in creation order.
type UploadRow struct {
	Upload
	seq uint64
}

func (u *UploadRow) Code(c *codec.Coder) {
	u.codeBare(c)
	c.Uint(&u.seq)
	u.Optional.CodeAlone(c)
}

func (u *UploadRow) ListingKey() []byte { return ListingKey(u.Bucket, u.Key, u.seq) }

// DoneRow remembers how an upload ended, for as long as a repeat of the
// command that ended it may come.
type DoneRow struct {
	seq    uint64   // creation order of the upload, for listings that stopped at it
	wish   [16]byte // digest of the command that made the object
	Object *Object  // nil: aborted, or put is set
	put    *putOutcome
}

// What follows the sequence number of a DoneRow.
const (
	doneAborted uint8 = 0
	doneObject  uint8 = 1
	donePut     uint8 = 2 // since Version7
)

func (d *DoneRow) Code(c *codec.Coder) {
	c.Uint(&d.seq)
	form := doneAborted
	if d.Object != nil {
		form = doneObject
	} else if d.put != nil {
		form = donePut
	}
	switch c.Byte(&form); form {
	case doneAborted:
	case doneObject:
		if c.Decoding {
			d.Object = &Object{}
		}
		c.Fixed(d.wish[:])
		d.Object.Code(c)
	case donePut:
		if c.Decoding {
			d.put = &putOutcome{}
		}
		c.Fixed(d.wish[:])
		d.put.Code(c)
	default:
		c.Fail("ended upload of form %d", form)
	}
}

func UploadKey(id layout.UploadID) []byte { return txn.RowKey(txn.RowUpload, id[:]) }
func DoneKey(id layout.UploadID) []byte   { return txn.RowKey(txn.RowDone, id[:]) }

type CreateUpload struct{ Upload Upload }

func (*CreateUpload) CommandKind() txn.Kind { return txn.KindCreateUpload }
func (x *CreateUpload) Code(c *codec.Coder) {
	x.Upload.codeBare(c)
	x.Upload.Optional.CodeAlone(c)
}

func (x *CreateUpload) Apply(m *Machine) (txn.Result, error) {
	return m.Firmly(txn.RefusalKey(x.Upload.ID), func() (txn.Result, error) { return x.create(m) })
}

func (x *CreateUpload) create(m *Machine) (txn.Result, error) {
	id := x.Upload.ID
	if x.Upload.Key == "" {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	var open UploadRow
	if found, err := m.Get(UploadKey(id), open.Code); err != nil {
		return txn.Result{}, err
	} else if found && open.UploadRef != x.Upload.UploadRef {
		return txn.Refuse(txn.ErrInvalid), nil
	} else if found {
		return txn.Result{}, nil
	}
	if ended, err := m.Has(DoneKey(id)); ended || err != nil {
		return txn.Result{}, err // a repeat that comes after the end
	}
	b, r, err := m.OpenBucket(x.Upload.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	if b.Indexing {
		return txn.Refuse(txn.ErrBucketIndexing), nil
	}
	if why := b.ReadOnly(); why != nil { // an abort is always accepted, and adds a feed entry
		return txn.Refuse(why), nil
	}
	row := UploadRow{Upload: x.Upload}
	if r := b.acceptLock(&row.Lock); r.Code != txn.CodeOK { // Complete keeps it, even if its date has passed by then
		return r, nil
	}
	return b.openUpload(&row, true)
}

// openUpload writes the rows of a new upload. With tracked, it counts toward the quotas from Version8 on.
func (b *BucketState) openUpload(u *UploadRow, tracked bool) (txn.Result, error) {
	m := b.M
	if tracked && m.Meta.Version() >= txn.Version8 {
		count := PartCount{Counted: true, Tracked: true}
		if r, err := m.Admit(UsageChange{b, count.Usage()}); access.Refused(r, err) {
			return r, err
		}
		b.use(count.Usage())
		if err := errors.Join(b.Save(), m.Put(CountKey(u.ID), count.Code)); err != nil {
			return txn.Result{}, err
		}
	}
	u.seq = m.NextSequence()
	return txn.Result{}, errors.Join(m.Put(UploadKey(u.ID), u.Code), m.Put(u.ListingKey(), func(c *codec.Coder) { c.Fixed(u.ID[:]) }))
}

type AbortUpload struct{ Ref UploadRef }

func (*AbortUpload) CommandKind() txn.Kind { return txn.KindAbortUpload }
func (x *AbortUpload) Code(c *codec.Coder) { x.Ref.Code(c) }

func (x *AbortUpload) Apply(m *Machine) (txn.Result, error) {
	var u UploadRow
	if open, err := m.Get(UploadKey(x.Ref.ID), u.Code); err != nil {
		return txn.Result{}, err
	} else if !open || u.UploadRef != x.Ref {
		return m.abortNothing(x.Ref)
	}
	count, err := m.UploadCount(u.ID)
	if err != nil {
		return txn.Result{}, err
	}
	if u.Hidden() && !count.Tracked { // its bucket may be gone
		return txn.Result{}, errors.Join(m.endUpload(&u, DoneRow{seq: u.seq}), m.DiscardUpload(u.ID))
	}
	b, r, err := m.OpenBucket(u.ChargedBucket())
	if access.Refused(r, err) {
		return r, err
	}
	if !u.Hidden() {
		err = b.record(FeedEntry{Type: ChangeAbort, Key: u.Key})
	}
	return txn.Result{}, errors.Join(err, b.abort(&u, count))
}

// abort ends an upload that is in the bucket's usage, and discards its parts.
func (b *BucketState) abort(u *UploadRow, count PartCount) error {
	b.use(Usage{}.Minus(count.Usage()))
	return errors.Join(b.Save(), b.M.endUpload(u, DoneRow{seq: u.seq}), b.M.DiscardUpload(u.ID))
}

// abortNothing answers the abort of an upload that is not open: done, if it
// ended or never was, unless there is no bucket either.
func (m *Machine) abortNothing(ref UploadRef) (txn.Result, error) {
	if ended, err := m.Has(DoneKey(ref.ID)); ended || err != nil || ref.Hidden() {
		return txn.Result{}, err
	}
	if found, err := m.Has(txn.BucketKey(ref.Bucket)); err != nil || !found {
		return txn.Refuse(txn.ErrBucketNotFound), err
	}
	return txn.Result{}, nil
}

// endUpload takes an upload out of sight and remembers how it ended. Its part
// rows stay: they are the object's now, or garbage as a whole.
func (m *Machine) endUpload(u *UploadRow, done DoneRow) error {
	return errors.Join(
		m.Delete(UploadKey(u.ID)),
		m.Delete(CountKey(u.ID)),
		m.Delete(u.ListingKey()),
		m.PutFor(txn.AttemptLifetime, DoneKey(u.ID), done.Code),
	)
}

// CreateUpload opens an upload under the fresh ID in u.
func (r *Catalog) CreateUpload(ctx context.Context, u Upload) error {
	u.Optional = r.known(u.Optional)
	return r.db.Do(ctx, &CreateUpload{Upload: u})
}

// AbortUpload ends an upload. It succeeds whether or not the upload exists; only a missing
// bucket is an error.
func (r *Catalog) AbortUpload(ctx context.Context, ref UploadRef) error {
	return r.db.Do(ctx, &AbortUpload{Ref: ref})
}

// Upload finds an open upload.
func (r *Catalog) Upload(ctx context.Context, ref UploadRef) (Upload, error) {
	row, err := txn.Query(ctx, r.db, func(rows pebble.Reader) (UploadRow, error) { return findUpload(rows, ref) })
	return row.Upload, err
}

// UploadOpen is a cheaper Upload for callers whose next step decides again: a positive
// answer may be as old as this node's copy, a negative one is a fact.
func (r *Catalog) UploadOpen(ctx context.Context, ref UploadRef) (u Upload, err error) {
	if err = r.db.Replica.InService(); err == nil {
		err = r.db.View(ctx, func(rows pebble.Reader) error {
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

func findUpload(rows pebble.Reader, ref UploadRef) (u UploadRow, err error) {
	if err := txn.Find(rows, txn.BucketKey(ref.Bucket), nil, txn.ErrBucketNotFound); err != nil {
		return u, err
	}
	if err := txn.Find(rows, UploadKey(ref.ID), u.Code, txn.ErrUploadNotFound); err != nil {
		return u, err
	}
	if u.UploadRef != ref {
		return UploadRow{}, txn.ErrUploadNotFound
	}
	return u, nil
}
