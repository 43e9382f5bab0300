package admin

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// BucketEditor creates and deletes buckets.
type BucketEditor interface {
	// CreateBucket creates a bucket. An existing one is an error wrapping metadata.ErrBucketExists.
	CreateBucket(ctx context.Context, b NewBucket) error

	// DeleteBucket deletes a bucket that has no objects and no unfinished uploads.
	DeleteBucket(ctx context.Context, name string) error
}

// NewBucket describes a bucket to create.
type NewBucket struct {
	Name       string `json:"name"`
	Owner      string `json:"user,omitempty"`     // user ID; default: the root user
	Download   bool   `json:"download,omitempty"` // anyone may download its objects
	Versioning bool   `json:"versioning,omitempty"`
	ObjectLock bool   `json:"object_lock,omitempty"` // implies Versioning
}

// CodeBucketExists is the Error.Code of creating a bucket whose name is taken.
const CodeBucketExists = "bucket_exists"

var (
	createBucket = changes[bucketQuery, None]("POST /v1/buckets", metadata.EventSettings, "create bucket", "name", "user", "download").
			withHint("use POST /v1/buckets/create for versioning and object_lock")
	addBucket    = changes[NewBucket, None]("POST /v1/buckets/create", metadata.EventSettings, "create bucket")
	deleteBucket = changes[string, None]("DELETE /v1/bucket", metadata.EventSettings, "delete bucket", "id").parameter("id,required")
)

type bucketQuery struct {
	Name     string `query:"name"`
	Owner    string `query:"user"`
	Download bool   `query:"download"`
}

// CreateBucket creates a bucket.
func (c *Client) CreateBucket(ctx context.Context, b NewBucket) error {
	if b.Versioning || b.ObjectLock { // an older node would ignore them as parameters
		return addBucket.do(ctx, c, b)
	}
	return createBucket.do(ctx, c, bucketQuery{b.Name, b.Owner, b.Download})
}

func (h *handler) createBucket(ctx context.Context, q bucketQuery) error {
	return h.cfg.Buckets.CreateBucket(ctx, NewBucket{Name: q.Name, Owner: q.Owner, Download: q.Download})
}

func (h *handler) addBucket(ctx context.Context, b NewBucket) error {
	AuditDetail(ctx, "name", b.Name)
	AuditDetail(ctx, "user", b.Owner)
	AuditDetail(ctx, "download", when(b.Download, "true"))
	AuditDetail(ctx, "versioning", when(b.Versioning, "true"))
	AuditDetail(ctx, "object_lock", when(b.ObjectLock, "true"))
	return h.cfg.Buckets.CreateBucket(ctx, b)
}

// DeleteBucket deletes an empty bucket.
func (c *Client) DeleteBucket(ctx context.Context, name string) error {
	return deleteBucket.do(ctx, c, name)
}
