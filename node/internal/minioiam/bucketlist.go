package minioiam

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/node/policy"
)

// Without s3:ListAllMyBuckets, MinIO shows the buckets that a user can list or locate. Partstore
// shows all that an Allow names, so an uploader to "*" would learn every name.

var listBuckets = list{policy.S3ListAllMyBuckets.String()}

// shownBuckets returns the patterns of the buckets that MinIO shows for translated statements, and
// the statements that hide the others here.
func shownBuckets(statements []statement) (shown list, denies []statement) {
	var named list
	var byOtherActions bool // than s3:ListBucket
	for _, s := range statements {
		if !s.allows() {
			continue
		}
		resources := s.Resource
		if len(s.NotResource) > 0 {
			resources = list{arn + "*"}
		}
		for _, resource := range resources {
			bucket, _, _ := strings.Cut(strings.TrimPrefix(resource, arn), "/")
			named = append(named, arn+bucket)
			other := s.names(policy.S3GetBucketLocation) || bucket == "*" && s.names(policy.S3ListAllMyBuckets)
			if other || s.names(policy.S3ListBucket) && !s.needsPrefix() {
				shown, byOtherActions = append(shown, arn+bucket), byOtherActions || other
			}
		}
	}
	if shown = union(shown); !slices.Contains(shown, arn+"*") && len(union(named)) > len(shown) {
		denies = append(denies, hideOthers(shown))
	}
	for _, s := range statements {
		if !byOtherActions && !s.allows() && len(s.Condition) == 0 && s.names(policy.S3ListBucket) {
			denies = append(denies, statement{Effect: deny, Action: listBuckets, Resource: s.Resource, NotResource: s.NotResource})
		}
	}
	return shown, denies
}

// needsPrefix reports whether a condition excludes listing the top of a bucket.
func (s statement) needsPrefix() bool {
	prefixes := slices.Concat(s.Condition["StringLike"]["s3:prefix"], s.Condition["StringEquals"]["s3:prefix"])
	return len(prefixes) > 0 && !slices.Contains(prefixes, "") && !slices.Contains(prefixes, "*")
}

// hideOthers returns a Deny that removes all other buckets from the list. The request itself has
// the resource "*", so it is refused only if no bucket is shown.
func hideOthers(shown list) statement {
	if len(shown) == 0 {
		return statement{Effect: deny, Action: listBuckets, Resource: list{arn + "*"}}
	}
	return statement{Effect: deny, Action: listBuckets, NotResource: union(shown, list{arn + "${*}"})}
}

// withBucketList lets the scope of a key show the buckets that its inline policy showed.
func withBucketList(scope []statement) []statement {
	shown, denies := shownBuckets(scope)
	if len(shown) > 0 {
		scope = append(scope, statement{Effect: allow, Action: listBuckets, Resource: shown})
	}
	return append(scope, denies...)
}
