package s3

import (
	"net/url"

	"github.com/partstore/partstore/metadata"
)

// tellExpiration sets x-amz-expiration if a lifecycle rule will delete the object.
func (c *call) tellExpiration(o metadata.Object) {
	e, err := c.Objects.Expiration(c.bucket, o)
	switch {
	case err != nil: // the request itself has succeeded, so only the header is left out
		c.Logger.WarnContext(c.r.Context(), "cannot read the lifecycle rules", "bucket", c.bucket.Name, "err", err)
	case !e.At.IsZero():
		c.w.Header().Set("X-Amz-Expiration", `expiry-date="`+httpTime(e.At)+`", rule-id="`+url.PathEscape(e.Rule)+`"`)
	}
}
