package object

import (
	"context"
	"crypto/rand"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/policy"
)

// CheckPrefix returns nil if the caller has a permission on every key that starts with prefix, whatever the tags
// and ACLs of the objects are. The check is conservative: with complex patterns in a policy, it may deny access
// that is in fact allowed.
func (j *Judge) CheckPrefix(who Subject, need policy.Need, b metadata.BucketRights, prefix string) error {
	r, err := j.RightsFor(who, need, b)
	if err != nil {
		return err
	}
	r.objectACL = false
	r.policy.Widen(prefix)
	for i := range r.caller {
		r.caller[i].Widen(prefix)
	}
	// Test a random key under the prefix. Only a pattern with a trailing wildcard can match it, and such a pattern
	// matches the other keys too.
	return r.decide(prefix+rand.Text(), func() (rowFacts, error) { return rowFacts{}, nil })
}

// CheckIndirectWrites returns nil if the caller may store a bucket setting that makes the nodes write keys under
// prefix in the bucket b. That requires permission to write all those keys. As for other settings, a bucket policy
// restricts the bucket's owner only if it is an S3 policy in the current format (metadata.PolicyForm).
func (s *Service) CheckIndirectWrites(ctx context.Context, who Subject, b metadata.BucketRights, prefix string) error {
	if who.User == b.Owner && len(b.Policy) > 0 && b.Policy[0] != metadata.PolicyForm {
		b.Policy = nil
	}
	return s.NewJudge(ctx).CheckPrefix(who, CreateObject.Need(), b, prefix)
}

// ProbePrefix returns ErrDenied if the caller does not have the permission on any key that starts with prefix. If
// it is unsure, it returns nil. Use it to decide which actions a user interface offers, and never to authorize a
// request.
func (j *Judge) ProbePrefix(who Subject, need policy.Need, b metadata.BucketRights, prefix string) error {
	r, err := j.RightsFor(who, need, b)
	if err != nil {
		return err
	}
	r.policy.Relax(prefix)
	for i := range r.caller {
		r.caller[i].Relax(prefix)
	}
	return r.decide(prefix+rand.Text(), func() (rowFacts, error) { return rowFacts{}, nil })
}
