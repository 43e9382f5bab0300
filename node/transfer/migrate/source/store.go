package source

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/partstore/partstore/node/transfer/remote"
)

// Buckets returns the names of all buckets in the store.
func (b Bucket) Buckets(ctx context.Context) ([]string, error) {
	list, err := b.client.ListBuckets(ctx)
	return list.Names, failed(err)
}

// minioOwner is the display name of the owner of everything in MinIO.
const minioOwner = "minio"

// IsMinIO reports whether the store is known to be MinIO. It goes by the owner of the buckets,
// because proxies replace the Server header.
func (b Bucket) IsMinIO(ctx context.Context) (bool, error) {
	list, err := b.client.ListBuckets(ctx)
	if remote.Status(err) == http.StatusForbidden {
		return false, nil
	}
	return list.Owner == minioOwner, failed(err)
}

// Document returns a subresource such as "cors", or nil if it is not in use, and its name in Uncopied.
func (b Bucket) Document(ctx context.Context, subresource string) (name string, document []byte, err error) {
	for _, s := range uncopied {
		if s.subresource == subresource {
			if document, err = b.subresource(ctx, subresource, request{}); !s.inUse(document) {
				document = nil
			}
			return s.name, document, err
		}
	}
	return "", nil, errors.ErrUnsupported
}

// PolicyHeader returns a header of the response to GetBucketPolicy, even if that is an error.
func (b Bucket) PolicyHeader(ctx context.Context, name string) (string, error) {
	resp, err := b.read(ctx, request{query: url.Values{"policy": {""}}})
	if err == nil {
		return resp.Header.Get(name), resp.Body.Close()
	}
	if e, ok := errors.AsType[*remote.Error](err); ok && (remote.Status(err) < http.StatusTooManyRequests || remote.Status(err) == http.StatusNotImplemented) {
		return e.Header.Get(name), nil
	}
	return "", err
}
