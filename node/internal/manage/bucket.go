package manage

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
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/s3"
)

// Buckets implements admin.Service.
func (o *Operator) Buckets(ctx context.Context) ([]admin.Bucket, error) {
	rows, _, err := o.Registry.Buckets(ctx, metadata.BucketQuery{Limit: math.MaxInt})
	if err != nil {
		return nil, err
	}
	usages, err := o.Registry.Usages(ctx)
	if err != nil {
		return nil, err
	}
	buckets := make([]admin.Bucket, len(rows))
	for i, b := range rows {
		uploads, err := o.Registry.OpenUploads(ctx, b.Name, math.MaxInt)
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

// CreateBucket implements admin.BucketEditor. max_buckets limits only clients.
func (o *Operator) CreateBucket(ctx context.Context, b admin.NewBucket) error {
	if err := checkBucketArgument(b.Name); err != nil {
		return err
	}
	if b.Owner = cmp.Or(b.Owner, iam.Root); b.Owner != iam.Root {
		users, err := o.Registry.Users(ctx)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(users, func(u metadata.User) bool { return u.ID == b.Owner }) {
			return fmt.Errorf("%w: %.100q; \"partctl user list\" shows the IDs", metadata.ErrUserNotFound, b.Owner)
		}
	}
	row := metadata.Bucket{Name: b.Name, Owner: b.Owner, Created: o.Now(), ObjectLock: b.ObjectLock}
	if b.Versioning {
		row.Versioning = metadata.VersioningEnabled
	}
	if b.Download {
		return o.Registry.CreateBucketWithPolicy(ctx, row, s3.DownloadPolicy(b.Name))
	}
	return o.Registry.CreateBucket(ctx, row)
}

// DeleteBucket implements admin.BucketEditor.
func (o *Operator) DeleteBucket(ctx context.Context, name string) error {
	if err := checkBucketArgument(name); err != nil {
		return err
	}
	err := o.Registry.DeleteBucket(ctx, name)
	if errors.Is(err, metadata.ErrBucketRestoring) || errors.Is(err, metadata.ErrBucketIndexing) {
		return o.explainRestore(ctx, name, err)
	}
	if errors.Is(err, metadata.ErrBucketNotEmpty) {
		err = fmt.Errorf("%w: %s has objects or unfinished uploads. Delete it with its contents through an S3 client: aws s3 rb --force s3://%[2]s "+
			"(in a versioned bucket, delete all versions and delete markers first)", err, name)
	}
	return err
}

// CheckBucketName returns an error that explains the rules if name is not a valid bucket name.
func CheckBucketName(name string) error {
	if !object.IsBucketName(name) {
		return fmt.Errorf("invalid bucket name %.100q: use 3 to 63 lowercase letters, digits, dots and hyphens, with a letter or digit at each end", name)
	}
	return nil
}

func checkBucketArgument(name string) error {
	if err := CheckBucketName(name); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	return nil
}
