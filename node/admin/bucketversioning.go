package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// VersioningService reads and changes the versioning and object lock settings of buckets.
type VersioningService interface {
	// BucketVersioning returns the settings of a bucket.
	BucketVersioning(ctx context.Context, bucket string) (BucketVersioning, error)

	// SetBucketVersioning applies all of a change or none of it.
	SetBucketVersioning(ctx context.Context, change VersioningChange) error
}

// The versioning states of a bucket.
const (
	VersioningOff       = "off" // it was never enabled
	VersioningEnabled   = "enabled"
	VersioningSuspended = "suspended"
)

// The values of Retention.Mode.
const (
	RetentionNone       = "none"
	RetentionGovernance = "governance"
	RetentionCompliance = "compliance"
)

// Retention is the lock that new versions get by default. It has either Days or Years, unless the
// mode is RetentionNone.
type Retention struct {
	Mode  string `json:"mode"`
	Days  int    `json:"days,omitempty"`
	Years int    `json:"years,omitempty"`
}

// String returns the form that partctl accepts, such as "compliance:30d".
func (r Retention) String() string {
	switch {
	case r.Years != 0:
		return fmt.Sprintf("%s:%dy", r.Mode, r.Years)
	case r.Days != 0:
		return fmt.Sprintf("%s:%dd", r.Mode, r.Days)
	}
	return r.Mode
}

// BucketVersioning has the versioning and object lock settings of a bucket.
type BucketVersioning struct {
	Bucket           string    `json:"bucket"`
	Versioning       string    `json:"versioning"`
	ObjectLock       bool      `json:"object_lock"`
	DefaultRetention Retention `json:"default_retention"`
	EarliestExact    time.Time `json:"earliest_exact,omitzero"` // for a restore; absent if versioning is off
}

// VersioningChange changes the settings that it names, and keeps the others.
type VersioningChange struct {
	Bucket           string     `json:"bucket"`
	Versioning       string     `json:"versioning,omitempty"`  // VersioningEnabled or VersioningSuspended
	ObjectLock       *bool      `json:"object_lock,omitempty"` // only true: it cannot be disabled
	DefaultRetention *Retention `json:"default_retention,omitempty"`
}

// BucketVersioning returns the versioning and object lock settings of a bucket.
func (c *Client) BucketVersioning(ctx context.Context, bucket string) (BucketVersioning, error) {
	return ask[BucketVersioning](ctx, c, "GET /v1/bucket/versioning", url.Values{"bucket": {bucket}})
}

func (h *handler) bucketVersioning(r *http.Request) (any, error) {
	if h.versioning == nil {
		return noRoute(r)
	}
	return h.versioning.BucketVersioning(r.Context(), r.URL.Query().Get("bucket"))
}

// SetBucketVersioning changes the versioning and object lock settings of a bucket.
func (c *Client) SetBucketVersioning(ctx context.Context, change VersioningChange) error {
	return c.callWith(ctx, "POST /v1/bucket/versioning", change, nil)
}

func (h *handler) setBucketVersioning(r *http.Request, change VersioningChange) (any, error) {
	switch {
	case h.versioning == nil:
		return noRoute(r)
	case change == VersioningChange{Bucket: change.Bucket}:
		return nil, fmt.Errorf("%w: give versioning, object_lock or default_retention", ErrInvalid)
	case change.ObjectLock != nil && !*change.ObjectLock:
		return nil, fmt.Errorf("%w: object lock cannot be disabled", ErrInvalid)
	}
	auditDetail(r, "bucket", change.Bucket)
	auditDetail(r, "versioning", change.Versioning)
	auditDetail(r, "object_lock", when(change.ObjectLock != nil, "true"))
	if change.DefaultRetention != nil {
		auditDetail(r, "default_retention", change.DefaultRetention.String())
	}
	return nil, h.versioning.SetBucketVersioning(r.Context(), change)
}
