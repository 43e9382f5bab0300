package object

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// These are the object lock permissions that a request may need in addition to the permission for its operation.
// The bucket's owner has them, and an S3 policy can grant them. An ACL cannot.
var (
	BypassNeed        = policy.Needs(policy.ManageBucket, policy.S3BypassGovernanceRetention)
	ReadRetentionNeed = policy.Needs(policy.ManageBucket, policy.S3GetObjectRetention)
	ReadLegalHoldNeed = policy.Needs(policy.ManageBucket, policy.S3GetObjectLegalHold)
)

// SetObjectLock enables object lock in a bucket and replaces its default retention. A zero d removes the default
// retention.
func (s *Service) SetObjectLock(ctx context.Context, bucket string, d metadata.DefaultRetention) error {
	return s.cfg.Registry.ConfigureBucket(ctx, metadata.BucketChange{Bucket: bucket, EnableLock: true, DefaultRetention: &d})
}

// PutRetention replaces the retention of a version, and returns the version as it was before. A zero r removes the
// retention. With bypass, governance retention may be shortened, changed or removed.
func (s *Service) PutRetention(ctx context.Context, t Target, r metadata.Retention, bypass bool) (metadata.Object, error) {
	return s.changeVersion(ctx, t, metadata.VersionChange{Retention: &r, Bypass: bypass})
}

// PutLegalHold sets or lifts the legal hold of a version, and returns the version as it was before.
func (s *Service) PutLegalHold(ctx context.Context, t Target, hold metadata.LegalHold) (metadata.Object, error) {
	return s.changeVersion(ctx, t, metadata.VersionChange{Hold: hold})
}

// admitLock checks the retention and legal hold of a write before its data is stored. The registry makes the same
// checks at commit, so admitLock only avoids storing data that would be refused.
func (s *Service) admitLock(ctx context.Context, bucket string, l metadata.Lock) error {
	if l == (metadata.Lock{}) {
		return nil
	}
	switch b, err := s.cfg.Registry.Bucket(ctx, bucket); {
	case err != nil:
		return err
	case !b.ObjectLock:
		return metadata.ErrLockNotEnabled
	case l.Mode != 0 && !l.Until.After(s.cfg.Now()):
		return metadata.ErrRetentionPast
	}
	return nil
}
