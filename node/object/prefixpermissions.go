package object

import (
	"context"
	"crypto/rand"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// This file checks permissions for all keys under a prefix at once. A Judge authorizes one request.
// Judge.PermissionsFor selects the policy statements for a caller, an action and a bucket, and Rights.decide then
// evaluates them for one key. To check a prefix, the code adjusts the selected statements with policy.Ruling.Widen
// or policy.Ruling.Relax, and evaluates them for one random key under the prefix. That result is used for the
// whole prefix.

// CheckPrefix returns nil if the caller `who` has a permission on every key that starts with prefix, whatever the
// tags and ACLs of the objects are. The check is conservative: with complex patterns in a policy, it may deny
// access that is in fact allowed.
func (j *Judge) CheckPrefix(who policy.Subject, need policy.Need, b metadata.BucketPermissions, prefix string) error {
	r, err := j.PermissionsFor(who, need, b)
	if err != nil {
		return err
	}
	r.objectACL = false
	r.policy.Widen(prefix)
	for i := range r.caller {
		r.caller[i].Widen(prefix)
	}
	// After Widen, a Deny applies if it may match any key under the prefix, and an Allow applies only if it
	// matches them all. The key that is tested has a random suffix, so that an Allow for one particular key cannot
	// match it by chance.
	return r.decide(prefix+rand.Text(), func() (rowFacts, error) { return rowFacts{}, nil })
}

// CheckIndirectWrites returns nil if the caller may store a bucket setting, such as access logging, that makes the
// nodes write objects under prefix in the bucket b. The caller needs permission to write every key under prefix.
//
// If the caller owns b, the bucket policy of b is ignored unless it is an S3 policy in the current format
// (metadata.PolicyForm). The reason is that policies in other formats never keep an owner from changing a bucket
// setting.
func (s *Service) CheckIndirectWrites(ctx context.Context, who policy.Subject, b metadata.BucketPermissions, prefix string) error {
	if who.User == b.Owner && len(b.Policy) > 0 && b.Policy[0] != metadata.PolicyForm {
		b.Policy = nil
	}
	return s.NewJudge(ctx).CheckPrefix(who, policy.CreateObject.Need(), b, prefix)
}

// ProbePrefix returns ErrDenied if there is certainly no key under prefix on which the caller has the permission.
// If there may be such a key, it returns nil. Use it to decide which actions a user interface offers, and never to
// authorize a request.
func (j *Judge) ProbePrefix(who policy.Subject, need policy.Need, b metadata.BucketPermissions, prefix string) error {
	r, err := j.PermissionsFor(who, need, b)
	if err != nil {
		return err
	}
	r.policy.Relax(prefix)
	for i := range r.caller {
		r.caller[i].Relax(prefix)
	}
	return r.decide(prefix+rand.Text(), func() (rowFacts, error) { return rowFacts{}, nil })
}
