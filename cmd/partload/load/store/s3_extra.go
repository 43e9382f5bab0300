package store

import (
	"context"
	"io"
	"net/http"
	"net/url"
)

// S3 is a Store that serves the S3 API. Target.Open returns these if Dialect is "s3".
type S3 interface {
	Store
	// ListXML opens the first page of a listing without parsing it. Parsing 1,000 keys takes more
	// CPU time than listing them. The caller closes the body.
	ListXML(ctx context.Context, bucket, prefix string) (io.ReadCloser, error)
	DeleteBucket(ctx context.Context, bucket string) error
}

// ListXML implements S3.
func (s s3Store) ListXML(ctx context.Context, bucket, prefix string) (io.ReadCloser, error) {
	resp, err := s.open(ctx, objectRequest{method: http.MethodGet, bucket: bucket, query: url.Values{"list-type": {"2"}, "prefix": {prefix}}})
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// DeleteBucket implements S3.
func (s s3Store) DeleteBucket(ctx context.Context, bucket string) error {
	_, err := s.call(ctx, objectRequest{method: http.MethodDelete, bucket: bucket})
	return err
}
