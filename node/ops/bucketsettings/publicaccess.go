package bucketsettings

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

// Amazon's Block Public Access for a whole account or organization disables public bucket policies, and no bucket
// setting shows it. Reading it takes another host and the account's ID. So a migration tries the policy instead, with
// requests that have no credentials. The block applies to a policy as a whole, so one success rules it out.

// These limit the requests for one bucket.
const (
	maxTriedResources = 8
	maxTriedKeys      = 3 // for each resource
)

const toPublish = "; if the bucket is meant to be public, set its policy here"

// The reasons to leave out every Allow.
var (
	errBucketBlocks = errors.New("the source has Block Public Access")
	errRefused      = errors.New("the source refuses anonymous requests, as with an account's Block Public Access" + toPublish)
	errUntried      = errors.New("no anonymous request could rule out the account's Block Public Access" + toPublish)
)

// convertUnlessBlocked converts the policy of a store other than MinIO, without its Allows if they have no effect there.
func (c policyConverter) convertUnlessBlocked(ctx context.Context, from source.Bucket, document []byte) ([]byte, []Warning, error) {
	_, block, err := from.Document(ctx, "publicAccessBlock")
	if err != nil {
		return nil, nil, err
	}
	if strings.Contains(string(block), "<RestrictPublicBuckets>true<") {
		c.blocked = errBucketBlocks
	}
	stored, warnings, err := c.convert(document)
	if err != nil || !allowsAnyone(stored) {
		return stored, warnings, err
	}
	// A policy for fixed addresses is not public, and is never blocked, unless a statement that was left out is public.
	if parsed, err := (s3.Settings{}).Policy(stored); err != nil || !parsed.Public() && !losesAccess(warnings) {
		return stored, warnings, err
	}
	vendor, err := from.Vendor(ctx)
	if err != nil || vendor == source.Partstore { // it has no such setting
		return stored, warnings, err
	}
	t := trial{from: from, bucket: c.bucket, amazon: vendor == source.Amazon, statements: storedStatements(stored)}
	switch err := t.run(ctx); {
	case err != nil:
		return nil, nil, err
	case t.served:
	case t.refused:
		c.blocked = errRefused
	case t.amazon:
		c.blocked = errUntried
	}
	return c.convert(document)
}

// trial sends anonymous requests that a policy allows, until one is served.
type trial struct {
	from       source.Bucket
	bucket     string
	amazon     bool
	statements []statement

	served, refused bool
}

func (t *trial) run(ctx context.Context) error {
	var patterns []string
	lists := false
	for _, s := range t.statements {
		// A refusal may be due to a condition. That costs nothing at Amazon, where only a success keeps the policy.
		if !s.allows() || len(s.Condition) > 0 && !t.amazon {
			continue
		}
		lists = lists || s.names("s3:ListBucket") && s.covers(t.bucket)
		for _, resource := range s.Resource {
			if _, pattern, ok := strings.Cut(resource, "/"); ok && s.names("s3:GetObject") && !slices.Contains(patterns, pattern) {
				patterns = append(patterns, pattern)
			}
		}
	}
	for _, pattern := range patterns[:min(len(patterns), maxTriedResources)] {
		if err := t.tryObjects(ctx, pattern); err != nil || t.served {
			return err
		}
	}
	if !lists || t.denies("s3:ListBucket", t.bucket) {
		return nil
	}
	if _, acl, err := t.from.Document(ctx, "acl"); acl != nil || isFault(err) { // a public ACL would serve it too
		return err
	}
	return t.note(t.from.AnonymousList(ctx))
}

func (t *trial) tryObjects(ctx context.Context, pattern string) error {
	keys, err := t.from.SampleKeys(ctx, pattern[:strings.IndexAny(pattern+"*", "*?")])
	if isFault(err) {
		return err
	}
	keys = slices.DeleteFunc(keys, func(key string) bool {
		return !policy.NewEffort().Glob(pattern, key) || t.denies("s3:GetObject", t.bucket+"/"+key)
	})
	for _, key := range keys[:min(len(keys), maxTriedKeys)] {
		public, err := t.from.HasPublicACL(ctx, key)
		if isFault(err) {
			return err
		}
		if public { // it would be served without the policy too
			continue
		}
		if err := t.note(t.from.AnonymousGet(ctx, key)); err != nil || t.served {
			return err
		}
	}
	return nil
}

// note records the result of an anonymous request.
func (t *trial) note(err error) error {
	if isFault(err) {
		return err
	}
	t.served = err == nil
	t.refused = t.refused || remote.Status(err) == http.StatusForbidden || remote.Status(err) == http.StatusUnauthorized
	return nil
}

// isFault reports whether a request got no answer that it would get again.
func isFault(err error) bool {
	status := remote.Status(err)
	return err != nil && (status == 0 || status >= http.StatusTooManyRequests)
}

// denies reports whether a Deny without a condition covers a request.
func (t *trial) denies(action, resource string) bool {
	return slices.ContainsFunc(t.statements, func(s statement) bool {
		return !s.allows() && len(s.Condition) == 0 && s.names(action) && s.covers(resource)
	})
}

func (s statement) covers(resource string) bool {
	return slices.ContainsFunc(s.Resource, func(pattern string) bool { return policy.NewEffort().Glob(pattern, "arn:aws:s3:::"+resource) })
}
