package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/iam"
)

// Buckets implements admin.Service.
func (o operator) Buckets(ctx context.Context) ([]admin.Bucket, error) {
	rows, _, err := o.registry.Buckets(ctx, metadata.BucketQuery{Limit: math.MaxInt})
	if err != nil {
		return nil, err
	}
	usages, err := o.registry.Usages(ctx)
	if err != nil {
		return nil, err
	}
	buckets := make([]admin.Bucket, len(rows))
	for i, b := range rows {
		uploads, err := o.registry.OpenUploads(ctx, b.Name, math.MaxInt)
		if err != nil {
			return nil, err
		}
		buckets[i] = describeBucket(b, usages[b.Name])
		buckets[i].Uploads = uploads
	}
	return buckets, nil
}

// describeBucket counts only the open uploads that count toward a quota.
func describeBucket(b metadata.Bucket, u metadata.Usage) admin.Bucket {
	retention := b.DefaultRetention
	return admin.Bucket{
		Name: b.Name, Owner: b.Owner, Created: b.Created, Objects: u.Objects, Bytes: u.Bytes,
		Uploads: int(u.Uploads), UploadBytes: u.UploadBytes, NoncurrentObjects: u.NoncurrentObjects, NoncurrentBytes: u.NoncurrentBytes, DeleteMarkers: u.DeleteMarkers,
		Versioning: nameOf(versioningStates, b.Versioning), ObjectLock: b.ObjectLock, Restoring: b.Restoring, Replica: b.Replica, Quota: admin.Quota(b.Quota),
		DefaultRetention: admin.Retention{Mode: nameOf(retentionModes, retention.Mode), Days: retention.Days, Years: retention.Years},
	}
}

// CreateBucket implements admin.BucketEditor.
func (o operator) CreateBucket(ctx context.Context, b admin.NewBucket) error {
	if err := checkBucketName(b.Name); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	if b.Owner = cmp.Or(b.Owner, iam.Root); b.Owner != iam.Root {
		users, err := o.registry.Users(ctx)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(users, func(u metadata.User) bool { return u.ID == b.Owner }) {
			return fmt.Errorf("%w: %.100q; \"partctl user list\" shows the IDs", metadata.ErrUserNotFound, b.Owner)
		}
	}
	return o.createBucket(ctx, b)
}

// DeleteBucket implements admin.BucketEditor.
func (o operator) DeleteBucket(ctx context.Context, name string) error {
	if err := checkBucketName(name); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	err := o.registry.DeleteBucket(ctx, name)
	if errors.Is(err, metadata.ErrBucketRestoring) || errors.Is(err, metadata.ErrBucketIndexing) {
		return o.explainRestore(ctx, name, err)
	}
	if errors.Is(err, metadata.ErrBucketNotEmpty) {
		err = fmt.Errorf("%w: %s has objects or unfinished uploads. Delete it with its contents through an S3 client: aws s3 rb --force s3://%[2]s "+
			"(in a versioned bucket, delete all versions and delete markers first)", err, name)
	}
	return err
}
