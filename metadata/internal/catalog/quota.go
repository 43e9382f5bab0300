package catalog

import (
	"cmp"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// charge is usage as quotas count it, or a change of that.
type charge struct {
	bytes, objects int64
	others         int64 // delete markers and open uploads
	parts          int64 // of open uploads
}

func (u Usage) charge() charge {
	return charge{u.Bytes + u.NoncurrentBytes + u.UploadBytes, u.Objects + u.NoncurrentObjects, u.DeleteMarkers + u.Uploads, u.UploadParts}
}

func (c charge) plus(d charge) charge {
	return charge{c.bytes + d.bytes, c.objects + d.objects, c.others + d.others, c.parts + d.parts}
}

// QuotaError is ErrQuotaExceeded with the limit that was hit. Its text is fit for any client that
// may write to the bucket: it reveals neither the owner nor the usage of other buckets.
type QuotaError struct {
	OfUser  bool // the quota of the bucket's owner, not that of the bucket
	Objects bool // the limit is on objects, not on bytes
	Limit   int64
	Records bool // the limit is one of those in recordquota.go
}

func (e *QuotaError) Error() string {
	quota, unit := "the bucket quota", "bytes"
	if e.OfUser {
		quota = "the bucket owner's user quota"
	}
	if e.Records {
		return fmt.Sprintf("This request would exceed the %d metadata records that %s allows. Remove delete markers and objects, or abort incomplete multipart uploads.", e.Limit, quota)
	}
	if e.Objects {
		unit = "objects"
	}
	return fmt.Sprintf("This request would exceed %s of %d %s. Noncurrent versions and incomplete multipart uploads count too.", quota, e.Limit, unit)
}

// Unwrap returns ErrQuotaExceeded.
func (e *QuotaError) Unwrap() error { return ErrQuotaExceeded }

func (e *QuotaError) code(c *codec.Coder) {
	c.Bool(&e.OfUser)
	c.Bool(&e.Objects)
	c.Size(&e.Limit)
	codeEnd(c, &e.Records, codeFlag8)
}

func refuseQuota(e *QuotaError) (r Result, err error) {
	r = refuse(ErrQuotaExceeded)
	r.Payload, err = codec.Encode(e.code)
	return r, err
}

// exceeded returns the limit that net would raise usage above, or nil. MaxQuota applies where no
// limit is set: copies take no space, so nothing else would keep the counters from overflowing.
func (q Quota) exceeded(used, net charge) *QuotaError {
	if limit := cmp.Or(q.Bytes, MaxQuota); net.bytes > 0 && net.bytes > limit-used.bytes {
		return &QuotaError{Limit: limit}
	}
	if limit := cmp.Or(q.Objects, MaxQuota); net.objects > 0 && net.objects > limit-used.objects {
		return &QuotaError{Objects: true, Limit: limit}
	}
	return nil
}

func (q *UserQuota) exceeded(net charge) *QuotaError {
	e := q.Quota.exceeded(q.charge(), net)
	if e != nil {
		e.OfUser = true
	}
	return e
}

// usageChange is what a command is about to add to the counters of a bucket.
type usageChange struct {
	bucket *bucketState
	delta  Usage
}

// admit refuses changes that together raise the usage of a bucket or its owner above a limit. Call
// it before the first write of a command.
func (m *Machine) admit(changes ...usageChange) (Result, error) {
	if m.meta.version() < Version7 {
		return Result{}, nil
	}
	for _, c := range changes {
		var ofBucket, ofOwner charge
		for _, other := range changes {
			if other.bucket.Name == c.bucket.Name {
				ofBucket = ofBucket.plus(other.delta.charge())
			}
			if other.bucket.Owner == c.bucket.Owner {
				ofOwner = ofOwner.plus(other.delta.charge())
			}
		}
		if e := m.exceeded(c.bucket.Quota, c.bucket.charge(), ofBucket); e != nil {
			return refuseQuota(e)
		}
		if r, err := m.admitOwner(c.bucket.Owner, ofOwner); refused(r, err) {
			return r, err
		}
	}
	return Result{}, nil
}

func (m *Machine) admitOwner(user string, net charge) (Result, error) {
	if !m.limitedUsers[user] {
		return Result{}, nil
	}
	q, err := m.userQuota(user)
	if err != nil {
		return Result{}, err
	}
	if e := m.exceeded(q.Quota, q.charge(), net); e != nil {
		e.OfUser = true
		return refuseQuota(e)
	}
	return Result{}, nil
}
