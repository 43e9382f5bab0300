package catalog

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Content is stored data that no object references yet: one part, or all parts of a hidden upload.
// A command gives it to a version whose ETag, time and ID come from another store.
type Content struct {
	ID layout.UploadID // fresh for one part; otherwise that of the hidden upload

	Parts int // how many parts the hidden upload must have; 0 for one part

	// These are only for one part. A hidden upload has its own.
	Part    Part // Number is ignored; Checksum becomes the version's
	DataKey []byte
}

func (x *Content) code(c *codec.Coder) {
	c.Fixed(x.ID[:])
	if codec.Uint(c, &x.Parts, maxParts); x.Parts > 0 {
		return
	}
	x.Part.codeBare(c)
	c.Bytes(&x.DataKey, maxDataKeySize)
	codeOptionalChecksum(c, &x.Part.Checksum)
}

func codeOptionalChecksum(c *codec.Coder, sum *Checksum) {
	present := sum.Algorithm != 0
	if c.Bool(&present); present {
		sum.code(c)
	}
}

// A hidden upload belongs to no bucket, so no client can list or address it, and no feed reports
// it. Its Bucket is "", and its Key is "bucket/key" of the version that it is for. Quotas count only
// those for a replica: a migration's versions are counted from the moment they are indexed.

// HiddenUpload returns the name of a hidden upload for a key.
func HiddenUpload(bucket, key string, id layout.UploadID) UploadRef {
	name := bucket + "/" + key
	return UploadRef{Key: name[:min(len(name), maxKeySize)], ID: id}
}

func (r UploadRef) hidden() bool { return r.Bucket == "" }

// Destination returns the bucket and key that a hidden upload is for.
func (r UploadRef) Destination() (bucket, key string) {
	bucket, key, _ = strings.Cut(r.Key, "/")
	return bucket, key
}

// chargedBucket returns the bucket in whose usage the upload may be.
func (r UploadRef) chargedBucket() string {
	if r.hidden() {
		r.Bucket, _ = r.Destination()
	}
	return r.Bucket
}

// checkContent checks that o can take the content, and sets the ID, size, part count and data key
// of o, and its checksum if the content has one. It writes nothing. The command must remember its
// result (see once), and call adoptContent after its last check.
func (m *Machine) checkContent(x *Content, o *Object) (Result, error) {
	if x.Parts > 0 {
		return m.checkHiddenUpload(x, o)
	}
	x.Part.Number = layout.MinPartNumber
	if used, err := m.used(x.ID); used || err != nil || x.ID == (layout.UploadID{}) || !m.partIsValid(&x.Part) {
		return refuse(ErrInvalid), err
	}
	if !m.attemptMayCommit(x.Part.Layout.Attempt) {
		return refuse(ErrAttemptFenced), nil
	}
	if !m.forgetMoved(&x.Part.Layout) {
		return refuse(ErrSlotsMoved), nil
	}
	o.takeContent(x.ID, x.Part.Size, 1, x.DataKey, x.Part.Checksum)
	return Result{}, nil
}

func (m *Machine) checkHiddenUpload(x *Content, o *Object) (Result, error) {
	var u uploadRow
	if open, err := m.get(uploadKey(x.ID), u.code); err != nil || !open || u.UploadRef != HiddenUpload(o.Bucket, o.Key, x.ID) {
		return refuse(ErrUploadNotFound), err
	}
	parts, err := appendParts(nil, m.batch, x.ID, 0, nil, false, maxParts)
	if err != nil || len(parts) != x.Parts {
		return refuse(ErrPartNotFound), err
	}
	var size int64
	var sums []checksum.Part
	for i := range parts {
		p := &parts[i]
		if size += p.Size; u.Checksum.Algorithm != 0 && p.Checksum.Algorithm == u.Checksum.Algorithm {
			sums = append(sums, checksum.Part{Sum: p.Checksum.Sum, Size: p.Size})
		}
	}
	if size > MaxObjectSize {
		return refuse(ErrObjectTooLarge), nil
	}
	if len(sums) < len(parts) {
		sums = nil
	}
	o.takeContent(x.ID, size, len(parts), u.DataKey, u.Checksum.OfParts(sums))
	return Result{}, nil
}

func (o *Object) takeContent(id layout.UploadID, size int64, parts int, dataKey []byte, sum Checksum) {
	o.ID, o.Size, o.Parts, o.DataKey = id, size, parts, dataKey
	if len(sum.Sum) > 0 {
		o.Checksum = sum
	}
}

// adoptContent makes the parts that checkContent accepted those of one version.
func (b *bucketState) adoptContent(x *Content) error {
	m := b.m
	if x.Parts == 0 {
		part := x.Part
		part.Checksum = Checksum{} // the version has it
		return m.putNewPart(x.ID, &part)
	}
	var u uploadRow
	if err := find(m.batch, uploadKey(x.ID), u.code, codec.ErrMalformed); err != nil {
		return err
	}
	count, err := m.uploadCount(x.ID)
	b.use(Usage{}.minus(count.usage()))
	return errors.Join(err, m.endUpload(&u, doneRow{seq: u.seq}))
}

// abortHiddenUploads aborts those that are in the usage of a bucket which is being deleted.
func (b *bucketState) abortHiddenUploads() error {
	if b.Uploads == 0 {
		return nil
	}
	var open []uploadRow
	err := eachHiddenUpload(b.m.batch, b.Name+"/", func(u uploadRow) error {
		open = append(open, uploadRow{Upload: Upload{UploadRef: u.UploadRef}, seq: u.seq})
		return nil
	})
	for i := 0; i < len(open) && err == nil; i++ {
		var count partCount
		if count, err = b.m.uploadCount(open[i].ID); count.Tracked {
			err = b.abort(&open[i], count)
		}
	}
	return err
}

// eachHiddenUpload visits the hidden uploads whose Key has a prefix.
func eachHiddenUpload(rows pebble.Reader, prefix string, visit func(uploadRow) error) error {
	return scan(rows, append(listingsPrefix(""), prefix...), func(_, value []byte) error {
		var u uploadRow
		if err := codec.Decode(value, func(c *codec.Coder) { c.Fixed(u.ID[:]) }); err != nil {
			return err
		}
		if err := find(rows, uploadKey(u.ID), u.code, codec.ErrMalformed); err != nil {
			return err
		}
		return visit(u)
	})
}

// importLock accepts the lock that a version has in another store. Unlike in acceptLock, its date may have passed.
func (b *bucketState) importLock(l *Lock) Result {
	if l.NotBefore = 0; *l != (Lock{}) && !b.ObjectLock {
		return refuse(ErrLockNotEnabled)
	}
	if l.Mode != 0 && l.Until.After(b.now()) {
		l.NotBefore = b.m.notBefore(b.now(), l.Until)
	}
	return Result{}
}

type createHiddenUpload struct{ Upload Upload }

func (*createHiddenUpload) kind() commandKind { return kindCreateHiddenUpload }
func (x *createHiddenUpload) code(c *codec.Coder) {
	x.Upload.codeBare(c)
	x.Upload.Optional.codeAlone(c)
}

func (x *createHiddenUpload) apply(m *Machine) (Result, error) {
	return m.firmly(refusalKey(x.Upload.ID), func() (Result, error) {
		u := uploadRow{Upload: x.Upload}
		if !u.hidden() || u.ID == (layout.UploadID{}) {
			return refuse(ErrInvalid), nil
		}
		used, err := m.used(u.ID)
		ended, endedErr := m.has(doneKey(u.ID))
		if err := errors.Join(err, endedErr); used || ended || err != nil {
			return Result{}, err // a repeat
		}
		b, r, err := m.openBucket(u.chargedBucket())
		if refused(r, err) {
			return r, err
		}
		return b.openUpload(&u, b.Replica)
	})
}

// CreateHiddenUpload opens an upload that is named by HiddenUpload. CommitPart adds parts of any
// size to it. It ends when a command adopts it as Content, or with AbortUpload.
func (r *Catalog) CreateHiddenUpload(ctx context.Context, u Upload) error {
	return r.do(ctx, &createHiddenUpload{u})
}

// FindHiddenUpload returns an open hidden upload, or ErrUploadNotFound.
func (r *Catalog) FindHiddenUpload(ctx context.Context, ref UploadRef) (Upload, error) {
	return query(ctx, r, func(rows pebble.Reader) (Upload, error) {
		var u uploadRow
		if found, err := getRow(rows, uploadKey(ref.ID), u.code); err != nil || found && u.hidden() && u.UploadRef == ref {
			return u.Upload, err
		}
		return Upload{}, ErrUploadNotFound
	})
}

// IdleHiddenUploads returns the hidden uploads that were created, and got their last part, before a time.
func (r *Catalog) IdleHiddenUploads(ctx context.Context, before time.Time) ([]UploadRef, error) {
	return query(ctx, r, func(rows pebble.Reader) (idle []UploadRef, err error) {
		err = eachHiddenUpload(rows, "", func(u uploadRow) error {
			parts, err := appendParts(nil, rows, u.ID, 0, nil, false, maxParts)
			last := u.Created
			for i := range parts {
				last = later(last, parts[i].Modified)
			}
			if last.Before(before) {
				idle = append(idle, u.UploadRef)
			}
			return err
		})
		return idle, err
	})
}
