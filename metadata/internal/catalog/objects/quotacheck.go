package objects

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// PlannedWrite is an object, a part or an append whose data has not arrived yet.
type PlannedWrite struct {
	Bucket, Key string
	Size        int64

	Append bool              // extends the object instead of replacing it
	Upload layout.UploadID   // set for a part
	Part   layout.PartNumber // its number
}

// CheckQuota returns a QuotaError if committing the write now would exceed a quota. A refusal is
// linearizable, but success promises nothing. Without a quota it costs one cache lookup.
func (r *Catalog) CheckQuota(ctx context.Context, w PlannedWrite) error {
	if limited, err := bucketLimited.Local(r.db, &r.limited, w.Bucket); err != nil || !limited {
		return err
	}
	return r.db.Recent(ctx, txn.ErrQuotaExceeded, w.check)
}

// bucketLimited says whether a bucket or its owner has a quota. A RowQuota changes with every
// write, so only setting or removing one counts as a change of BucketTable.
var bucketLimited = txn.CachedQuery[bool]{Table: txn.BucketTable, Absent: nil, Load: func(rows pebble.Reader, name string) (bool, int, error) {
	var b Bucket
	if found, err := txn.GetRow(rows, txn.BucketKey(name), b.Code); err != nil || !found || b.Quota != (Quota{}) {
		return found, 0, err
	}
	limited, err := txn.GetRow(rows, QuotaKey(b.Owner), nil)
	return limited, 0, err
}}

// check leaves every refusal other than that of a quota to the commit.
func (w PlannedWrite) check(rows pebble.Reader) error {
	var b Bucket
	if found, err := txn.GetRow(rows, txn.BucketKey(w.Bucket), b.Code); err != nil || !found {
		return err
	}
	var used UsageRow
	var owner UserQuota
	_, err := txn.GetRow(rows, UsageKey(b.Name), used.Code)
	limited, err2 := txn.GetRow(rows, QuotaKey(b.Owner), owner.Code)
	net, err3 := w.charge(rows, &b)
	if err := errors.Join(err, err2, err3); err != nil {
		return err
	}
	if e := b.Quota.exceeded(used.Charge(), net); e != nil {
		return e
	}
	if e := owner.exceeded(net); limited && e != nil {
		return e
	}
	return nil
}

// charge returns the net change in usage.
func (w PlannedWrite) charge(rows pebble.Reader, b *Bucket) (Charge, error) {
	if w.Upload != (layout.UploadID{}) {
		return w.partCharge(rows)
	}
	net := Charge{Bytes: w.Size, Objects: 1}
	if b.Versioning == VersioningEnabled {
		return net, nil
	}
	old, err := FindVersion(rows, b.Name, w.Key, NullVersion)
	if err != nil || old == nil || old.DeleteMarker {
		return net, err
	}
	if w.Append {
		return Charge{Bytes: w.Size}, nil
	}
	return Charge{Bytes: w.Size - old.Size}, nil
}

func (w PlannedWrite) partCharge(rows pebble.Reader) (Charge, error) {
	var count PartCount
	var old Part
	open, err := txn.GetRow(rows, UploadKey(w.Upload), nil)
	_, err2 := txn.GetRow(rows, CountKey(w.Upload), count.Code)
	_, err3 := txn.GetRow(rows, PartKey(w.Upload, w.Part), old.Code)
	if err := errors.Join(err, err2, err3); err != nil || !open || count.Parts > 0 && !count.Counted {
		return Charge{}, err
	}
	return Charge{Bytes: w.Size - old.Size}, nil
}
