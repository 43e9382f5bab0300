package object

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// If a policy tests an object tag, setting that tag changes which users have access. A write that sets such a tag
// therefore needs an Allow for s3:PutObjectTagging, as in Amazon S3. For a write that sets only other tags, it is
// enough that no policy explicitly denies that action, because many clients send tags without having the
// permission.
//
// The checks are methods of Judge, which authorizes one request. A key's scope is a policy that is attached to an
// access key and limits what the key may do.

var errSetsTags = Refuse(ErrDenied, "Access Denied: a policy tests a tag that this request sets, so the request requires s3:PutObjectTagging")

// CheckTags checks that the caller `who` may set the tags of a write that has passed all other checks. Judge.Check
// calls it if the request's policy.Need says that the write sets tags.
func (j *Judge) CheckTags(who policy.Subject, b metadata.BucketPermissions, key string) error {
	// use a copy of the Judge, so that j is unaffected if this check is denied but the write is allowed anyway
	tagging := *j
	tagging.Effort = *policy.NewEffort()
	r, refusal := tagging.PermissionsFor(who, policy.WriteTags.Need(), b)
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

// tagsDecide reports whether a policy tests a tag that the write sets. It considers the bucket policy, the
// caller's session policy, and the identity policies and key scopes of all users.
func (j *Judge) tagsDecide(who policy.Subject, b metadata.BucketPermissions, key string) (bool, error) {
	if who.Values == nil { // the request has no tags
		return false, nil
	}
	tags, err := who.Values.RequestTags()
	if err != nil {
		return false, err
	}
	var ofBucket policy.Policy
	if len(b.Policy) > 0 {
		if ofBucket, err = j.policies.get(b.Policy, j.Settings.Policy); err != nil {
			return false, err
		}
	}
	if ofBucket.TestsTags(b.Name, key, tags) || who.Identity != nil && who.Identity.Session.TestsTags(b.Name, key, tags) {
		return true, nil
	}
	if j.service == nil {
		return false, nil
	}
	found, err := j.service.cfg.Registry.Mentions(j.ctx, policy.ExistingTagWord)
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

// mayHaveAccess reports whether holder, the user of an access key, may have been granted any permission on the
// object with the given key. ofBucket is the parsed policy of the bucket b.
//
// tagsDecide uses it to ignore key scopes that do not matter. A scope only restricts access. If its user has no
// access to the object anyway, a tag condition in the scope has no effect, and must not restrict the uploads of
// other users.
func (j *Judge) mayHaveAccess(holder *metadata.Principal, b metadata.BucketPermissions, ofBucket policy.Policy, key string) bool {
	user := holder.User.ID
	acl, err := j.ACL(b.ACL)
	return err != nil || user == b.Owner ||
		slices.ContainsFunc(acl, func(g Grant) bool { return g.User == user }) ||
		slices.ContainsFunc(ofBucket, func(s policy.Statement) bool {
			return s.Allow && (slices.Contains(s.Users, user) || s.Condition != nil && slices.Contains(s.Users, policy.Everybody))
		}) ||
		slices.ContainsFunc(holder.Policies, func(named metadata.NamedPolicy) bool {
			p, err := j.service.identityPolicies.get(named.Document, policy.ParseIdentity)
			return err != nil || p.MayAllowOn(b.Name, key) // parsing fails for a built-in policy, which has no document and applies to every bucket
		})
}

// guardTags returns a context for an append to o. The context adds a check that runs just before the append
// commits (see WithCommitCheck). If the object's tags have changed by then, the check calls authorize with the
// current object.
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
