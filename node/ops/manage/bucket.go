package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/iam"
)

// Buckets lists all buckets by name.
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

// CreateBucket creates a bucket. An existing one is an error wrapping metadata.ErrBucketExists.
// max_buckets limits only clients.
func (o *Operator) CreateBucket(ctx context.Context, b admin.NewBucket) error {
	if err := checkBucketArgument(b.Name); err != nil {
		return err
	}
	if b.Owner = cmp.Or(b.Owner, iam.Root); b.Owner != iam.Root {
		if _, err := o.Registry.User(ctx, b.Owner); errors.Is(err, metadata.ErrUserNotFound) {
			return fmt.Errorf("%w: %.100q; \"partctl user list\" shows the IDs", metadata.ErrUserNotFound, b.Owner)
		} else if err != nil {
			return err
		}
	}
	row := metadata.Bucket{Name: b.Name, Owner: b.Owner, Created: o.Now(), ObjectLock: b.ObjectLock}
	if err := o.CheckBucketName(ctx, row); err != nil {
		return err
	}
	if b.Versioning {
		row.Versioning = metadata.VersioningEnabled
	}
	if b.Download {
		return o.Registry.CreateBucketWithPolicy(ctx, row, s3.DownloadPolicy(b.Name))
	}
	return o.Registry.CreateBucket(ctx, row)
}

// DeleteBucket deletes a bucket that has no objects and no unfinished uploads.
func (o *Operator) DeleteBucket(ctx context.Context, name string) error {
	if err := checkBucketArgument(name); err != nil {
		return err
	}
	err := o.Registry.DeleteBucket(ctx, name)
	if errors.Is(err, metadata.ErrBucketRestoring) || errors.Is(err, metadata.ErrBucketIndexing) {
		return o.explainRestore(ctx, name, err)
	}
	if errors.Is(err, metadata.ErrBucketNotEmpty) {
		err = fmt.Errorf("%w: %s has objects or unfinished uploads. To delete it with its contents, set AWS_ENDPOINT_URL to this "+
			`cluster's S3 endpoint and run: aws --endpoint-url "$AWS_ENDPOINT_URL" s3 rb --force s3://%[2]s `+
			"(in a versioned bucket, delete all versions and delete markers first)", err, name)
	}
	return err
}

// CheckBucketName returns an error that explains the rules if name is not a valid bucket name.
func CheckBucketName(name string) error {
	if !iam.IsBucketName(name) {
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

// Domains lists the host names that users bound to buckets.
func (o *Operator) Domains(ctx context.Context) (list []admin.Domain, err error) {
	domains, err := o.Registry.Domains(ctx, "")
	for _, d := range domains {
		conflict, err := o.Objects.BindingConflict(d)
		if err != nil {
			return nil, err
		}
		list = append(list, admin.Domain{Name: d.Name, Bucket: d.Bucket, Type: d.Type, Created: d.Created, Conflict: conflict})
	}
	return list, err
}

// UnbindDomain removes a host name from its bucket. If the name is not bound, the error wraps admin.ErrNotFound.
func (o *Operator) UnbindDomain(ctx context.Context, name string) error {
	domains, err := o.Domains(ctx)
	if err != nil {
		return err
	}
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	for _, d := range domains {
		if d.Name == name {
			o.Logger.InfoContext(ctx, "unbinding a domain at an operator's request", "domain", d.Name, "bucket", d.Bucket)
			return o.Registry.UnbindDomain(ctx, d.Bucket, d.Name)
		}
	}
	return fmt.Errorf("%w: no bucket has the domain %s", admin.ErrNotFound, name)
}

var (
	versioningStates = map[string]metadata.VersioningState{
		admin.VersioningOff: metadata.Unversioned, admin.VersioningEnabled: metadata.VersioningEnabled, admin.VersioningSuspended: metadata.VersioningSuspended,
	}
	retentionModes = map[string]metadata.LockMode{
		admin.RetentionNone: 0, admin.RetentionGovernance: metadata.Governance, admin.RetentionCompliance: metadata.Compliance,
	}
)

// nameOf returns the name under which names has a value.
func nameOf[Name ~string, T comparable](names map[Name]T, value T) Name {
	for name, v := range names {
		if v == value {
			return name
		}
	}
	return Name(fmt.Sprint(value))
}

// BucketVersioning returns the settings of a bucket.
func (o *Operator) BucketVersioning(ctx context.Context, bucket string) (admin.BucketVersioning, error) {
	b, err := o.Registry.Bucket(ctx, bucket)
	if err != nil {
		return admin.BucketVersioning{}, err
	}
	horizon, err := o.Registry.RestoreHorizon(ctx, bucket)
	r := b.DefaultRetention
	return admin.BucketVersioning{
		Bucket: b.Name, Versioning: nameOf(versioningStates, b.Versioning), ObjectLock: b.ObjectLock, EarliestExact: horizon,
		DefaultRetention: admin.Retention{Mode: nameOf(retentionModes, r.Mode), Days: r.Days, Years: r.Years},
	}, err
}

// SetBucketVersioning applies all of a change or none of it.
func (o *Operator) SetBucketVersioning(ctx context.Context, c admin.VersioningChange) error {
	if err := checkBucketArgument(c.Bucket); err != nil {
		return err
	}
	change := metadata.BucketChange{Bucket: c.Bucket, Versioning: versioningStates[c.Versioning], EnableLock: c.ObjectLock != nil && *c.ObjectLock}
	if c.Versioning != "" && change.Versioning == metadata.Unversioned {
		return fmt.Errorf("%w: versioning must be enabled or suspended", admin.ErrInvalid)
	}
	if r := c.DefaultRetention; r != nil {
		mode, known := retentionModes[r.Mode]
		if change.DefaultRetention = (&metadata.DefaultRetention{Mode: mode, Days: r.Days, Years: r.Years}); !known || !change.DefaultRetention.Valid() {
			return fmt.Errorf("%w: default retention must be none, or governance or compliance with either 1 to %d days or 1 to %d years",
				admin.ErrInvalid, metadata.MaxRetentionDays, metadata.MaxRetentionYears)
		}
	}
	switch err := o.Registry.ConfigureBucket(ctx, change); {
	case errors.Is(err, metadata.ErrBucketState) && change.Versioning == metadata.VersioningSuspended:
		return fmt.Errorf("%w: versioning cannot be suspended on a bucket with object lock", admin.ErrRefused)
	case errors.Is(err, metadata.ErrBucketState):
		return fmt.Errorf("%w: object lock needs versioning; add --versioning enabled", admin.ErrRefused)
	case errors.Is(err, metadata.ErrLockNotEnabled):
		return fmt.Errorf("%w: default retention needs object lock; add --object-lock", admin.ErrRefused)
	default:
		return o.explainRestore(ctx, c.Bucket, err)
	}
}
