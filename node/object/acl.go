package object

import (
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// ACL is the access control list of a bucket: the permissions that its owner grants to other users or to the
// public.
type ACL []Grant

// Grant is one entry of an ACL.
type Grant struct {
	User        string // a user ID, or Everybody for public access
	Read, Write bool   // setting both means full control
	List        bool   // allows only listing the bucket, which is what the S3 bucket ACL public-read grants
}

// allows reports whether the ACL grants the required permission, `needs`, to the caller, `who`. If who.Alone is
// set, grants to the public do not apply to the caller.
func (l ACL) allows(who policy.Subject, needs permission) bool {
	return slices.ContainsFunc(l, func(g Grant) bool {
		applies := g.User == policy.Everybody && !who.Alone || who.User != "" && g.User == who.User
		return applies && (needs == reader && g.Read || needs == writer && g.Write)
	})
}

// HonorsPublicRead reports whether the S3 ACL public-read takes effect in a bucket. It does if the bucket's Object
// Ownership setting enables ACLs, and its Block Public Access setting does not ignore them.
func HonorsPublicRead(b metadata.BucketPermissions) bool {
	return b.Ownership.EnablesACLs() && !ReadPublicAccess(b.Public).IgnoreACLs
}

// The actions that public-read allows, on an object and on a bucket.
var (
	objectReads = policy.Of(policy.GetObject, policy.HeadObject, policy.ReadAttributes)
	listings    = policy.Of(policy.HeadBucket, policy.ListObjects, policy.ListVersions, policy.ListUploads)
)

// listsPublicly reports whether the bucket b has the ACL public-read, and that ACL allows the listing request that
// `need` describes. An ACL that cannot be parsed allows nothing.
func (j *Judge) listsPublicly(who policy.Subject, need policy.Need, b metadata.BucketPermissions) bool {
	if !listings.Has(need.Action) || need.ReachesHistory(b.Bucket) || who.Alone || !HonorsPublicRead(b) {
		return false
	}
	list, err := j.ACL(b.ACL)
	return err == nil && slices.Contains(list, Grant{User: policy.Everybody, List: true})
}
