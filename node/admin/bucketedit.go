package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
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

// CreateBucket creates a bucket.
func (c *Client) CreateBucket(ctx context.Context, b NewBucket) error {
	if b.Versioning || b.ObjectLock { // an older node would ignore them as parameters
		return c.callWith(ctx, "POST /v1/buckets/create", b, nil)
	}
	return c.call(ctx, "POST /v1/buckets", url.Values{"name": {b.Name}, "user": {b.Owner}, "download": {strconv.FormatBool(b.Download)}}, nil)
}

func (h *handler) createBucket(r *http.Request) (any, error) {
	if h.bucketEditor == nil {
		return noRoute(r)
	}
	query := r.URL.Query()
	if query.Has("versioning") || query.Has("object_lock") {
		return nil, fmt.Errorf("%w: use POST /v1/buckets/create for versioning and object_lock", ErrInvalid)
	}
	download, err := strconv.ParseBool(query.Get("download"))
	if err != nil && query.Has("download") {
		return nil, fmt.Errorf("%w: download must be true or false", ErrInvalid)
	}
	return nil, h.bucketEditor.CreateBucket(r.Context(), NewBucket{Name: query.Get("name"), Owner: query.Get("user"), Download: download})
}

func (h *handler) addBucket(r *http.Request, b NewBucket) (any, error) {
	if h.bucketEditor == nil {
		return noRoute(r)
	}
	auditDetail(r, "name", b.Name)
	auditDetail(r, "user", b.Owner)
	auditDetail(r, "download", when(b.Download, "true"))
	auditDetail(r, "versioning", when(b.Versioning, "true"))
	auditDetail(r, "object_lock", when(b.ObjectLock, "true"))
	return nil, h.bucketEditor.CreateBucket(r.Context(), b)
}

// DeleteBucket deletes an empty bucket.
func (c *Client) DeleteBucket(ctx context.Context, name string) error {
	return c.call(ctx, "DELETE /v1/bucket", idParams(name), nil)
}

func (h *handler) deleteBucket(r *http.Request) (any, error) {
	if h.bucketEditor == nil {
		return noRoute(r)
	}
	name, err := parseID(r)
	if err != nil {
		return nil, err
	}
	return nil, h.bucketEditor.DeleteBucket(r.Context(), name)
}
