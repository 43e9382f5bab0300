package s3

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// hostBucket is the bucket that the request's host names: one in front of a base
// domain, one that the host is bound to, or one in front of localhost. Any other host
// is the service.
func (c *call) hostBucket(ctx context.Context) (string, error) {
	if c.console != nil {
		return "", nil
	}
	host := front.NormalHost(c.r.Host)
	if bucket, err := c.Objects.BoundBucket(ctx, host, c.bases); bucket != "" || err != nil {
		return bucket, err
	}
	return hostBucket(host, c.bases.For(host)), nil
}

// strayLabel splits a host outside the base domains whose first label could be a bucket.
// The client may mean that bucket, although the request is read in path style.
func (c *call) strayLabel() (label, domain string, ok bool) {
	host := front.NormalHost(c.r.Host)
	label, domain, ok = strings.Cut(host, ".")
	return label, domain, ok && !c.addr.virtualHost && !c.bases.Cover(host) && front.ValidDomain(host) && iam.IsBucketName(label)
}

// hostNamesBucket reports whether a stray label is an existing bucket. Anonymous callers
// are not told.
func (c *call) hostNamesBucket(ctx context.Context) bool {
	label, _, ok := c.strayLabel()
	if !ok || c.caller == nil {
		return false
	}
	_, err := c.Registry.BucketPermissions(ctx, label)
	return err == nil
}

// listParameters belong to ListObjects, and not to ListBuckets.
var listParameters = []string{"delimiter", "encoding-type", "marker", "max-keys"}

// checkHost refuses to answer a listing of objects with the list of buckets, and to write to a bucket that the client
// probably does not mean.
func (c *call) checkHost(ctx context.Context) error {
	if c.addr.level == serviceLevel && slices.ContainsFunc(listParameters, c.query.has) && c.hostNamesBucket(ctx) {
		return c.withHostHint(signature.InvalidRequest)
	}
	host := front.NormalHost(c.r.Host)
	if api.Reads(c.r) || c.addr.level == serviceLevel || c.addr.virtualHost || c.console != nil || c.bases.Cover(host) {
		return nil
	}
	return c.Objects.CheckStrayHost(c.caller, host, c.addr.bucket)
}

// explainHost adds the likely cause to the errors that follow when client and server
// disagree about whether the host names a bucket.
func (c *call) explainHost(ctx context.Context, err error) error {
	if err == nil || errors.Is(err, object.ErrAmbiguousHost) {
		return err
	}
	host, missing := front.NormalHost(c.r.Host), errors.Is(err, metadata.ErrBucketNotFound)
	if missing && c.bucket.Name == "" && c.addr.virtualHost && !c.bases.Cover(host) && c.bases.For(host).Cover(host) {
		return object.Refuse(metadata.ErrBucketNotFound,
			"The bucket that the host name begins with does not exist. If %s is the name of the server, add it to base_domains.", host)
	}
	if _, _, stray := c.strayLabel(); !stray {
		return err
	}
	creates := c.route != nil && c.route.action == policy.CreateBucket && rowOf(err).status == http.StatusBadRequest
	if errors.Is(err, errMethodNotAllowed) && c.addr.level != objectLevel || (missing || creates) && c.hostNamesBucket(ctx) {
		return c.withHostHint(err)
	}
	return err
}

func (c *call) withHostHint(err error) error {
	label, domain, _ := c.strayLabel()
	row := rowOf(err)
	message, _ := wordsOf(err, row)
	return object.Refuse(row.err, "%s. If the host name means the bucket %s, set the client to path style, or add %s to base_domains on the server.",
		strings.TrimSuffix(message, "."), label, domain)
}
