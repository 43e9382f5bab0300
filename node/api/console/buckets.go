package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/sts"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// maxSummaries limits the buckets of one request.
const maxSummaries = 100

// UsageRegistry reads what buckets hold, and their quotas.
type UsageRegistry interface {
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)
	Usage(ctx context.Context, bucket string) (metadata.Usage, error)
}

// bucketSummary leaves out what the user may not see.
type bucketSummary struct {
	Name    string       `json:"name"`
	Public  *bool        `json:"public,omitempty"`
	Usage   *bucketUsage `json:"usage,omitempty"`
	Replica bool         `json:"replica,omitempty"` // shown with the usage

	// WebsiteURL depends only on the name and on the settings of the node.
	WebsiteURL string `json:"website_url,omitempty"`
}

// bucketUsage has the field names of a bucket in the admin API.
type bucketUsage struct {
	Objects           int64       `json:"objects"`
	Bytes             int64       `json:"bytes"`
	NoncurrentObjects int64       `json:"noncurrent_objects"`
	NoncurrentBytes   int64       `json:"noncurrent_bytes"`
	DeleteMarkers     int64       `json:"delete_markers"`
	UploadBytes       int64       `json:"upload_bytes"`
	Quota             bucketQuota `json:"quota"`
}

type bucketQuota struct {
	Bytes   int64 `json:"bytes"`
	Objects int64 `json:"objects"`
}

// getBuckets summarizes the named buckets that exist. S3 has no operation for usage, and would need
// several requests per bucket to tell whether it is public.
func (h *handler) getBuckets(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	names := query["bucket"]
	if err != nil || len(query) != 1 || len(names) == 0 || len(names) > maxSummaries {
		return invalid("Give the parameter bucket 1 to %d times, and no other parameter.", maxSummaries)
	}
	who, summaries := h.subject(r, s), []bucketSummary{}
	for _, name := range names {
		switch summary, err := h.summarize(r.Context(), who, name); {
		case err == nil:
			summaries = append(summaries, summary)
		case !errors.Is(err, metadata.ErrBucketNotFound) || errors.Is(err, metadata.ErrBucketReplaced):
			return err
		}
	}
	return writeJSON(w, http.StatusOK, map[string][]bucketSummary{"buckets": summaries})
}

// subject is the user as policy conditions see them in a request to /api/s3.
func (h *handler) subject(r *http.Request, s *sts.ConsoleSession) policy.Subject {
	return h.subjectWith(r, s, func(*api.Operation) {})
}

// subjectWith is subject for an operation that has values of its own.
func (h *handler) subjectWith(r *http.Request, s *sts.ConsoleSession, describe func(*api.Operation)) policy.Subject {
	op := api.NewOperation(r)
	describe(op)
	op.Set(policy.KeyRequestedRegion, h.Region)
	op.Set(policy.KeySignatureVersion, "AWS4-HMAC-SHA256")
	op.Set(policy.KeyAuthType, "REST-HEADER")
	op.Set(policy.KeySignatureAge, "0")
	op.Set(policy.KeyContentSHA256, signature.UnsignedPayload)
	who := api.Subject(r, &s.Credential, h.TrustedProxies)
	who.At, who.Values = time.Now(), op
	return who
}

func (h *handler) summarize(ctx context.Context, who policy.Subject, name string) (bucketSummary, error) {
	ctx = metadata.PinBuckets(ctx, who.At)
	summary, authorizer := bucketSummary{Name: name}, h.Objects.NewJudge(ctx)
	b, err := h.Objects.BucketPermissions(ctx, name)
	if err != nil {
		return summary, err
	}
	if h.WebsiteURL != nil {
		summary.WebsiteURL = h.WebsiteURL(name)
	}
	if err = authorizer.Check(who, policy.ReadStats.Need(), b, ""); err == nil {
		summary.Replica = b.Replica
		summary.Usage, err = h.usage(ctx, name)
	}
	if err != nil && !errors.Is(err, object.ErrDenied) {
		return summary, err
	}
	if err = authorizer.Check(who, policy.Needs(policy.ManageBucket, policy.S3GetBucketPolicyStatus), b, ""); err == nil {
		summary.Public = new(bool)
		*summary.Public, err = isPublic(authorizer, b)
	}
	if errors.Is(err, object.ErrDenied) {
		err = nil
	}
	return summary, err
}

func (h *handler) usage(ctx context.Context, name string) (*bucketUsage, error) {
	b, err := h.Usage.Bucket(ctx, name) // the cached bucket may lack a quota that was just set
	if err != nil {
		return nil, err
	}
	u, err := h.Usage.Usage(ctx, name)
	return &bucketUsage{
		Objects: u.Objects, Bytes: u.Bytes, NoncurrentObjects: u.NoncurrentObjects, NoncurrentBytes: u.NoncurrentBytes,
		DeleteMarkers: u.DeleteMarkers, UploadBytes: u.UploadBytes, Quota: bucketQuota(b.Quota),
	}, err
}

// isPublic reports whether a bucket's policy or ACL gives anonymous clients access that Block Public Access does not stop.
func isPublic(authorizer *object.Judge, b metadata.BucketPermissions) (bool, error) {
	block := object.ReadPublicAccess(b.Public)
	if len(b.Policy) > 0 && !block.RestrictPolicies {
		if p, err := authorizer.Settings.Policy(b.Policy); err != nil || p.Public() {
			return err == nil, err
		}
	}
	acl, err := authorizer.ACL(b.ACL)
	return !block.IgnoreACLs && slices.ContainsFunc(acl, func(g object.Grant) bool {
		return g.User == policy.Everybody && (g.Read || g.Write || object.HonorsPublicRead(b))
	}), err
}
