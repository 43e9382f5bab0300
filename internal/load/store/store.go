// Package store sends S3 or QingStor requests to the system under test. It does not retry or follow
// redirects, so the caller sees every failure and only the given endpoints receive traffic.
package store

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/load/content"
	"github.com/partstore/partstore/internal/load/qsclient"
)

// Store is one endpoint of the system under load. An answer that is not the operation's
// success is a *qsclient.Error.
type Store interface {
	CreateBucket(ctx context.Context, bucket string) error
	Initiate(ctx context.Context, bucket, key string) (uploadID string, err error)
	// PutPart takes part numbers from 0 on and returns the ETag without quotes.
	PutPart(ctx context.Context, bucket, key, uploadID string, number int, body content.Content) (etag string, err error)
	// ListParts returns up to limit parts with numbers above after. Their Count
	// is -1 where the dialect does not tell the number of all parts.
	ListParts(ctx context.Context, bucket, key, uploadID string, after, limit int) (qsclient.PartPage, error)
	Complete(ctx context.Context, bucket, key, uploadID string, parts []qsclient.Part) error
	Abort(ctx context.Context, bucket, key, uploadID string) error
	PutObject(ctx context.Context, bucket, key string, body content.Content) error
	// GetObject opens an object; byteRange is a Range header value, or "" for the
	// whole. The caller closes the body.
	GetObject(ctx context.Context, bucket, key, byteRange string) (io.ReadCloser, error)
	HeadObject(ctx context.Context, bucket, key string) (size int64, err error)
	DeleteObject(ctx context.Context, bucket, key string) error
	// List returns a page of keys; marker is "" or the Next of the page before.
	List(ctx context.Context, bucket, prefix, marker string, limit int) (qsclient.KeyPage, error)
}

// Target says where a store is and how to speak to it.
type Target struct {
	Endpoints                    []string
	AccessKeyID, SecretAccessKey string
	SessionToken                 string // of s3: for temporary credentials
	Dialect                      string // qingstor or s3
	Region                       string // of s3
	Payload                      string // of s3: one of Payloads

	// AdjustTransport, if set, changes the HTTP transport before its first use. Agents do not receive it.
	AdjustTransport func(*http.Transport) `json:"-"`
}

// Rules are what differs between dialects.
type Rules struct {
	MinPartSize int64 // of a part that is not the last one listed
	LastPart    int   // highest part number, counted from 0
}

// Rules returns those of the target's dialect.
func (t Target) Rules() Rules {
	if t.Dialect == "s3" {
		return Rules{5 << 20, 9999}
	}
	return Rules{4 << 20, int(layout.MaxPartNumber)}
}

// Open returns a Store for each endpoint, which keeps up to so many connections until
// hangUp is called.
func (t Target) Open(connections int) (stores []Store, hangUp func()) {
	transport := &http.Transport{MaxIdleConnsPerHost: connections, DisableCompression: true, WriteBufferSize: 16 << 10}
	if t.AdjustTransport != nil {
		t.AdjustTransport(transport)
	}
	client := &http.Client{
		Transport:     noting{transport},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	open := openQingStor
	if t.Dialect == "s3" {
		open = openS3
	}
	for _, endpoint := range t.Endpoints {
		stores = append(stores, open(t, strings.TrimRight(endpoint, "/"), client))
	}
	return stores, transport.CloseIdleConnections
}

type requestIDKey struct{}

// NoteRequestID returns a context whose requests leave the ID of their answer in id.
func NoteRequestID(ctx context.Context, id *string) context.Context {
	return context.WithValue(ctx, requestIDKey{}, id)
}

type noting struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (n noting) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := n.next.RoundTrip(r)
	if id, wanted := r.Context().Value(requestIDKey{}).(*string); wanted && err == nil {
		*id = cmp.Or(resp.Header.Get("X-Qs-Request-Id"), resp.Header.Get("X-Amz-Request-Id"))
	}
	return resp, err
}
