package s3

import (
	"net/url"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// tellExpiration sets x-amz-expiration if a lifecycle rule will expire the object. A
// noncurrent version gets no header.
func (c *call) tellExpiration(o metadata.Object) {
	var e object.Expiration
	var err error
	if c.query["versionId"] == "" {
		e, err = c.Objects.Expiration(c.bucket, o)
	} else {
		e, err = c.Objects.VersionExpiration(c.r.Context(), c.bucket, o)
	}
	switch {
	case err != nil: // the request itself has succeeded, so only the header is left out
		c.Logger.WarnContext(c.r.Context(), "cannot determine when an object expires", "bucket", c.bucket.Name, "err", err)
	case !e.At.IsZero():
		c.w.Header().Set("X-Amz-Expiration", `expiry-date="`+httpTime(e.At)+`", rule-id="`+url.PathEscape(e.Rule)+`"`)
	}
}
