package object

import (
	"context"
	"crypto/rand"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/policy"
)

// CheckPrefix returns nil if the caller has a permission on every key with a prefix, whatever the
// tags and ACLs of the objects. Policies with complex patterns may be denied needlessly.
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
	// Only a trailing wildcard matches a key that nobody can guess.
	return r.decide(prefix+rand.Text(), func() (rowFacts, error) { return rowFacts{}, nil })
}

// CheckIndirectWrites returns nil if the caller may store a setting that makes the nodes write keys
// with a prefix. As for other settings, only a current S3 bucket policy can keep the owner out.
func (s *Service) CheckIndirectWrites(ctx context.Context, who Subject, b metadata.BucketRights, prefix string) error {
	if who.User == b.Owner && len(b.Policy) > 0 && b.Policy[0] != metadata.PolicyForm {
		b.Policy = nil
	}
	return s.NewJudge(ctx).CheckPrefix(who, CreateObject.Need(), b, prefix)
}

// ProbePrefix returns ErrDenied if the caller has a permission on no key with a prefix. It errs
// towards allowing: use it to choose what to offer, and never to authorize a request.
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
