package api

import (
	"errors"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// This file has the permission rules that take more than one check, and are the same in both APIs.

// Checker returns nil if the caller of a request has what it needs on a key of a bucket.
type Checker func(values policy.Values, need policy.Need, b metadata.BucketPermissions, key string) error

// HeadBucket accepts GetBucketLocation instead of ListBucket, so that users who may list only a
// prefix pass the start-up checks of their clients.
func (check Checker) HeadBucket(values policy.Values, b metadata.BucketPermissions) error {
	err := check(values, policy.Needs(policy.HeadBucket, policy.S3ListBucket), b, "")
	if errors.Is(err, object.ErrDenied) {
		err = check(values, policy.HeadBucket.Need(), b, "") // each layer may allow another of the two
	}
	return err
}

// Lock checks that the caller may give a new object the retention and legal hold that it asks for.
// A permission to write is not enough, because a lock binds the bucket's owner too.
func (check Checker) Lock(values policy.Values, l metadata.Lock, b metadata.BucketPermissions, key string) error {
	need := policy.Needs(policy.ManageBucket)
	if l.Mode != 0 {
		need.All = need.All.With(policy.S3PutObjectRetention)
	}
	if l.Hold != 0 {
		need.All = need.All.With(policy.S3PutObjectLegalHold)
	}
	if !need.Named() {
		return nil
	}
	return check(values, need, b, key)
}

// CreateBucket checks a need on a bucket that has only a name so far.
func (check Checker) CreateBucket(values policy.Values, need policy.Need, name string) error {
	return check(values, need, metadata.BucketPermissions{Bucket: metadata.Bucket{Name: name}}, "")
}
