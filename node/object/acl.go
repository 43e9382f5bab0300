package object

import (
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/policy"
)

// ACL is whom a bucket's owner gives something in general.
type ACL []Grant

// Grant gives somebody a permission.
type Grant struct {
	User        string // ID, or Everybody
	Read, Write bool   // both: all that can be given
	List        bool   // listing only: the S3 bucket ACL public-read
}

// gives reports whether the list gives somebody, or everybody, what it takes.
func (l ACL) gives(who Subject, needs permission) bool {
	return slices.ContainsFunc(l, func(g Grant) bool {
		his := g.User == Everybody && !who.Alone || who.User != "" && g.User == who.User
		return his && (needs == reader && g.Read || needs == writer && g.Write)
	})
}

// HonorsPublicRead reports whether the S3 ACL public-read takes effect in a bucket.
func HonorsPublicRead(b metadata.BucketRights) bool {
	return b.Ownership.EnablesACLs() && !ReadPublicAccess(b.Public).IgnoreACLs
}

// The actions that public-read allows, on an object and on a bucket.
var (
	objectReads = Of(GetObject, HeadObject, ReadAttributes)
	listings    = Of(HeadBucket, ListObjects, ListVersions, ListUploads)
)

// listsPublicly reports whether the bucket ACL public-read allows an action. An ACL that cannot
// be read allows nothing.
func (j *Judge) listsPublicly(who Subject, need policy.Need, b metadata.BucketRights) bool {
	if !listings.Has(need.Action) || need.ReachesHistory(b.Bucket) || who.Alone || !HonorsPublicRead(b) {
		return false
	}
	list, err := j.ACL(b.ACL)
	return err == nil && slices.Contains(list, Grant{User: Everybody, List: true})
}
