package object

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// QuotaChecker is implemented by a Registry that enforces quotas. If the Registry does not implement it, all
// writes to a bucket with a quota fail.
type QuotaChecker interface {
	CheckQuota(ctx context.Context, w metadata.PlannedWrite) error
}

// checkQuota refuses a write that would exceed the bucket's quota, before its body is read. The registry checks
// the quota again at commit, so checkQuota only avoids storing data that would be refused. A body of unknown
// length counts as empty.
func (s *Service) checkQuota(ctx context.Context, w metadata.PlannedWrite) error {
	if s.optional.quotas == nil {
		b, err := s.cfg.Registry.Bucket(ctx, w.Bucket)
		if err == nil && b.Quota != (metadata.Quota{}) {
			err = s.registryLacks("CheckQuota")
		}
		return err
	}
	w.Size = max(w.Size, 0)
	return s.optional.quotas.CheckQuota(ctx, w)
}
