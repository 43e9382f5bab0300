package object

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// QuotaChecker is implemented by a Registry that enforces quotas. With any other, writes to a bucket
// that has a quota fail.
type QuotaChecker interface {
	CheckQuota(ctx context.Context, w metadata.PlannedWrite) error
}

// checkQuota refuses a write that does not fit now, before its body is read. It only saves work:
// the registry decides again at commit. A body of unknown length counts as empty.
func (s *Service) checkQuota(ctx context.Context, w metadata.PlannedWrite) error {
	checker, ok := s.cfg.Registry.(QuotaChecker)
	if !ok {
		b, err := s.cfg.Registry.Bucket(ctx, w.Bucket)
		if err == nil && b.Quota != (metadata.Quota{}) {
			err = s.registryLacks("QuotaChecker")
		}
		return err
	}
	w.Size = max(w.Size, 0)
	return checker.CheckQuota(ctx, w)
}
