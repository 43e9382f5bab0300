package object

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// CheckIndirectWrites returns nil if the caller may store a setting that makes the nodes write keys
// with a prefix. As for other settings, only a current S3 bucket policy can keep the owner out.
func (s *Service) CheckIndirectWrites(ctx context.Context, who Subject, b metadata.BucketRights, prefix string) error {
	if who.User == b.Owner && len(b.Policy) > 0 && b.Policy[0] != metadata.PolicyForm {
		b.Policy = nil
	}
	return s.NewJudge(ctx).CheckPrefix(who, CreateObject.Need(), b, prefix)
}
