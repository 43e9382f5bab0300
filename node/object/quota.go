package object

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// checkQuota refuses a write that would exceed the bucket's quota, before its body is read. The registry checks
// the quota again at commit, so checkQuota only avoids storing data that would be refused. A body of unknown
// length counts as empty.
func (s *Service) checkQuota(ctx context.Context, w metadata.PlannedWrite) error {
	w.Size = max(w.Size, 0)
	return s.cfg.Registry.CheckQuota(ctx, w)
}
