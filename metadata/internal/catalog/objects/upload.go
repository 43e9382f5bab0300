package objects

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A row is a key-value pair in the registry's Pebble database. A node proposes a command again if the outcome is
// unknown, so the log may contain duplicates of a command. A hidden upload is a multipart upload for internal use,
// which clients cannot see.

// UploadRef identifies an upload as a client request does. All three fields must match: an ID that belongs to
// another bucket or key is treated as unknown.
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

// codeBare encodes or decodes the upload without its optional fields.
func (u *Upload) codeBare(c *codec.Coder) {
	u.UploadRef.Code(c)
	c.Time(&u.Created)
	CodeHeaders(c, &u.Headers)
}

// UploadRow is the stored form of an open upload. seq orders uploads by creation.
type UploadRow struct {
	Upload
	seq uint64
	// lateKey is set if the data key is from EncryptUpload, so that some parts may be unencrypted.
	lateKey bool
}

func (u *UploadRow) Code(c *codec.Coder) {
	u.codeBare(c)
	c.Uint(&u.seq)
	if u.Optional.codeEnd(c, &u.lateKey); u.lateKey {
		txn.Needs(c, txn.Version12)
	}
}

func (u *UploadRow) ListingKey() []byte { return ListingKey(u.Bucket, u.Key, u.seq) }

// DoneRow records how an upload ended, so that a duplicate of the command that ended it gets the same result. It
// is kept for one day (txn.AttemptLifetime). A plain PUT has an upload ID too, and also writes a DoneRow.
type DoneRow struct {
	// seq is the upload's UploadRow.seq. It lets a listing of uploads continue from a marker that names this
	// upload, although the upload has ended.
	seq    uint64
	digest [16]byte // the digest of the command that created the object
	// Object is the object that was created. It is nil if the upload was aborted, or if the field put holds the
	// result instead.
	Object *Object
	put    *putOutcome
}

// These are the values of the byte that follows seq in an encoded DoneRow. The byte says which fields come next.
const (
	doneAborted uint8 = 0
	doneObject  uint8 = 1
	donePut     uint8 = 2 // since cluster version 7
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
		c.Fixed(d.digest[:])
		d.Object.Code(c)
	case donePut:
		if c.Decoding {
			d.put = &putOutcome{}
		}
		c.Fixed(d.digest[:])
		d.put.Code(c)
	default:
		c.Fail("ended upload of form %d", form)
	}
}

func UploadKey(id layout.UploadID) []byte { return txn.RowKey(txn.RowUpload, id[:]) }
func DoneKey(id layout.UploadID) []byte   { return txn.RowKey(txn.RowDone, id[:]) }

// CreateUpload is the command that opens a multipart upload.
type CreateUpload struct{ Upload Upload }

func (*CreateUpload) CommandKind() txn.Kind { return txn.KindCreateUpload }
func (x *CreateUpload) Code(c *codec.Coder) {
	x.Upload.codeBare(c)
	x.Upload.Optional.CodeAlone(c)
}

func (x *CreateUpload) Apply(m *Machine) (txn.Result, error) { return x.applyWithin(m, math.MaxInt64) }

func (x *CreateUpload) applyWithin(m *Machine, limit int64) (txn.Result, error) {
	return m.Firmly(txn.RefusalKey(x.Upload.ID), func() (txn.Result, error) { return x.create(m, limit) })
}

func (x *CreateUpload) create(m *Machine, limit int64) (txn.Result, error) {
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
		return txn.Result{}, err // a duplicate that arrives after the upload has ended
	}
	b, r, err := m.OpenBucket(x.Upload.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	if b.Indexing {
		return txn.Refuse(txn.ErrBucketIndexing), nil
	}
	// A bucket that accepts no writes, for example because its change feed is full, must not accept new uploads
	// either. Opening an upload adds no feed entry, but aborting it later adds one, and an abort cannot be
	// refused.
	if why := b.ReadOnly(); why != nil {
		return txn.Refuse(why), nil
	}
	if b.Uploads >= limit {
		return txn.Refuse(txn.ErrTooManyUploads), nil
	}
	row := UploadRow{Upload: x.Upload}
	// The requested object lock is validated here, and not again when the upload is completed. The object
	// therefore gets the lock even if its retention period has ended by then.
	if r := b.acceptLock(&row.Lock); r.Code != txn.CodeOK {
		return r, nil
	}
	return b.openUpload(&row, true)
}

// openUpload writes the rows of a new upload. If `tracked` is true and the cluster version is at least 8, the
// upload counts toward the quotas even before it has any parts. Quotas limit the number of open uploads too; see
// Quota.RecordLimit.
func (b *BucketState) openUpload(u *UploadRow, tracked bool) (txn.Result, error) {
	m := b.M
	if r, err := m.CheckKMSKey(u.DataKey); access.Refused(r, err) {
		return r, err
	}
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
	return txn.Result{}, errors.Join(m.noteKMSKeyUse(&u.Optional), m.Put(UploadKey(u.ID), u.Code), m.Put(u.ListingKey(), func(c *codec.Coder) { c.Fixed(u.ID[:]) }))
}

// AbortUpload is the command that ends an upload without creating an object.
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
	// A hidden upload that is not tracked counts toward no bucket's usage. Do not open its destination bucket,
	// which may have been deleted.
	if u.Hidden() && !count.Tracked {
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

// abort ends an upload, subtracts it from the bucket's usage, and adds its parts to the garbage queue.
func (b *BucketState) abort(u *UploadRow, count PartCount) error {
	b.use(Usage{}.Minus(count.Usage()))
	return errors.Join(b.Save(), b.M.endUpload(u, DoneRow{seq: u.seq}), b.M.DiscardUpload(u.ID))
}

// abortNothing returns the result of aborting an upload that is not open. Such an abort normally succeeds. It
// fails with ErrBucketNotFound only if the upload is not hidden, has no DoneRow, and names a bucket that does not
// exist.
func (m *Machine) abortNothing(ref UploadRef) (txn.Result, error) {
	if ended, err := m.Has(DoneKey(ref.ID)); ended || err != nil || ref.Hidden() {
		return txn.Result{}, err
	}
	if found, err := m.Has(txn.BucketKey(ref.Bucket)); err != nil || !found {
		return txn.Refuse(txn.ErrBucketNotFound), err
	}
	return txn.Result{}, nil
}

// endUpload deletes the rows of an open upload and records how it ended. The part rows remain, because they now
// belong either to the object or to an entry in the garbage queue.
func (m *Machine) endUpload(u *UploadRow, done DoneRow) error {
	return errors.Join(
		m.Delete(UploadKey(u.ID)),
		m.Delete(CountKey(u.ID)),
		m.Delete(u.ListingKey()),
		m.PutFor(txn.AttemptLifetime, DoneKey(u.ID), done.Code),
	)
}

// CreateUpload opens a multipart upload. The caller must put a new ID in u.
func (r *Catalog) CreateUpload(ctx context.Context, u Upload) error {
	u.Optional = r.dropUnsupported(u.Optional)
	return r.db.Do(ctx, &CreateUpload{Upload: u})
}

// AbortUpload ends an upload without creating an object. It also succeeds if the upload does not exist, but may
// return ErrBucketNotFound if the bucket does not exist either.
func (r *Catalog) AbortUpload(ctx context.Context, ref UploadRef) error {
	return r.db.Do(ctx, &AbortUpload{Ref: ref})
}

// Upload returns an open upload, or ErrUploadNotFound.
func (r *Catalog) Upload(ctx context.Context, ref UploadRef) (Upload, error) {
	row, err := txn.Query(ctx, r.db, func(rows pebble.Reader) (UploadRow, error) { return findUpload(rows, ref) })
	return row.Upload, err
}

// UploadOpen is a cheaper form of Upload, for callers that go on to propose a command which itself checks that the
// upload is open. If this node's copy of the registry has the upload, UploadOpen returns it, although that copy
// may lag. If the local read fails for any reason, UploadOpen repeats it as a linearizable read.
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
	return r.Upload(ctx, ref) // a lagging copy cannot prove that the upload does not exist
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
