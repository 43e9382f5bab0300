package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// Bucket describes the owner and usage of a bucket.
type Bucket struct {
	Name    string    `json:"name"`
	Owner   string    `json:"owner"`
	Created time.Time `json:"created"`
	Objects int64     `json:"objects"`
	Bytes   int64     `json:"bytes"`   // the size of the objects, without parity
	Uploads int       `json:"uploads"` // unfinished

	UploadBytes       int64 `json:"upload_bytes"` // of the parts of unfinished uploads
	NoncurrentObjects int64 `json:"noncurrent_objects"`
	NoncurrentBytes   int64 `json:"noncurrent_bytes"`
	DeleteMarkers     int64 `json:"delete_markers"`

	Versioning       string    `json:"versioning"` // such as VersioningEnabled
	ObjectLock       bool      `json:"object_lock"`
	DefaultRetention Retention `json:"default_retention"`
	Restoring        bool      `json:"restoring,omitempty"` // a point-in-time restore is running
	Replica          bool      `json:"replica,omitempty"`   // only replication can write to it
	Quota            Quota     `json:"quota,omitzero"`
}

// QuotaStatus returns the bucket's quota with the usage that counts toward it.
func (b Bucket) QuotaStatus() QuotaStatus {
	return QuotaStatus{
		QuotaSubject: QuotaSubject{Bucket: b.Name}, Limit: b.Quota,
		UsedBytes: b.Bytes + b.NoncurrentBytes + b.UploadBytes, UsedObjects: b.Objects + b.NoncurrentObjects,
		OtherRecords: b.DeleteMarkers + int64(b.Uploads),
	}
}

// BucketList is the answer to "bucket list".
type BucketList struct {
	Buckets []Bucket `json:"buckets"`
}

// ListBuckets lists the buckets with their usage.
var ListBuckets = shows[None, BucketList]("GET /v1/buckets").inConsole(policy.ViewCluster).loads(metadata.AllBuckets)

// Buckets lists all buckets by name.
func (c *Client) Buckets(ctx context.Context) (BucketList, error) {
	return ListBuckets.Call(ctx, c, None{})
}
