package object

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/policy"
)

// Where a policy tests a tag of an object, whoever sets it decides who has access. A write that
// gives the object that tag therefore needs an Allow for s3:PutObjectTagging, as at Amazon. Elsewhere
// the action must only not be denied, because many clients send tags without it.

var errSetsTags = Refuse(ErrDenied, "Access Denied: a policy tests a tag that this request sets, so the request requires s3:PutObjectTagging")

// CheckTags checks the tags of a write that is otherwise allowed. Check includes it if the Need says
// that the write sets tags.
func (j *Judge) CheckTags(who Subject, b metadata.BucketRights, key string) error {
	tagging := *j // with its own effort and outcomes, because the result may not count
	tagging.Effort = *NewEffort()
	r, refusal := tagging.RightsFor(who, WriteTags.Need(), b)
	if refusal == nil {
		refusal = r.decide(key, func() (rowFacts, error) { return rowFacts{}, nil }) // the new object has no tags yet
	}
	if refusal == nil {
		return nil
	}
	if decide, err := j.tagsDecide(who, b, key); err != nil || !decide {
		return err
	}
	if !errors.Is(refusal, ErrDenied) {
		return refusal
	}
	j.outcomes.lastDenial = tagging.outcomes.lastDenial
	return errSetsTags
}

// tagsDecide reports whether any stored policy, or the caller's session policy, tests a tag that the write sets.
func (j *Judge) tagsDecide(who Subject, b metadata.BucketRights, key string) (bool, error) {
	if who.Values == nil { // the request has no tags
		return false, nil
	}
	tags, err := who.Values.RequestTags()
	if err != nil {
		return false, err
	}
	var ofBucket Policy
	if len(b.Policy) > 0 {
		if ofBucket, err = j.policies.get(b.Policy, j.Settings.Policy); err != nil {
			return false, err
		}
	}
	if ofBucket.TestsTags(b.Name, key, tags) || who.Identity != nil && who.Identity.Session.TestsTags(b.Name, key, tags) {
		return true, nil
	}
	registry, ok := j.registry.(mentionRegistry)
	if !ok { // it has no identity policies
		return false, nil
	}
	found, err := registry.Mentions(j.ctx, policy.ExistingTagWord)
	if err != nil {
		return false, err
	}
	testsTags := func(document []byte) bool {
		p, err := j.service.identityPolicies.get(document, policy.ParseIdentity)
		return err != nil || p.TestsTags(b.Name, key, tags)
	}
	return slices.ContainsFunc(found.Policies, func(p metadata.NamedPolicy) bool { return testsTags(p.Document) }) ||
		slices.ContainsFunc(found.Keys, func(holder *metadata.Principal) bool {
			return testsTags(holder.Key.Scope) && j.mayHaveAccess(holder, b, ofBucket, key)
		}), nil
}

// mayHaveAccess reports whether a user may have been granted anything on an object. Otherwise the scope of
// the user's key decides nothing there, and must not affect the uploads of others.
func (j *Judge) mayHaveAccess(holder *metadata.Principal, b metadata.BucketRights, ofBucket Policy, key string) bool {
	user := holder.User.ID
	acl, err := j.ACL(b.ACL)
	return err != nil || user == b.Owner ||
		slices.ContainsFunc(acl, func(g Grant) bool { return g.User == user }) ||
		slices.ContainsFunc(ofBucket, func(s Statement) bool {
			return s.Allow && (slices.Contains(s.Users, user) || s.Condition != nil && slices.Contains(s.Users, Everybody))
		}) ||
		slices.ContainsFunc(holder.Policies, func(named metadata.NamedPolicy) bool {
			p, err := j.service.identityPolicies.get(named.Document, policy.ParseIdentity)
			return err != nil || p.MayAllowOn(b.Name, key) // a built-in policy has no document, and names every bucket
		})
}

// mentionRegistry finds the policies that are not those of a bucket.
type mentionRegistry interface {
	Mentions(ctx context.Context, word string) (*metadata.Mentions, error)
}

var _ mentionRegistry = (*metadata.Raft)(nil)

// guardTags returns a context in which an append to o is authorized again before it commits, if the
// object has other tags by then.
func (s *Service) guardTags(ctx context.Context, o metadata.Object, authorize func(metadata.Object) error) context.Context {
	outer, _ := ctx.Value(commitCheckKey{}).(func(context.Context) error)
	return WithCommitCheck(ctx, func(ctx context.Context) error {
		if err := checkCommit(WithCommitCheck(ctx, outer)); err != nil {
			return err
		}
		now, err := s.current(ctx, o.Bucket, o.Key)
		if err != nil || now == nil || maps.Equal(now.Tags, o.Tags) {
			return err
		}
		return authorize(*now)
	})
}
