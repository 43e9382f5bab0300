// Package store sends S3 or QingStor requests to the system under test. It does not retry or follow
// redirects, so the caller sees every failure and only the given endpoints receive traffic.
package store

import (
	"context"
	"io"
	"net/http"
	"strings"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
)

// Store is one endpoint of the system under test. An unsuccessful response is returned as a *qsclient.Error.
type Store interface {
	CreateBucket(ctx context.Context, bucket string) error
	Initiate(ctx context.Context, bucket, key string) (uploadID string, err error)
	// PutPart uploads a part and returns its ETag without quotes. Part numbers start at 0.
	PutPart(ctx context.Context, bucket, key, uploadID string, number int, body content.Content) (etag string, err error)
	// ListParts returns up to limit parts with numbers above after. Count is -1 if the API does not report the total number
	// of parts.
	ListParts(ctx context.Context, bucket, key, uploadID string, after, limit int) (qsclient.PartPage, error)
	Complete(ctx context.Context, bucket, key, uploadID string, parts []qsclient.Part) error
	Abort(ctx context.Context, bucket, key, uploadID string) error
	PutObject(ctx context.Context, bucket, key string, body content.Content) error
	// GetObject opens an object; byteRange is a Range header value, or "" for the whole object. The caller closes the body.
	GetObject(ctx context.Context, bucket, key, byteRange string) (io.ReadCloser, error)
	HeadObject(ctx context.Context, bucket, key string) (size int64, err error)
	DeleteObject(ctx context.Context, bucket, key string) error
	// List returns a page of keys; marker is "" or the Next of the previous page.
	List(ctx context.Context, bucket, prefix, marker string, limit int) (qsclient.KeyPage, error)

	// Versions and Uploads return a page of what is stored under a prefix. after is zero, or the Next of the previous page.
	Versions(ctx context.Context, bucket, prefix string, after qsclient.Item) (qsclient.ItemPage, error)
	Uploads(ctx context.Context, bucket, prefix string, after qsclient.Item) (qsclient.ItemPage, error)
	DeleteVersion(ctx context.Context, bucket string, version qsclient.Item) error
}

// Target holds the endpoints, credentials and API of a store.
type Target struct {
	Endpoints                    []string
	AccessKeyID, SecretAccessKey string
	SessionToken                 string     // S3 only: for temporary credentials
	Dialect                      string     // qingstor or s3
	Region                       string     // S3 only
	Payload                      string     // S3 only: one of Payloads
	Encryption                   Encryption // S3 only
	VirtualHost                  bool       // S3 only: the bucket is part of the host name

	// AdjustTransport, if set, changes the HTTP transport before its first use. Agents do not receive it.
	AdjustTransport func(*http.Transport) `json:"-"`
	// LookUp finds the addresses of an endpoint. The default asks the system. Agents do not receive it.
	LookUp func(ctx context.Context, host string) ([]string, error) `json:"-"`
}

// Rules holds the limits that differ between the APIs.
type Rules struct {
	MinPartSize int64 // applies to every part except the last
	LastPart    int   // highest part number, counted from 0
}

// Rules returns the limits of the target's API.
func (t Target) Rules() Rules {
	if t.Dialect == "s3" {
		return Rules{5 << 20, 9999}
	}
	return Rules{4 << 20, int(layout.MaxPartNumber)}
}

// Open returns a Store for each endpoint. Each keeps up to the given number of connections open until hangUp is called.
func (t Target) Open(connections int) (stores []Store, hangUp func()) {
	var transports []*spreading
	open := openQingStor
	if t.Dialect == "s3" {
		open = openS3
	}
	for _, endpoint := range t.Endpoints {
		transport := t.newTransport(endpoint, connections)
		client := &http.Client{
			Transport:     noting{transport},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}
		stores, transports = append(stores, open(t, strings.TrimRight(endpoint, "/"), client)), append(transports, transport)
	}
	return stores, func() {
		for _, transport := range transports {
			transport.closeIdle()
		}
	}
}
