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
// whether Partstore would show others.
func shownBuckets(statements []statement) (shown list, more bool) {
	var named list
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
			if s.names(policy.S3ListBucket) || s.names(policy.S3GetBucketLocation) || bucket == "*" && s.names(policy.S3ListAllMyBuckets) {
				shown = append(shown, arn+bucket)
			}
		}
	}
	shown = union(shown)
	return shown, !slices.Contains(shown, arn+"*") && len(union(named)) > len(shown)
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
	shown, more := shownBuckets(scope)
	if len(shown) > 0 {
		scope = append(scope, statement{Effect: allow, Action: listBuckets, Resource: shown})
	}
	if more {
		scope = append(scope, hideOthers(shown))
	}
	return scope
}
