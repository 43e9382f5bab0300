package objects

import (
	"cmp"
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Buckets and users can have a Quota, which limits bytes and objects. A user's quota applies to the sum of the
// buckets that the user owns. In this file, a "record" is anything that takes up space in the registry: an object
// version, a delete marker, an open upload or a part of an open upload.

// Charge is the usage that counts toward a quota, or a change in that usage.
type Charge struct {
	Bytes, Objects int64
	Others         int64 // delete markers and open uploads
	Parts          int64 // parts of open uploads
}

func (u Usage) Charge() Charge {
	return Charge{u.Bytes + u.NoncurrentBytes + u.UploadBytes, u.Objects + u.NoncurrentObjects, u.DeleteMarkers + u.Uploads, u.UploadParts}
}

func (c Charge) Plus(d Charge) Charge {
	return Charge{c.Bytes + d.Bytes, c.Objects + d.Objects, c.Others + d.Others, c.Parts + d.Parts}
}

func refuseQuota(e *txn.QuotaError) (r txn.Result, err error) {
	r = txn.Refuse(txn.ErrQuotaExceeded)
	r.Payload, err = codec.Encode(e.Code)
	return r, err
}

// exceeded returns an error if a change in usage (`net`), added to the current usage (`used`), would exceed a
// limit of q. A change that does not increase the usage is always allowed.
//
// A limit that q does not set defaults to the very large value MaxQuota, so that the usage counters cannot
// overflow. Without that default, the usage could grow far beyond the capacity of the drives, because a copy of an
// object counts toward the usage but shares the original's data.
func (q Quota) exceeded(used, net Charge) *txn.QuotaError {
	if limit := cmp.Or(q.Bytes, MaxQuota); net.Bytes > 0 && net.Bytes > limit-used.Bytes {
		return &txn.QuotaError{Limit: limit}
	}
	if limit := cmp.Or(q.Objects, MaxQuota); net.Objects > 0 && net.Objects > limit-used.Objects {
		return &txn.QuotaError{Objects: true, Limit: limit}
	}
	return nil
}

func (q *UserQuota) exceeded(net Charge) *txn.QuotaError {
	e := q.Quota.exceeded(q.Charge(), net)
	if e != nil {
		e.OfUser = true
	}
	return e
}

// UsageChange is what a command is about to add to the counters of a bucket.
type UsageChange struct {
	Bucket *BucketState
	Delta  Usage
}

// Admit returns a refusal if the changes together would raise the usage of a bucket or its owner above a quota.
// Call it before the first write of a command, because a refusal does not roll back writes.
func (m *Machine) Admit(changes ...UsageChange) (txn.Result, error) {
	if m.Meta.Version() < txn.Version7 {
		return txn.Result{}, nil
	}
	for _, c := range changes {
		var ofBucket, ofOwner Charge
		for _, other := range changes {
			if other.Bucket.Name == c.Bucket.Name {
				ofBucket = ofBucket.Plus(other.Delta.Charge())
			}
			if other.Bucket.Owner == c.Bucket.Owner {
				ofOwner = ofOwner.Plus(other.Delta.Charge())
			}
		}
		if e := m.exceeded(c.Bucket.Quota, c.Bucket.Charge(), ofBucket); e != nil {
			return refuseQuota(e)
		}
		if r, err := m.admitOwner(c.Bucket.Owner, ofOwner); access.Refused(r, err) {
			return r, err
		}
	}
	return txn.Result{}, nil
}

func (m *Machine) admitOwner(user string, net Charge) (txn.Result, error) {
	if !m.limitedUsers[user] {
		return txn.Result{}, nil
	}
	q, err := m.userQuota(user)
	if err != nil {
		return txn.Result{}, err
	}
	if e := m.exceeded(q.Quota, q.Charge(), net); e != nil {
		e.OfUser = true
		return refuseQuota(e)
	}
	return txn.Result{}, nil
}

// Delete markers, open uploads, their parts and empty objects use space in the registry, but count few or no bytes
// toward a quota. From cluster version 8 on, every quota therefore also limits the number of these records. The
// constants must not change, because all nodes must reach the same decisions.
const (
	baseRecords = 256 // the number of records that even the smallest quota allows
	// A quota that limits only bytes allows one additional record for every bytesPerRecord bytes of its limit.
	bytesPerRecord = 256
	// If a quota limits bytes, open uploads may have txn.MaxParts parts in total, plus one for every bytesPerPart
	// bytes of the limit.
	bytesPerPart = 64 << 10
)

// RecordLimit returns how many versions, delete markers and open uploads the quota allows together, or 0 if there
// is no quota. If the quota limits the number of objects, the result includes two records for each allowed object:
// one for the object, and one for a delete marker that hides it.
func (q Quota) RecordLimit() int64 {
	switch {
	case q.Objects > 0:
		return baseRecords + 2*q.Objects
	case q.Bytes > 0:
		return baseRecords + q.Bytes/bytesPerRecord
	}
	return 0
}

// exceeded is like Quota.exceeded, but also checks the limits on the number of records.
func (m *Machine) exceeded(q Quota, used, net Charge) *txn.QuotaError {
	if e := q.exceeded(used, net); e != nil || m.Meta.Version() < txn.Version8 {
		return e
	}
	added := net.Objects + net.Others
	if limit := q.RecordLimit(); limit > 0 && added > 0 && used.Objects+used.Others+added > limit {
		return &txn.QuotaError{Records: true, Limit: limit}
	}
	if limit := int64(txn.MaxParts) + q.Bytes/bytesPerPart; q.Bytes > 0 && net.Parts > 0 && used.Parts+net.Parts > limit {
		return &txn.QuotaError{Records: true, Limit: limit}
	}
	return nil
}

// AdmitMarker checks the quotas for a new delete marker. `hidden` is the key's current version, which the marker
// would hide, or nil if there is none. If that version is an object rather than another delete marker, the new
// marker is always accepted, so that an object can be deleted even if the quota is used up.
func (b *BucketState) AdmitMarker(hidden *VersionRow, delta Usage) (txn.Result, error) {
	if hidden != nil && !hidden.DeleteMarker {
		return txn.Result{}, nil
	}
	return b.M.Admit(UsageChange{b, delta})
}

// PlannedWrite describes a write whose data has not arrived yet. The write stores an object, uploads a part, or
// appends to an object.
type PlannedWrite struct {
	Bucket, Key string
	Size        int64

	Append bool              // extends the object instead of replacing it
	Upload layout.UploadID   // the multipart upload that the part belongs to; zero unless the write is a part
	Part   layout.PartNumber // the part's number
}

// CheckQuota returns a QuotaError if committing the write now would exceed a quota's limit on bytes or objects. It
// lets a node refuse a write before the node reads the body. A refusal is confirmed with a linearizable read.
// Success does not guarantee that the commit will be accepted. If neither the bucket nor its owner has a quota,
// the call costs one cache lookup.
func (r *Catalog) CheckQuota(ctx context.Context, w PlannedWrite) error {
	if limited, err := bucketLimited.Local(r.db, &r.limited, w.Bucket); err != nil || !limited {
		return err
	}
	return r.db.Recent(ctx, txn.ErrQuotaExceeded, w.check)
}

// bucketLimited is the cached query for whether a bucket or its owner has a quota.
//
// A user's quota and usage share one row (txn.RowQuota), which changes with every object write. The cache would be
// useless if each such change invalidated it, so writing that row does not. Instead, PutUserQuota and
// DeleteUserQuota invalidate the cache explicitly when they set or remove a user's quota.
var bucketLimited = txn.CachedQuery[bool]{Table: txn.BucketTable, Absent: nil, Load: func(rows pebble.Reader, name string) (bool, int, error) {
	var b Bucket
	if found, err := txn.GetRow(rows, txn.BucketKey(name), b.Code); err != nil || !found || b.Quota != (Quota{}) {
		return found, 0, err
	}
	limited, err := txn.GetRow(rows, QuotaKey(b.Owner), nil)
	return limited, 0, err
}}

// check returns a QuotaError if the write would exceed a quota's limit on bytes or objects. It ignores other
// problems, such as a missing bucket, because the command that commits the write reports them.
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
