package manage

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

var (
	versioningStates = map[string]metadata.VersioningState{
		admin.VersioningOff: metadata.Unversioned, admin.VersioningEnabled: metadata.VersioningEnabled, admin.VersioningSuspended: metadata.VersioningSuspended,
	}
	retentionModes = map[string]metadata.LockMode{
		admin.RetentionNone: 0, admin.RetentionGovernance: metadata.Governance, admin.RetentionCompliance: metadata.Compliance,
	}
)

// nameOf returns the name under which names has a value.
func nameOf[T comparable](names map[string]T, value T) string {
	for name, v := range names {
		if v == value {
			return name
		}
	}
	return fmt.Sprint(value)
}

// BucketVersioning implements admin.VersioningService.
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

// SetBucketVersioning implements admin.VersioningService.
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
