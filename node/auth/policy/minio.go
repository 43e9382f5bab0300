package policy

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// MinIOVersion is the Version of an identity policy that decides HeadBucket and ListBuckets as MinIO
// does. Otherwise it equals 2012-10-17. It needs cluster version 8, so no earlier policy has it.
const MinIOVersion = "2012-10-17-minio"

const headBucketName = "s3:headbucket"

// showingActions each make MinIO list a bucket.
var showingActions = S3(S3ListAllMyBuckets, S3ListBucket, S3GetBucketLocation)

// followMinIO marks a statement of a document with MinIOVersion.
func (p *parser) followMinIO(s *Statement, written statement) {
	matches := func(pattern text) bool { return p.effort.Glob(strings.ToLower(string(pattern)), headBucketName) }
	s.minio, s.Since = true, metadata.Version8
	s.headBucket = slices.ContainsFunc(slices.Concat(written.Action, written.NotAction), matches) == (written.NotAction == nil)
}

// namesFor returns the actions that the statement applies to in a request. In MinIO, the
// alternative to s3:ListBucket for HeadBucket is s3:HeadBucket, and not s3:GetBucketLocation.
func (s *Statement) namesFor(need Need) S3Actions {
	switch {
	case !s.minio || need.Action != HeadBucket || need.Any.empty():
		return s.names
	case s.headBucket:
		return need.Any
	}
	return S3Actions{}
}

func (p Policy) followsMinIO() bool { return len(p) > 0 && p[0].minio }

// FollowsMinIO reports whether a policy or limit of the Identity has MinIOVersion.
func (id *Identity) FollowsMinIO() bool {
	return id.Scope.followsMinIO() || id.Session.followsMinIO() ||
		slices.ContainsFunc(id.Policies, func(p NamedPolicy) bool { return p.Policy.followsMinIO() })
}

// forBucketList removes the actions whose conditions are not met from a policy with MinIOVersion.
// If a condition cannot be evaluated, a Deny applies and an Allow does not.
func (p Policy) forBucketList(who *Subject) Policy {
	if !p.followsMinIO() {
		return p
	}
	service := request{Subject: *who, effort: NewEffort(), action: ListBuckets}
	top := service // a listing of the top of a bucket
	top.fetched = []fetched{{KeyPrefix, []value{{}}}, {KeyDelimiter, []value{{text: "/"}}}}
	p = slices.Clone(p)
	for i := range p {
		p[i].dropUnmet(&service, S3(S3ListAllMyBuckets))
		p[i].dropUnmet(&top, S3(S3ListBucket, S3GetBucketLocation))
	}
	return p
}

func (s *Statement) dropUnmet(r *request, actions S3Actions) {
	if s.Condition == nil || !s.names.overlaps(actions) {
		return
	}
	met := r.meets(s)
	if r.err != nil || r.effort.Err() != nil {
		met = !s.Allow
	}
	if !met {
		s.names = s.names.without(actions)
	}
}

// minioActionsOn returns the actions of the statement that apply to a bucket.
// s3:ListAllMyBuckets applies to all buckets or to none.
func (s *Statement) minioActionsOn(e *Effort, who caller, bucket string) (actions S3Actions) {
	if s.covers(e, who, bucket, false) {
		actions = s.names.without(only(S3ListAllMyBuckets))
	}
	if s.names.Has(S3ListAllMyBuckets) && s.covers(e, who, "", false) {
		actions = actions.With(S3ListAllMyBuckets)
	}
	return actions
}
