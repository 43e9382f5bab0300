package objects

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A hidden upload is a multipart upload for internal use. It collects the parts for one object version, which is
// called its destination. That version later takes over ("adopts") the parts. The upload belongs to no bucket, so
// clients cannot list or address it, and no change feed reports it. Its Bucket is "", and its Key is the
// "bucket/key" of its destination.
//
// A hidden upload counts toward quotas only if its destination is in a replica, a read-only bucket that
// replication fills from another cluster. The hidden uploads of a migration need not count, because the size of
// each version was already added to the bucket's usage when the migration listed it.

// Content is stored data that no object references yet: either a single part, or all parts of a hidden upload.
// Migration and replication use it to attach data to a version whose ETag, time and ID come from another object
// store. The PutParts command uses it for a PUT that is too large for one part.
type Content struct {
	ID layout.UploadID // for a single part, a new ID to store its part record under; for a hidden upload, that upload's ID

	Parts int // how many parts the hidden upload must have; 0 for a single part

	// These fields are used only for a single part. DataKey is the encrypted form of the key that encrypts the
	// data. A hidden upload stores its own parts and data key.
	Part    Part // Part.Number is ignored, and Part.Checksum becomes the checksum of the version
	DataKey []byte
}

func (x *Content) Code(c *codec.Coder) {
	c.Fixed(x.ID[:])
	if codec.Uint(c, &x.Parts, txn.MaxParts); x.Parts > 0 {
		return
	}
	x.Part.codeBare(c)
	CodeDataKey(c, &x.DataKey)
	CodeOptionalChecksum(c, &x.Part.Checksum)
}

func CodeOptionalChecksum(c *codec.Coder, sum *Checksum) {
	present := sum.Algorithm != 0
	if c.Bool(&present); present {
		sum.Code(c)
	}
}

// HiddenUpload returns the UploadRef of a hidden upload whose destination is the given bucket and key.
func HiddenUpload(bucket, key string, id layout.UploadID) UploadRef {
	name := bucket + "/" + key
	return UploadRef{Key: name[:min(len(name), txn.MaxKeySize)], ID: id}
}

func (r UploadRef) Hidden() bool { return r.Bucket == "" }

// Destination returns the bucket and key that a hidden upload is for.
func (r UploadRef) Destination() (bucket, key string) {
	bucket, key, _ = strings.Cut(r.Key, "/")
	return bucket, key
}

// ChargedBucket returns the bucket whose usage the upload counts toward. For a hidden upload it always returns the
// destination bucket, although only some hidden uploads count toward usage (see PartCount.Tracked).
func (r UploadRef) ChargedBucket() string {
	if r.Hidden() {
		r.Bucket, _ = r.Destination()
	}
	return r.Bucket
}

// CheckContent checks that x can become the data of o. It sets the ID, size, part count and data key of o, and
// also the checksum of o if x has a checksum. It writes nothing to the registry.
//
// The calling command must call AdoptContent once all of its own checks have passed. CheckContent does not
// recognize a duplicate of that command, so the command must also be wrapped in txn.Machine.Once.
func (m *Machine) CheckContent(x *Content, o *Object) (txn.Result, error) {
	if x.Parts > 0 {
		return m.checkHiddenUpload(x, o)
	}
	x.Part.Number = layout.MinPartNumber
	if used, err := m.uploadIDInUse(x.ID); used || err != nil || x.ID == (layout.UploadID{}) || !m.PartIsValid(&x.Part) {
		return txn.Refuse(txn.ErrInvalid), err
	}
	if !m.AttemptMayCommit(x.Part.Layout.Attempt) {
		return txn.Refuse(txn.ErrAttemptFenced), nil
	}
	if !m.ForgetMoved(&x.Part.Layout) {
		return txn.Refuse(txn.ErrSlotsMoved), nil
	}
	o.takeContent(x.ID, x.Part.Size, 1, x.DataKey, x.Part.Checksum)
	return m.CheckKMSKey(o.DataKey)
}

func (m *Machine) checkHiddenUpload(x *Content, o *Object) (txn.Result, error) {
	var u UploadRow
	if open, err := m.Get(UploadKey(x.ID), u.Code); err != nil || !open || u.UploadRef != HiddenUpload(o.Bucket, o.Key, x.ID) {
		return txn.Refuse(txn.ErrUploadNotFound), err
	}
	parts, err := AppendParts(nil, m.Batch, x.ID, 0, nil, false, txn.MaxParts)
	if err != nil || len(parts) != x.Parts {
		return txn.Refuse(txn.ErrPartNotFound), err
	}
	var size int64
	var sums []checksum.Part
	for i := range parts {
		p := &parts[i]
		if size += p.Size; u.Checksum.Algorithm != 0 && p.Checksum.Algorithm == u.Checksum.Algorithm {
			sums = append(sums, checksum.Part{Sum: p.Checksum.Sum, Size: p.Size})
		}
	}
	if size > txn.MaxObjectSize {
		return txn.Refuse(txn.ErrObjectTooLarge), nil
	}
	if len(sums) < len(parts) {
		sums = nil
	}
	o.takeContent(x.ID, size, len(parts), u.DataKey, u.Checksum.OfParts(sums))
	return m.CheckKMSKey(o.DataKey)
}

func (o *Object) takeContent(id layout.UploadID, size int64, parts int, dataKey []byte, sum Checksum) {
	o.ID, o.Size, o.Parts, o.DataKey = id, size, parts, dataKey
	if len(sum.Sum) > 0 {
		o.Checksum = sum
	}
}

// AdoptContent completes the transfer of x to the version that was passed to CheckContent. For a single part, it
// writes the part record. For a hidden upload, it ends the upload and keeps the part records, which the version
// references by the upload's ID.
func (b *BucketState) AdoptContent(x *Content) error {
	m := b.M
	if x.Parts == 0 {
		part := x.Part
		part.Checksum = Checksum{} // the checksum is stored with the version instead
		return m.PutNewPart(x.ID, &part)
	}
	var u UploadRow
	if err := txn.Find(m.Batch, UploadKey(x.ID), u.Code, codec.ErrMalformed); err != nil {
		return err
	}
	count, err := m.UploadCount(x.ID)
	b.use(Usage{}.Minus(count.Usage()))
	return errors.Join(err, m.endUpload(&u, DoneRow{seq: u.seq}))
}

// AbortHiddenUploads aborts the hidden uploads that count toward the usage of b. It is called when the bucket is
// deleted.
func (b *BucketState) AbortHiddenUploads() error {
	if b.Uploads == 0 {
		return nil
	}
	var open []UploadRow
	err := eachHiddenUpload(b.M.Batch, b.Name+"/", func(u UploadRow) error {
		open = append(open, UploadRow{Upload: Upload{UploadRef: u.UploadRef}, seq: u.seq})
		return nil
	})
	for i := 0; i < len(open) && err == nil; i++ {
		var count PartCount
		if count, err = b.M.UploadCount(open[i].ID); count.Tracked {
			err = b.abort(&open[i], count)
		}
	}
	return err
}

// eachHiddenUpload visits the hidden uploads whose Key begins with the given prefix.
func eachHiddenUpload(rows pebble.Reader, prefix string, visit func(UploadRow) error) error {
	return txn.Scan(rows, append(ListingsPrefix(""), prefix...), func(_, value []byte) error {
		var u UploadRow
		if err := codec.Decode(value, func(c *codec.Coder) { c.Fixed(u.ID[:]) }); err != nil {
			return err
		}
		if err := txn.Find(rows, UploadKey(u.ID), u.Code, codec.ErrMalformed); err != nil {
			return err
		}
		return visit(u)
	})
}

// ImportLock validates the S3 Object Lock state that a version has in another object store. It also sets
// l.NotBefore, the end of the retention on the state machine's monotonic clock. Unlike acceptLock, which validates
// the locks that clients request, it accepts a retain-until date in the past.
func (b *BucketState) ImportLock(l *Lock) txn.Result {
	if l.NotBefore = 0; *l != (Lock{}) && !b.ObjectLock {
		return txn.Refuse(txn.ErrLockNotEnabled)
	}
	if l.Mode != 0 && l.Until.After(b.Now()) {
		l.NotBefore = b.M.notBefore(b.Now(), l.Until)
	}
	return txn.Result{}
}

// CreateHiddenUpload is the command that opens a hidden upload.
type CreateHiddenUpload struct{ Upload Upload }

func (*CreateHiddenUpload) CommandKind() txn.Kind { return txn.KindCreateHiddenUpload }
func (x *CreateHiddenUpload) Code(c *codec.Coder) {
	x.Upload.codeBare(c)
	x.Upload.Optional.CodeAlone(c)
}

func (x *CreateHiddenUpload) Apply(m *Machine) (txn.Result, error) {
	return m.Firmly(txn.RefusalKey(x.Upload.ID), func() (txn.Result, error) {
		u := UploadRow{Upload: x.Upload}
		if !u.Hidden() || u.ID == (layout.UploadID{}) {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		used, err := m.uploadIDInUse(u.ID)
		ended, endedErr := m.Has(DoneKey(u.ID))
		if err := errors.Join(err, endedErr); used || ended || err != nil {
			return txn.Result{}, err // a duplicate of an earlier command
		}
		b, r, err := m.OpenBucket(u.ChargedBucket())
		if access.Refused(r, err) {
			return r, err
		}
		return b.openUpload(&u, b.Replica)
	})
}

// CreateHiddenUpload opens a hidden upload, whose UploadRef must come from HiddenUpload. CommitPart adds parts to
// it, and they have no minimum size. The upload ends when a command adopts it as Content, or with AbortUpload.
func (r *Catalog) CreateHiddenUpload(ctx context.Context, u Upload) error {
	return r.db.Do(ctx, &CreateHiddenUpload{u})
}

// FindHiddenUpload returns an open hidden upload, or ErrUploadNotFound.
func (r *Catalog) FindHiddenUpload(ctx context.Context, ref UploadRef) (Upload, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (Upload, error) {
		var u UploadRow
		if found, err := txn.GetRow(rows, UploadKey(ref.ID), u.Code); err != nil || found && u.Hidden() && u.UploadRef == ref {
			return u.Upload, err
		}
		return Upload{}, txn.ErrUploadNotFound
	})
}

// HiddenUploads returns the open hidden uploads whose content is meant for a bucket.
func (r *Catalog) HiddenUploads(ctx context.Context, bucket string) ([]UploadRef, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (open []UploadRef, err error) {
		err = eachHiddenUpload(rows, bucket+"/", func(u UploadRow) error {
			open = append(open, u.UploadRef)
			return nil
		})
		return open, err
	})
}

// IdleHiddenUploads returns the hidden uploads that appear to be abandoned. These are:
//
//   - uploads whose last activity (their creation or their newest part) is earlier than the given time;
//   - uploads that hold the body of a large PUT (see PutParts), if the node that wrote their last part has since
//     restarted or left the cluster. Only the process that was receiving the PUT could have finished them.
func (r *Catalog) IdleHiddenUploads(ctx context.Context, before time.Time) ([]UploadRef, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (idle []UploadRef, err error) {
		fence, err := topology.ReadFence(rows)
		if err != nil {
			return nil, err
		}
		err = eachHiddenUpload(rows, "", func(u UploadRow) error {
			parts, err := AppendParts(nil, rows, u.ID, 0, nil, false, txn.MaxParts)
			last := u.Created
			for i := range parts {
				last = txn.Later(last, parts[i].Modified)
			}
			_, put := u.Headers[SplitPutHeader]
			if last.Before(before) || put && len(parts) > 0 && fence.Ended(parts[len(parts)-1].Layout.Attempt.Incarnation()) {
				idle = append(idle, u.UploadRef)
			}
			return err
		})
		return idle, err
	})
}
