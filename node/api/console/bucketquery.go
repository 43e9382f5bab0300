package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"github.com/partstore/partstore/metadata"
)

// maxParameter limits a value in a bucketQuery, in bytes. No object key is longer.
const maxParameter = 1024

// bucketQuery parses a query that has the parameter bucket, and may have the optional ones.
func bucketQuery(r *http.Request, optional ...string) (url.Values, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, invalid("The query is malformed: %v", err)
	}
	for name, values := range query {
		switch {
		case name != "bucket" && !slices.Contains(optional, name):
			return nil, invalid("The console does not accept the parameter %.100q.", name)
		case len(values) > 1 || len(values[0]) > maxParameter:
			return nil, invalid("Give the parameter %s once, with at most %d bytes.", name, maxParameter)
		}
	}
	if query.Get("bucket") == "" {
		return nil, invalid("The parameter bucket is missing.")
	}
	return query, nil
}

// inOneBucket calls read, and fails if the bucket was replaced meanwhile. Otherwise read could be
// authorized for one bucket, and return what is in another of the same name.
func (h *handler) inOneBucket(ctx context.Context, name string, read func(metadata.Bucket) error) error {
	before, err := h.Usage.Bucket(ctx, name)
	if err == nil {
		err = read(before)
	}
	var after metadata.Bucket
	if err == nil {
		after, err = h.Usage.Bucket(ctx, name)
	}
	if errors.Is(err, metadata.ErrBucketNotFound) || err == nil && !after.Created.Equal(before.Created) {
		return refuse(http.StatusNotFound, "NoSuchBucket", "No bucket has this name. It may have been deleted.")
	}
	return err
}
