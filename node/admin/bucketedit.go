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
	Name     string
	Owner    string // user ID; default: the root user
	Download bool   // anyone may download its objects
}

// CodeBucketExists is the Error.Code of creating a bucket whose name is taken.
const CodeBucketExists = "bucket_exists"

// CreateBucket creates a bucket.
func (c *Client) CreateBucket(ctx context.Context, b NewBucket) error {
	return c.call(ctx, "POST /v1/buckets", url.Values{"name": {b.Name}, "user": {b.Owner}, "download": {strconv.FormatBool(b.Download)}}, nil)
}

func (h *handler) createBucket(r *http.Request) (any, error) {
	if h.bucketEditor == nil {
		return noRoute(r)
	}
	query := r.URL.Query()
	download, err := strconv.ParseBool(query.Get("download"))
	if err != nil && query.Has("download") {
		return nil, fmt.Errorf("%w: download must be true or false", ErrInvalid)
	}
	return nil, h.bucketEditor.CreateBucket(r.Context(), NewBucket{Name: query.Get("name"), Owner: query.Get("user"), Download: download})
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
