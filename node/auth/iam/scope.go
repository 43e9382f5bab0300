package iam

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/auth/policy"
)

// Access is what a key may do in its bucket.
type Access uint8

// The kinds of access. None includes changing settings, such as versioning and lifecycle rules. Only
// Replication can delete versions and set, lift or bypass locks, and only in a replica.
const (
	ReadWrite Access = iota
	ReadOnly
	WriteOnly
	Replication // what a source needs in its replica
)

// grant is a set of actions, divided by the resource that they apply to.
type grant struct {
	bucket  []policy.S3Action // reveal nothing about the objects
	totals  []policy.S3Action // describe all objects, so a key with a prefix does not get them
	listing []policy.S3Action // limited by s3:prefix
	objects []policy.S3Action
}

var (
	listBuckets = []policy.S3Action{policy.S3ListAllMyBuckets}

	reading = grant{
		bucket:  []policy.S3Action{policy.S3GetBucketLocation, policy.S3GetBucketVersioning, policy.S3GetBucketObjectLockConfiguration},
		totals:  []policy.S3Action{policy.S3GetBucketStats},
		listing: []policy.S3Action{policy.S3ListBucket, policy.S3ListBucketVersions, policy.S3ListBucketMultipartUploads},
		objects: []policy.S3Action{
			policy.S3GetObject, policy.S3GetObjectVersion, policy.S3GetObjectAttributes, policy.S3GetObjectVersionAttributes,
			policy.S3GetObjectTagging, policy.S3GetObjectVersionTagging, policy.S3GetObjectAcl, policy.S3GetObjectVersionAcl,
			policy.S3GetObjectRetention, policy.S3GetObjectLegalHold, policy.S3ListMultipartUploadParts,
		},
	}
	// Writing leaves out the tags and ACLs of existing objects, which could make them readable.
	// Many clients call CreateBucket before their first upload.
	writing = grant{
		bucket:  []policy.S3Action{policy.S3GetBucketLocation, policy.S3CreateBucket},
		objects: []policy.S3Action{policy.S3PutObject, policy.S3AbortMultipartUpload, policy.S3ListMultipartUploadParts},
	}
	changing = grant{
		objects: []policy.S3Action{policy.S3DeleteObject, policy.S3PutObjectTagging, policy.S3DeleteObjectTagging, policy.S3PutObjectAcl},
	}

	replicating = grant{
		bucket:  []policy.S3Action{policy.S3GetBucketLocation, policy.S3GetBucketVersioning, policy.S3ReplicateObject},
		listing: []policy.S3Action{policy.S3ListBucket, policy.S3ListBucketVersions},
		objects: []policy.S3Action{policy.S3GetObject, policy.S3GetObjectVersion, policy.S3ReplicateObject, policy.S3BypassGovernanceRetention},
	}

	grants = map[Access]grant{ReadOnly: reading, WriteOnly: writing, ReadWrite: reading.plus(writing).plus(changing), Replication: replicating}
)

func (g grant) plus(h grant) grant {
	return grant{slices.Concat(g.bucket, h.bucket), slices.Concat(g.totals, h.totals), slices.Concat(g.listing, h.listing), slices.Concat(g.objects, h.objects)}
}

const arnPrefix = "arn:aws:s3:::"

// escapeWildcards makes text match only itself in a resource or a StringLike condition.
var escapeWildcards = strings.NewReplacer("*", "${*}", "?", "${?}", "$", "${$}").Replace

// scope returns the policy that limits a key to buckets, which must have valid names, and a prefix.
func (g grant) scope(names []string, prefix string) []byte {
	pattern := escapeWildcards(prefix) + "*"
	var buckets, objects resources
	for _, name := range names {
		buckets, objects = append(buckets, arnPrefix+name), append(objects, arnPrefix+name+"/"+pattern)
	}
	onBucket, listing := allow("Bucket", buckets, g.bucket), allow("List", buckets, g.listing)
	if prefix == "" {
		onBucket = allow("Bucket", buckets, g.bucket, g.totals)
	} else {
		listing.Condition = map[string]map[string]string{"StringLike": {"s3:prefix": pattern}}
	}
	return document(allow("ListBuckets", buckets, listBuckets), onBucket, listing, allow("Objects", objects, g.objects))
}

// resources is a list in JSON, or a string if it has one element.
type resources []string

func (r resources) MarshalJSON() ([]byte, error) {
	if len(r) == 1 {
		return json.Marshal(r[0])
	}
	return json.Marshal([]string(r))
}

func (r *resources) UnmarshalJSON(b []byte) error {
	if b[0] == '[' {
		return json.Unmarshal(b, (*[]string)(r))
	}
	*r = resources{""}
	return json.Unmarshal(b, &(*r)[0])
}

// statement is a statement of a generated policy.
type statement struct {
	Sid       string `json:",omitempty"`
	Effect    string
	Action    []string
	Resource  resources
	Condition map[string]map[string]string `json:",omitempty"`
}

func allow(sid string, resource resources, actions ...[]policy.S3Action) statement {
	s := statement{Sid: sid, Effect: "Allow", Resource: resource}
	for _, a := range policy.S3(slices.Concat(actions...)...).List() {
		s.Action = append(s.Action, a.String())
	}
	return s
}

// document returns a policy of the statements that have actions.
func document(statements ...statement) []byte {
	doc, _ := json.Marshal(struct { // only strings, so it cannot fail
		Version   string
		Statement []statement
	}{"2012-10-17", slices.DeleteFunc(statements, func(s statement) bool { return len(s.Action) == 0 })})
	return doc
}

var unescapeWildcards = strings.NewReplacer("${*}", "*", "${?}", "?", "${$}", "$").Replace

// SummarizeScope returns the Bucket, Prefix and Access that generate a scope document. It returns
// false for any other document, so a summary never hides a statement.
func SummarizeScope(scope []byte) (spec KeySpec, ok bool) {
	if spec, ok = SummarizeAnyScope(scope); len(spec.MoreBuckets) > 0 || spec.Access == Replication {
		return KeySpec{}, false
	}
	return spec, ok
}

// SummarizeAnyScope is SummarizeScope for callers that can also show MoreBuckets and Replication.
func SummarizeAnyScope(scope []byte) (spec KeySpec, ok bool) {
	var parsed struct{ Statement []statement }
	if json.Unmarshal(scope, &parsed) != nil || len(parsed.Statement) == 0 {
		return KeySpec{}, false
	}
	for i, objects := range parsed.Statement[len(parsed.Statement)-1].Resource {
		bucket, pattern, _ := strings.Cut(strings.TrimPrefix(objects, arnPrefix), "/")
		if i == 0 {
			spec = KeySpec{Bucket: bucket, Prefix: unescapeWildcards(strings.TrimSuffix(pattern, "*"))}
		} else {
			spec.MoreBuckets = append(spec.MoreBuckets, bucket)
		}
	}
	for spec.Access = range grants {
		if generated, err := spec.ScopeDocument(); err == nil && sameJSON(generated, scope) {
			return spec, true
		}
	}
	return KeySpec{}, false
}

func sameJSON(a, b []byte) bool {
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}
