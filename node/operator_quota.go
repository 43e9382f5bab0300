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
	buckets []metadata.Usage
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
	r.buckets = slices.Collect(maps.Values(usages))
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
	return admin.QuotaStatus{QuotaSubject: admin.QuotaSubject{User: id}, Limit: admin.Quota(q.Quota), UsedBytes: q.Bytes, UsedObjects: q.Objects}
}

// Quotas implements admin.QuotaService.
func (o operator) Quotas(ctx context.Context) ([]admin.QuotaStatus, error) {
	r, err := o.readUsage(ctx)
	return r.quotas, err
}

// SetQuota implements admin.QuotaService.
func (o operator) SetQuota(ctx context.Context, c admin.QuotaChange) (s admin.QuotaStatus, err error) {
	if c.User != "" {
		s, err = o.setUserQuota(ctx, c)
	} else {
		s, err = o.setBucketQuota(ctx, c)
	}
	switch {
	case errors.Is(err, metadata.ErrUserNotFound):
		err = fmt.Errorf(`%w: %.100q; "partctl user list" shows the IDs`, err, c.User)
	case errors.Is(err, metadata.ErrBucketNotFound):
		err = fmt.Errorf("%w: %.100q", err, c.Bucket)
	}
	return s, err
}

func (o operator) setBucketQuota(ctx context.Context, c admin.QuotaChange) (s admin.QuotaStatus, err error) {
	b, err := o.registry.Bucket(ctx, c.Bucket)
	if err != nil {
		return s, err
	}
	b.Quota = metadata.Quota(c.Apply(admin.Quota(b.Quota)))
	if err := o.registry.ConfigureBucket(ctx, metadata.BucketChange{Bucket: b.Name, Quota: &b.Quota}); err != nil {
		return s, err
	}
	u, err := o.registry.Usage(ctx, b.Name)
	return describeBucket(b, u).QuotaStatus(), err
}

func (o operator) setUserQuota(ctx context.Context, c admin.QuotaChange) (s admin.QuotaStatus, err error) {
	u, err := o.registry.User(ctx, c.User)
	if err != nil {
		return s, err
	}
	old, err := o.registry.UserQuota(ctx, u.ID)
	if err != nil {
		return s, err
	}
	limit := metadata.Quota(c.Apply(admin.Quota(old.Quota)))
	if u.Restricted && limit != (metadata.Quota{}) {
		return s, fmt.Errorf("%w: user %q is restricted, so the buckets it creates belong to root and its quota would have no effect; set a quota on the bucket instead", admin.ErrInvalid, u.ID)
	}
	if err := o.registry.SetUserQuota(ctx, u.ID, limit); err != nil {
		return s, err
	}
	q, err := o.registry.UserQuota(ctx, u.ID)
	return userQuota(u.ID, q), err
}
