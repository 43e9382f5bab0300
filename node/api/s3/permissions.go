package s3

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/replica"
)

// authorise checks the permissions of the route. Forms, copy sources and the keys of a batch
// delete are checked when they are known.
func (c *call) authorise(ctx context.Context) error {
	key := c.addr.key
	switch c.route.action {
	case policy.HeadBucket:
		if c.route.params == "" {
			return api.Checker(c.check).HeadBucket(c, c.bucket)
		}
	case policy.CreateBucket:
		return api.Checker(c.check).CreateBucket(c, c.need(), c.addr.bucket)
	case policy.MoveObject:
		return c.authoriseRename(ctx)
	case policy.ListObjects, policy.ListVersions:
		key = c.query["prefix"]
	case policy.ManageBucket:
		if c.route.params == replica.Parameter {
			key = c.query[replica.KeyParameter]
		}
	}
	return c.check(c, c.need(), c.bucket, key)
}

// reauthorize repeats the checks of the request with the present clock, key, policies and bucket.
func (c *call) reauthorize(ctx context.Context) error {
	if err := c.checkClock(ctx); err != nil {
		return err
	}
	return c.authorizer.Reauthorize(ctx, c.Keys, c.caller, &c.bucket)
}

// afterDocument covers a check whose conditions read the body, and which thus began before the body arrived.
func (c *call) afterDocument(ctx context.Context) error {
	if c.body.document == nil {
		return nil
	}
	return c.reauthorize(ctx)
}

// check implements api.Checker.
func (c *call) check(values policy.Values, need policy.Need, b metadata.BucketPermissions, key string) error {
	who := c.subject()
	who.Values = values
	return c.authorizer.Check(who, need, b, key)
}

// mayKnowMissing reports whether an authorized caller may learn that its object does not exist.
// Callers with an Identity can often list only a prefix, or nothing, and their clients need the 404.
func (c *call) mayKnowMissing() bool {
	return c.hasIdentity() && c.authorizer.AllowedDirectly() || c.mayListKey()
}

// mayListKey reports whether the caller could look for the request's key in a listing.
func (c *call) mayListKey() bool {
	op, list := c.newOperation(), policy.ListObjects.Need()
	if c.check(op, list, c.bucket, c.addr.key) == nil {
		return true
	}
	op.Set(policy.KeyPrefix, c.addr.key)
	return c.hasIdentity() && c.check(op, list, c.bucket, c.addr.key) == nil
}

func (c *call) hasIdentity() bool { return c.caller != nil && c.caller.Identity != nil }

// subject is the caller, as permissions see it.
func (c *call) subject() policy.Subject {
	who := api.Subject(c.r, c.caller, c.TrustedProxies)
	who.At, who.Values = c.Now(), c
	return who
}

// need returns the permissions that the request needs on its own bucket or key.
func (c *call) need() policy.Need {
	if c.describesObject() {
		return c.needToWrite()
	}
	if c.route.action == policy.CreateBucket {
		return c.needToCreate()
	}
	return policy.Need{Action: c.route.action, All: c.route.names}.ForVersion(c.version())
}

// describesObject reports whether the headers of the request say what a new object is to have.
func (c *call) describesObject() bool {
	switch c.route.op {
	case "PutObject", "PostObject", "CopyObject", "CreateMultipartUpload":
		return c.addr.level == objectLevel // a form, once its fields are read
	}
	return false
}

// needToWrite is need for a request that describes an object. Amazon requires an Allow for its
// tags and ACL; here they must only not be denied, because clients have always sent them without.
// An ACL that makes the object public does need the Allow: see checkACL. So do tags that a policy
// tests, which object.Judge checks.
func (c *call) needToWrite() policy.Need {
	need := policy.Needs(policy.CreateObject, policy.S3PutObject)
	if c.route.action == policy.CreateUpload {
		need.Action = policy.CreateUpload
	}
	if len(c.headerTags()) > 0 {
		need = need.UnlessDenied(policy.S3PutObjectTagging)
	}
	if acl, _ := c.headerACL(); acl != "" && acl != "private" && !c.ignoresACL() {
		need = need.UnlessDenied(policy.S3PutObjectAcl)
	}
	return need
}

// authoriseSource checks that the caller may read the source of a copy, and returns its bucket.
func (c *call) authoriseSource(ctx context.Context, name object.Target, notDenied ...policy.S3Action) (metadata.Bucket, error) {
	bucket, err := c.Objects.BucketPermissions(ctx, name.Bucket)
	if err != nil {
		return bucket.Bucket, err
	}
	if owner := c.r.Header.Get("X-Amz-Source-Expected-Bucket-Owner"); owner != "" && owner != bucket.Owner {
		return bucket.Bucket, object.ErrDenied
	}
	read := c.newOperation()
	read.Set(policy.KeyVersionID, string(name.VersionID))
	need := policy.Needs(policy.GetObject, policy.S3GetObject).ForVersion(name.VersionID).UnlessDenied(notDenied...)
	return bucket.Bucket, c.check(read, need, bucket, name.Key)
}

// authoriseKeptTags checks a copy that gives the tags of its source to another key, or brings
// back those of a version: it reads and writes them.
func (c *call) authoriseKeptTags(ctx context.Context, source metadata.Object) error {
	_, version := cutVersion(c.r.Header.Get(copySource))
	if len(source.Tags) == 0 {
		return nil
	}
	if source.Bucket == c.bucket.Name && source.Key == c.addr.key && version == "" { // the tags may publish its new metadata
		who, write := c.subject(), c.newOperation()
		who.Values, write.Tags = write, source.Tags
		return c.authorizer.CheckTags(who, c.bucket, c.addr.key)
	}
	readTags := policy.S3GetObjectTagging
	if version != "" {
		readTags = policy.S3GetObjectVersionTagging
	}
	if _, err := c.authoriseSource(ctx, object.Target{Bucket: source.Bucket, Key: source.Key, VersionID: version}, readTags); err != nil {
		return err
	}
	return c.authoriseTagsOf(source)
}

// authoriseTagsOf checks the write as if it had sent the tags of o, which its content gets.
func (c *call) authoriseTagsOf(o metadata.Object) error {
	if len(o.Tags) == 0 {
		return nil
	}
	write, err := c.parseOperation()
	if err != nil {
		return err
	}
	write.Tags = o.Tags
	return c.check(write, c.need().UnlessDenied(policy.S3PutObjectTagging), c.bucket, c.addr.key)
}

// deleteRights returns a check of a need for the keys of a batch delete. Consecutive keys with the
// same version ID and ETag share one evaluation of the policy's conditions.
func (c *call) deleteRights(need policy.Need) func(deleteItem) error {
	var last *deleteItem
	var permissions object.Permissions
	return func(item deleteItem) (err error) {
		if last == nil || item.VersionID != last.VersionID || item.ETag != last.ETag {
			who, op := c.subject(), c.newOperation()
			op.Set(policy.KeyVersionID, string(item.VersionID))
			op.Set(policy.KeyIfMatch, object.Unquote(item.ETag))
			who.Values, last = op, nil
			if permissions, err = c.authorizer.PermissionsFor(who, need.ForVersion(item.VersionID), c.bucket); err != nil {
				return err
			}
			last = &item
		}
		return permissions.To(item.Key)
	}
}

// may reports whether the caller has a further permission on the version that the request names.
func (c *call) may(need policy.Need) bool {
	return c.check(c, need.ForVersion(c.version()), c.bucket, c.addr.key) == nil
}
