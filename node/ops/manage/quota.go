package manage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Usage is what the buckets hold in total, and the state of every quota.
type Usage struct {
	Buckets map[string]metadata.Usage
	Quotas  []admin.QuotaStatus
}

// ReadUsage reads the usage of all buckets and quotas.
func (o *Operator) ReadUsage(ctx context.Context) (r Usage, err error) {
	buckets, _, err := o.Registry.Buckets(ctx, metadata.BucketQuery{Limit: math.MaxInt})
	if err != nil {
		return r, err
	}
	usages, err := o.Registry.Usages(ctx)
	if err != nil {
		return r, err
	}
	users, err := o.Registry.UserQuotas(ctx)
	if err != nil {
		return r, err
	}
	r.Buckets = usages
	for _, b := range buckets {
		if b.Quota != (metadata.Quota{}) {
			r.Quotas = append(r.Quotas, describeBucket(b, usages[b.Name]).QuotaStatus())
		}
	}
	for _, id := range slices.Sorted(maps.Keys(users)) {
		r.Quotas = append(r.Quotas, userQuota(id, users[id]))
	}
	return r, nil
}

func userQuota(id string, q metadata.UserQuota) admin.QuotaStatus {
	return admin.QuotaStatus{QuotaSubject: admin.QuotaSubject{User: id}, Limit: admin.Quota(q.Quota), UsedBytes: q.Bytes, UsedObjects: q.Objects, OtherRecords: q.OtherRecords}
}

// Quotas lists the buckets that have a quota by name, and then the users by ID.
func (o *Operator) Quotas(ctx context.Context) ([]admin.QuotaStatus, error) {
	r, err := o.ReadUsage(ctx)
	return r.Quotas, err
}

// SetQuota changes limits, and returns the quota with its current usage.
func (o *Operator) SetQuota(ctx context.Context, c admin.QuotaChange) (s admin.QuotaStatus, err error) {
	change := metadata.Quota(c.Apply(admin.Quota{Bytes: metadata.KeepLimit, Objects: metadata.KeepLimit}))
	if c.User != "" {
		s, err = o.setUserQuota(ctx, c.User, change)
	} else {
		s, err = o.setBucketQuota(ctx, c.Bucket, change)
	}
	if errors.Is(err, metadata.ErrUserNotFound) {
		err = fmt.Errorf(`%w: %.100q; "partctl user list" shows the IDs`, err, c.User)
	}
	return s, namingBucket(err, c.Bucket)
}

func (o *Operator) setBucketQuota(ctx context.Context, bucket string, change metadata.Quota) (s admin.QuotaStatus, err error) {
	if err := o.Registry.ConfigureBucket(ctx, metadata.BucketChange{Bucket: bucket, Quota: &change}); err != nil {
		return s, err
	}
	b, err := o.Registry.Bucket(ctx, bucket)
	if err != nil {
		return s, err
	}
	u, err := o.Registry.Usage(ctx, b.Name)
	return describeBucket(b, u).QuotaStatus(), err
}

func (o *Operator) setUserQuota(ctx context.Context, user string, change metadata.Quota) (s admin.QuotaStatus, err error) {
	u, err := o.Registry.User(ctx, user)
	if err != nil {
		return s, err
	}
	if u.Restricted && (change.Bytes > 0 || change.Objects > 0) {
		return s, fmt.Errorf("%w: user %q is restricted, so the buckets it creates belong to root and its quota would have no effect; set a quota on the bucket instead", admin.ErrInvalid, u.ID)
	}
	if err := o.Registry.SetUserQuota(ctx, u.ID, change); err != nil {
		return s, err
	}
	q, err := o.Registry.UserQuota(ctx, u.ID)
	return userQuota(u.ID, q), err
}
