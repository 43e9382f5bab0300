package catalog

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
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
	if limited, err := bucketLimited.local(r, &r.limited, w.Bucket); err != nil || !limited {
		return err
	}
	return r.recent(ctx, ErrQuotaExceeded, w.check)
}

// bucketLimited says whether a bucket or its owner has a quota. A rowQuota changes with every
// write, so only setting or removing one counts as a change of bucketTable.
var bucketLimited = cachedQuery[bool]{bucketTable, nil, func(rows pebble.Reader, name string) (bool, int, error) {
	var b Bucket
	if found, err := getRow(rows, bucketKey(name), b.code); err != nil || !found || b.Quota != (Quota{}) {
		return found, 0, err
	}
	limited, err := getRow(rows, quotaKey(b.Owner), nil)
	return limited, 0, err
}}

// check leaves every refusal other than that of a quota to the commit.
func (w PlannedWrite) check(rows pebble.Reader) error {
	var b Bucket
	if found, err := getRow(rows, bucketKey(w.Bucket), b.code); err != nil || !found {
		return err
	}
	var used usageRow
	var owner UserQuota
	_, err := getRow(rows, usageKey(b.Name), used.code)
	limited, err2 := getRow(rows, quotaKey(b.Owner), owner.code)
	net, err3 := w.charge(rows, &b)
	if err := errors.Join(err, err2, err3); err != nil {
		return err
	}
	if e := b.Quota.exceeded(used.charge(), net); e != nil {
		return e
	}
	if e := owner.exceeded(net); limited && e != nil {
		return e
	}
	return nil
}

// charge returns the net change in usage.
func (w PlannedWrite) charge(rows pebble.Reader, b *Bucket) (charge, error) {
	if w.Upload != (layout.UploadID{}) {
		return w.partCharge(rows)
	}
	net := charge{bytes: w.Size, objects: 1}
	if b.Versioning == VersioningEnabled {
		return net, nil
	}
	old, err := findVersion(rows, b.Name, w.Key, NullVersion)
	if err != nil || old == nil || old.DeleteMarker {
		return net, err
	}
	if w.Append {
		return charge{bytes: w.Size}, nil
	}
	return charge{bytes: w.Size - old.Size}, nil
}

func (w PlannedWrite) partCharge(rows pebble.Reader) (charge, error) {
	var count partCount
	var old Part
	open, err := getRow(rows, uploadKey(w.Upload), nil)
	_, err2 := getRow(rows, countKey(w.Upload), count.code)
	_, err3 := getRow(rows, partKey(w.Upload, w.Part), old.code)
	if err := errors.Join(err, err2, err3); err != nil || !open || count.Parts > 0 && !count.Counted {
		return charge{}, err
	}
	return charge{bytes: w.Size - old.Size}, nil
}
