package minioadmin

import (
	"cmp"
	"context"
	"strconv"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
)

type bucketQuota struct {
	Quota    int64  `json:"quota"` // the older name of size
	Size     int64  `json:"size"`
	Rate     int64  `json:"rate"`
	Requests int64  `json:"requests"`
	Type     string `json:"quotatype,omitempty"`
}

func (c *call) bucket(ctx context.Context) (metadata.Bucket, error) {
	name := c.query.Get("bucket")
	if !iam.IsBucketName(name) {
		return metadata.Bucket{}, metadata.ErrBucketNotFound
	}
	return c.Registry.Bucket(ctx, name)
}

// setQuota sets the limit on bytes, and keeps that on objects. Zero removes it.
func (c *call) setQuota(ctx context.Context) (any, error) {
	var q bucketQuota
	if err := c.decode(&q); err != nil {
		return nil, err
	}
	size := cmp.Or(q.Size, q.Quota)
	switch {
	case q.Rate != 0 || q.Requests != 0 || q.Type != "" && q.Type != "hard":
		return nil, refuse(invalidArgument, "Only a hard quota on the size is supported.")
	case size < 0 || size > metadata.MaxQuota:
		return nil, refuse(invalidArgument, "The quota must be between 0 and %d bytes.", int64(metadata.MaxQuota))
	}
	b, err := c.bucket(ctx)
	if err != nil {
		return nil, err
	}
	c.note("bucket", b.Name)
	c.note("bytes", strconv.FormatInt(size, 10))
	_, err = c.SetQuota(ctx, admin.QuotaChange{QuotaSubject: admin.QuotaSubject{Bucket: b.Name}, Bytes: &size})
	return nil, err
}

func (c *call) quota(ctx context.Context) (any, error) {
	b, err := c.bucket(ctx)
	if b.Quota.Bytes == 0 {
		return bucketQuota{}, err
	}
	return bucketQuota{Quota: b.Quota.Bytes, Size: b.Quota.Bytes, Type: "hard"}, err
}
