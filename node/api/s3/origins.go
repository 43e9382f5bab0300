package s3

import (
	"context"
	"net/http"

	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/object"
)

// CheckCORSOrigins validates Config.CORSOrigins. It refuses entries that no browser would
// ever match.
func CheckCORSOrigins(origins []string) error { return clustersettings.CheckCORSOrigins(origins) }

// defaultCORS is the rule for buckets that have none of their own.
func defaultCORS(origins []string) object.CORS {
	return object.CORS{Vary: true, Rules: []object.CORSRule{{
		Origins: origins, Methods: object.CORSMethods, Headers: []string{"*"}, Expose: []string{"ETag", "*"}, MaxAge: 600,
	}}}
}

// WithCORS lets scripts of the origins read the responses of another API on the S3 port. The S3
// handler answers their preflights.
func WithCORS(origins []string, api http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		allowOrigins(origins, r, w.Header())
		api.ServeHTTP(w, r)
	}
}

// allowOrigins adds the CORS headers for a request that names no bucket.
func allowOrigins(origins []string, r *http.Request, out http.Header) {
	if len(origins) == 0 {
		return
	}
	out.Set("Vary", "Origin")
	authorizer := object.Judge{Effort: *policy.NewEffort()}
	_ = authorizer.ApplyCORS(defaultCORS(origins), r, out) // an origin that is too costly to compare is not allowed
}

// preflight reports whether a browser is asking for permission to send a request. It
// repeats that request's URL, whose signature is for another method.
func (c *call) preflight() bool { return c.r.Method == http.MethodOptions }

// allowOrigin adds the CORS headers to the response. refused is the error of the checks so
// far, if any: scripts need the headers to read it.
func (c *call) allowOrigin(ctx context.Context, refused error) error {
	if c.console != nil {
		return nil
	}
	if c.addr.level == serviceLevel {
		allowOrigins(c.CORSOrigins, c.r, c.w.Header())
		return nil
	}
	rules, err := c.Objects.CORSRules(ctx, c.r, c.addr.bucket, c.bucket, refused != nil && rowOf(refused).status >= http.StatusInternalServerError)
	if err != nil || len(rules) == 0 && len(c.CORSOrigins) == 0 {
		return err
	}
	// Also without an Origin: a browser must not reuse that response for a script.
	c.w.Header().Set("Vary", "Origin")
	if len(rules) == 0 {
		return c.authorizer.ApplyCORS(defaultCORS(c.CORSOrigins), c.r, c.w.Header())
	}
	return c.authorizer.AllowOrigin(rules, c.r, c.w.Header())
}
