package minioiam

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/node/auth/policy"
)

// rule says which of MinIO's actions decide the requests that need an action here.
type rule struct {
	action    policy.S3Action
	allowedBy []policy.S3Action // any of them
	deniedBy  []policy.S3Action // in addition to allowedBy and the action itself
}

func by(actions ...policy.S3Action) []policy.S3Action { return actions }

// same returns the rules of actions that mean the same in both stores.
func same(actions ...policy.S3Action) (rules []rule) {
	for _, a := range actions {
		rules = append(rules, rule{a, by(a), nil})
	}
	return rules
}

// MinIO mostly uses one action for an object and for its versions.
var objectRules = append(same(
	policy.S3GetObject, policy.S3PutObject, policy.S3DeleteObject, policy.S3AbortMultipartUpload, policy.S3ListMultipartUploadParts,
	policy.S3GetObjectTagging, policy.S3PutObjectTagging, policy.S3DeleteObjectTagging,
	policy.S3GetObjectAttributes, policy.S3GetObjectVersionAttributes, policy.S3RestoreObject,
	policy.S3GetObjectRetention, policy.S3PutObjectRetention, policy.S3GetObjectLegalHold, policy.S3PutObjectLegalHold,
	policy.S3BypassGovernanceRetention,
), []rule{
	{policy.S3GetObjectVersion, by(policy.S3GetObject), nil},
	{policy.S3DeleteObjectVersion, by(policy.S3DeleteObject), nil},
	{policy.S3GetObjectVersionTagging, by(policy.S3GetObjectTagging), nil},
	{policy.S3PutObjectVersionTagging, by(policy.S3PutObjectTagging), nil},
	{policy.S3DeleteObjectVersionTagging, by(policy.S3DeleteObjectTagging), nil},
	{policy.S3ReplicateObject, nil, by(policy.S3PutObject, policy.S3DeleteObject)},
	{policy.S3ReplicateDelete, nil, by(policy.S3DeleteObject, policy.S3DeleteObjectVersion)},
}...)

// The settings that MinIO lacks can publish a bucket, so a Deny of its policy includes them.
var bucketRules = append(same(
	policy.S3ListAllMyBuckets, policy.S3CreateBucket, policy.S3DeleteBucket, policy.S3GetBucketLocation,
	policy.S3ListBucket, policy.S3ListBucketMultipartUploads, policy.S3ListenBucketNotification, policy.S3ListenNotification,
	policy.S3GetBucketPolicy, policy.S3PutBucketPolicy, policy.S3DeleteBucketPolicy, policy.S3GetBucketPolicyStatus,
	policy.S3GetBucketCORS, policy.S3PutBucketCORS, policy.S3GetBucketNotification, policy.S3PutBucketNotification,
	policy.S3GetBucketTagging, policy.S3PutBucketTagging, policy.S3GetBucketVersioning, policy.S3PutBucketVersioning,
	policy.S3GetLifecycleConfiguration, policy.S3PutLifecycleConfiguration,
	policy.S3GetEncryptionConfiguration, policy.S3PutEncryptionConfiguration,
	policy.S3GetReplicationConfiguration, policy.S3PutReplicationConfiguration,
	policy.S3GetBucketObjectLockConfiguration, policy.S3PutBucketObjectLockConfiguration,
), []rule{
	{policy.S3ListBucketVersions, by(policy.S3ListBucket, policy.S3ListBucketVersions), nil},
	{policy.S3GetBucketAcl, by(policy.S3GetBucketPolicy), nil},
	{policy.S3PutBucketAcl, by(policy.S3PutBucketPolicy), nil},
	{policy.S3GetBucketStats, nil, by(policy.S3ListBucket)},
	{policy.S3PutBucketOwnershipControls, nil, by(policy.S3PutBucketPolicy)},
	{policy.S3PutBucketPublicAccessBlock, nil, by(policy.S3PutBucketPolicy)},
	{policy.S3PutBucketLogging, nil, by(policy.S3PutBucketPolicy)},
	{policy.S3ManageBucket, nil, by(policy.S3PutBucketPolicy)},
}...)

const headBucket = "s3:HeadBucket" // see policy.MinIOVersion

var (
	// ownActions are left out of an Allow of s3:*. MinIO lacks these features, and they reach beyond
	// the bucket or around other limits.
	ownActions = list{"s3:ManageBucket", "s3:PutBucketLogging", "s3:PutBucketPublicAccessBlock", "s3:Replicate*"}
	// readACL follows s3:GetBucketPolicy in MinIO, whatever the key.
	readACL = list{policy.S3GetObjectAcl.String(), policy.S3GetObjectVersionAcl.String()}
)

// names reports whether one of MinIO's statements applies to an action. Letter case matters there.
func (s statement) names(action policy.S3Action) bool { return s.matches(action.String()) }

func (s statement) matches(action string) bool {
	e := policy.NewEffort()
	matches := func(pattern string) bool {
		return e.Glob(pattern, action) || action == policy.S3GetObject.String() && pattern == policy.S3GetObjectVersion.String()
	}
	return (len(s.Action) == 0 || slices.ContainsFunc(s.Action, matches)) && !slices.ContainsFunc(s.NotAction, matches)
}

// bucketActions returns the actions on buckets that the statement must name here.
func (s statement) bucketActions() list {
	if s.matches(headBucket) {
		return append(s.actions(bucketRules), headBucket)
	}
	return s.actions(bucketRules)
}

// namesAll reports whether the statement applies to every S3 action.
func (s statement) namesAll() bool {
	return len(s.NotAction) == 0 && (slices.Contains(s.Action, "s3:*") || slices.Contains(s.Action, "*"))
}

// actions returns the actions of the rules that the statement must name here.
func (s statement) actions(rules []rule) (names list) {
	for _, r := range rules {
		applies := slices.ContainsFunc(r.allowedBy, s.names)
		if !s.allows() {
			applies = applies || slices.ContainsFunc(r.deniedBy, s.names) || slices.Contains(s.Action, r.action.String())
		}
		if applies {
			names = append(names, r.action.String())
		}
	}
	slices.Sort(names)
	return names
}

// namesAdmin reports whether the statement must name admin:* here. Managing access gives every
// permission, so it takes an Allow of all of MinIO's admin actions, and no Deny of any.
func (s statement) namesAdmin() bool {
	if s.allows() {
		return len(s.NotAction) == 0 && slices.Contains(s.Action, "admin:*")
	}
	everywhere := len(s.Resource) == 0 || slices.ContainsFunc(s.Resource, func(r string) bool { return strings.Trim(strings.TrimPrefix(r, arn), "*/") == "" })
	return len(s.Action) == 0 || everywhere && slices.Contains(s.Action, "*") ||
		slices.ContainsFunc(s.Action, func(a string) bool { return strings.HasPrefix(a, "admin:") })
}

// foreignActions returns the patterns of Action that have no counterpart here.
func (s statement) foreignActions() []string {
	return slices.DeleteFunc(slices.Clone(s.Action), func(pattern string) bool {
		one := statement{Effect: s.Effect, Action: list{pattern}}
		hasRule := func(r rule) bool { return r.allowedBy != nil && one.names(r.action) }
		return one.namesAdmin() || one.matches(headBucket) || slices.ContainsFunc(objectRules, hasRule) || slices.ContainsFunc(bucketRules, hasRule)
	})
}
