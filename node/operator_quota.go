package node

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

// usageReport is what the buckets hold in total, and the state of every quota.
type usageReport struct {
	buckets map[string]metadata.Usage
	largest []string // the buckets that get their own metrics; set by watchUsage
	quotas  []admin.QuotaStatus
}

func (n *Node) readUsage(ctx context.Context) (r usageReport, err error) {
	buckets, _, err := n.registry.Buckets(ctx, metadata.BucketQuery{Limit: math.MaxInt})
	if err != nil {
		return r, err
	}
	usages, err := n.registry.Usages(ctx)
	if err != nil {
		return r, err
	}
	users, err := n.registry.UserQuotas(ctx)
	if err != nil {
		return r, err
	}
	r.buckets = usages
	for _, b := range buckets {
		if b.Quota != (metadata.Quota{}) {
			r.quotas = append(r.quotas, describeBucket(b, usages[b.Name]).QuotaStatus())
		}
	}
	for _, id := range slices.Sorted(maps.Keys(users)) {
		r.quotas = append(r.quotas, userQuota(id, users[id]))
	}
	return r, nil
}

func userQuota(id string, q metadata.UserQuota) admin.QuotaStatus {
	return admin.QuotaStatus{QuotaSubject: admin.QuotaSubject{User: id}, Limit: admin.Quota(q.Quota), UsedBytes: q.Bytes, UsedObjects: q.Objects, OtherRecords: q.OtherRecords}
}

// Quotas implements admin.QuotaService.
func (o operator) Quotas(ctx context.Context) ([]admin.QuotaStatus, error) {
	r, err := o.readUsage(ctx)
	return r.quotas, err
}

// SetQuota implements admin.QuotaService.
func (o operator) SetQuota(ctx context.Context, c admin.QuotaChange) (s admin.QuotaStatus, err error) {
	change := metadata.Quota(c.Apply(admin.Quota{Bytes: metadata.KeepLimit, Objects: metadata.KeepLimit}))
	if c.User != "" {
		s, err = o.setUserQuota(ctx, c.User, change)
	} else {
		s, err = o.setBucketQuota(ctx, c.Bucket, change)
	}
	switch {
	case errors.Is(err, metadata.ErrUserNotFound):
		err = fmt.Errorf(`%w: %.100q; "partctl user list" shows the IDs`, err, c.User)
	case errors.Is(err, metadata.ErrBucketNotFound):
		err = fmt.Errorf("%w: %.100q", err, c.Bucket)
	}
	return s, err
}

func (o operator) setBucketQuota(ctx context.Context, bucket string, change metadata.Quota) (s admin.QuotaStatus, err error) {
	if err := o.registry.ConfigureBucket(ctx, metadata.BucketChange{Bucket: bucket, Quota: &change}); err != nil {
		return s, err
	}
	b, err := o.registry.Bucket(ctx, bucket)
	if err != nil {
		return s, err
	}
	u, err := o.registry.Usage(ctx, b.Name)
	return describeBucket(b, u).QuotaStatus(), err
}

func (o operator) setUserQuota(ctx context.Context, user string, change metadata.Quota) (s admin.QuotaStatus, err error) {
	u, err := o.registry.User(ctx, user)
	if err != nil {
		return s, err
	}
	if u.Restricted && (change.Bytes > 0 || change.Objects > 0) {
		return s, fmt.Errorf("%w: user %q is restricted, so the buckets it creates belong to root and its quota would have no effect; set a quota on the bucket instead", admin.ErrInvalid, u.ID)
	}
	if err := o.registry.SetUserQuota(ctx, u.ID, change); err != nil {
		return s, err
	}
	q, err := o.registry.UserQuota(ctx, u.ID)
	return userQuota(u.ID, q), err
}
