package iam

import "github.com/partstore/partstore/node/policy"

// builtIn are the documents of the policies that every cluster has. They apply to all buckets.
// The admin policy gives no access to objects, so that it can be attached to the root user.
var builtIn = map[string][]byte{
	"readonly":  document(allow("", arnPrefix+"*", listBuckets, reading.bucket, reading.totals, reading.listing, reading.objects)),
	"writeonly": document(allow("", arnPrefix+"*", []policy.S3Action{policy.S3GetBucketLocation}, writing.objects)),
	"readwrite": document(statement{Effect: "Allow", Action: []string{"s3:*"}, Resource: arnPrefix + "*"}),
	AdminPolicy: document(statement{Effect: "Allow", Action: []string{"admin:*"}, Resource: "*"}),
}

// IsBuiltIn reports whether name is a built-in policy, which cannot be changed or deleted.
func IsBuiltIn(name string) bool { return builtIn[name] != nil }
