package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
)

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

// The routes of versioning and object locks.
var (
	ShowVersioning = shows[string, BucketVersioning]("GET /v1/bucket/versioning").parameter("bucket")
	SetVersioning  = changes[VersioningChange, None]("POST /v1/bucket/versioning", metadata.EventSettings, "set bucket versioning")
)

// BucketVersioning returns the versioning and object lock settings of a bucket.
func (c *Client) BucketVersioning(ctx context.Context, bucket string) (BucketVersioning, error) {
	return ShowVersioning.Call(ctx, c, bucket)
}

// SetBucketVersioning changes the versioning and object lock settings of a bucket.
func (c *Client) SetBucketVersioning(ctx context.Context, change VersioningChange) error {
	return SetVersioning.do(ctx, c, change)
}
