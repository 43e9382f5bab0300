package s3

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/replica"
)

// serveReplica serves the requests with which another cluster writes to a bucket in replica mode.
func (c *call) serveReplica(ctx context.Context) error {
	key := c.query[replica.KeyParameter]
	if c.caller == nil {
		return object.ErrDenied
	}
	payload := func() (object.Payload, error) { return c.payload(metadata.MaxPartSize) }
	return replica.Receiver{Registry: c.Registry, Objects: c.Objects}.Serve(ctx, c.w, replica.Request{
		Method: c.r.Method, Bucket: c.bucket.Name, Query: c.query, Header: c.r.Header, Payload: payload,
		Bypass:     c.check(c, object.BypassNeed, c.bucket, key) == nil,
		MayDestroy: func() error { return c.check(c, c.need().UnlessDenied(policy.S3ReplicateDelete), c.bucket, key) },
		MayReuse: func(other string, remove bool) error {
			if err := c.check(c, c.need(), c.bucket, other); err != nil || !remove {
				return err
			}
			return c.check(c, c.need().UnlessDenied(policy.S3ReplicateDelete), c.bucket, other)
		},
		MayRead: func() (*object.Judge, error) {
			version := metadata.VersionID(c.query[replica.VersionParameter])
			return c.authorizer, c.check(c, policy.GetObject.Need().ForVersion(version), c.bucket, key)
		},
	})
}
