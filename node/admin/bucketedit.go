package admin

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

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

// The routes that create and delete buckets.
var (
	CreateBucket = changes[BucketQuery, None]("POST /v1/buckets", metadata.EventSettings, "create bucket", "name", "user", "download").
			withHint("use POST /v1/buckets/create for versioning and object_lock")
	AddBucket    = changes[NewBucket, None]("POST /v1/buckets/create", metadata.EventSettings, "create bucket")
	DeleteBucket = changes[string, None]("DELETE /v1/bucket", metadata.EventSettings, "delete bucket", "id").parameter("id,required")
)

// BucketQuery describes a new bucket.
type BucketQuery struct {
	Name     string `query:"name"`
	Owner    string `query:"user"`
	Download bool   `query:"download"`
}

// CreateBucket creates a bucket.
func (c *Client) CreateBucket(ctx context.Context, b NewBucket) error {
	return AddBucket.do(ctx, c, b)
}

// DeleteBucket deletes an empty bucket.
func (c *Client) DeleteBucket(ctx context.Context, name string) error {
	return DeleteBucket.do(ctx, c, name)
}
