package objects

import (
	"cmp"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Charge is usage as quotas count it, or a change of that.
type Charge struct {
	Bytes, Objects int64
	Others         int64 // delete markers and open uploads
	Parts          int64 // of open uploads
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

// exceeded returns the limit that net would raise usage above, or nil. MaxQuota applies where no
// limit is set: copies take no space, so nothing else would keep the counters from overflowing.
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

// Admit refuses changes that together raise the usage of a bucket or its owner above a limit. Call
// it before the first write of a command.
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
