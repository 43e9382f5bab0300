package qingstor

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// authorise checks the permissions of the route. Forms, sources, the objects of an image action
// and the keys of a batch delete are checked when they are known.
func (c *call) authorise(ctx context.Context) error {
	key := c.addr.key
	switch c.route.action {
	case policy.HeadBucket:
		return api.Checker(c.check).HeadBucket(c, c.bucket)
	case policy.CreateBucket:
		return api.Checker(c.check).CreateBucket(c, c.need(), c.addr.bucket)
	case policy.MoveObject:
		return c.authorizeMove(ctx)
	case policy.ListObjects, policy.ListVersions:
		key = c.query.get("prefix")
	}
	return c.check(c, c.need(), c.bucket, key)
}

// need returns the permissions that the request needs on its own bucket or key.
func (c *call) need() policy.Need {
	return policy.Need{Action: c.route.action, All: c.route.names}.ForVersion(c.version())
}

// reauthorize repeats the checks of the request with the present clock, key, policies and bucket.
func (c *call) reauthorize(ctx context.Context) error {
	if err := c.checkClock(ctx); err != nil {
		return err
	}
	return c.authorizer.Reauthorize(ctx, c.Keys, c.caller, &c.bucket)
}

// check implements api.Checker.
func (c *call) check(values policy.Values, need policy.Need, b metadata.BucketPermissions, key string) error {
	who := c.subject()
	who.Values = values
	return c.authorizer.Check(who, need, b, key)
}

// subject is the caller, as permissions see it.
func (c *call) subject() policy.Subject {
	who := api.Subject(c.r, c.caller, c.TrustedProxies)
	who.At, who.Values, who.Alone = c.Now(), c, c.alone
	return who
}

// authoriseSource checks that the caller may read the source, and delete it if it is moved.
func (c *call) authoriseSource(ctx context.Context, name object.Target, notDenied ...policy.S3Action) error {
	bucket, err := c.Objects.BucketPermissions(ctx, name.Bucket)
	if err != nil {
		return err
	}
	op := c.newOperation()
	op.Set(policy.KeyVersionID, string(name.VersionID))
	err = c.check(op, policy.Needs(policy.GetObject, policy.S3GetObject).UnlessDenied(notDenied...).ForVersion(name.VersionID), bucket, name.Key)
	if err != nil || c.route.action != policy.MoveObject {
		return err
	}
	return c.check(op, policy.Needs(policy.DeleteObject, policy.S3DeleteObject), bucket, name.Key)
}

// deleteRights returns a check for the keys of a batch delete. Consecutive keys with the same version
// ID share one evaluation of the policy's conditions.
func (c *call) deleteRights() func(object.Target) error {
	var last *metadata.VersionID
	var permissions object.Permissions
	return func(t object.Target) (err error) {
		if last == nil || t.VersionID != *last {
			who, op := c.subject(), c.newOperation()
			op.Set(policy.KeyVersionID, string(t.VersionID))
			who.Values, last = op, nil
			if permissions, err = c.authorizer.PermissionsFor(who, policy.DeleteObject.Need().ForVersion(t.VersionID), c.bucket); err != nil {
				return err
			}
			last = &t.VersionID
		}
		return permissions.To(t.Key)
	}
}

// authoriseCopyOf checks the destination again once the source is found. The source may come from another decoding of
// the header than the first. A copy inherits its tags, and a move inherits all its attributes.
func (c *call) authoriseCopyOf(ctx context.Context, source metadata.Object) error {
	op, err := c.parseOperation()
	if err != nil {
		return err
	}
	name, need := object.Target{Bucket: source.Bucket, Key: source.Key, VersionID: c.sourceVersion()}, c.need()
	op.SetSource(name)
	switch {
	case c.route.action == policy.UploadPart:
		return c.check(op, need, c.bucket, c.addr.key)
	case c.route.action == policy.MoveObject:
		op.Inherit(source.Headers, source.Optional)
	case source.Bucket == c.bucket.Name && source.Key == c.addr.key && name.VersionID == "": // it has all that already
		if err := c.check(op, need, c.bucket, c.addr.key); err != nil || len(source.Tags) == 0 {
			return err
		}
		who := c.subject()
		who.Values, op.Tags = op, source.Tags // they may publish its new metadata
		return c.authorizer.CheckTags(who, c.bucket, c.addr.key)
	}
	if op.Tags = source.Tags; len(op.Tags) > 0 {
		if err := c.authoriseSource(ctx, name, policy.S3GetObjectTagging); err != nil {
			return err
		}
		need = need.UnlessDenied(policy.S3PutObjectTagging)
	}
	return c.check(op, need, c.bucket, c.addr.key)
}

// authorizeAppend checks an append as if it had sent the tags of o, which its content gets.
func (c *call) authorizeAppend(o metadata.Object) error {
	if len(o.Tags) == 0 {
		return nil
	}
	op := c.newWrite(nil)
	op.Tags = o.Tags
	return c.check(op, c.need().UnlessDenied(policy.S3PutObjectTagging), c.bucket, c.addr.key)
}

// authorizeMove checks the destination of a move. A condition may ask for the tags, storage class or
// encryption that the object brings along, so a refusal is checked again with the source.
func (c *call) authorizeMove(ctx context.Context) error {
	refusal := c.check(c, c.need(), c.bucket, c.addr.key)
	if !errors.Is(refusal, object.ErrDenied) || c.caller == nil {
		return refusal
	}
	source, err := findSource(ctx, c, moveSource, c.Objects.Stat)
	switch {
	case errors.Is(err, metadata.ErrUnavailable):
		return err
	case err != nil:
		return refusal
	}
	return c.authoriseCopyOf(ctx, source)
}
