// Package source reads the bucket that a migration copies from. It cannot write there: its client is
// private, and every request of its own passes through Bucket.read, which sends only GET and HEAD.
package source

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	"github.com/partstore/partstore/node/transfer/remote"
)

// maxSetting limits a document that is not a listing.
const maxSetting = 1 << 20

// Bucket is the source of a migration.
type Bucket struct {
	client *remote.Client

	// Versioned says that the bucket is listed and read by version ID.
	Versioned bool
	// Locked says that its versions may have a retention or a legal hold.
	Locked bool
	// Urgent exempts reads from the target's bandwidth limit, because a client is waiting.
	Urgent bool
}

// New returns the source of a migration into the given bucket of the given cluster.
func New(c *remote.Client, cluster, destination string) Bucket {
	return Bucket{client: MarkLoops(c, cluster, destination)}
}

// Volume returns the URL of the source if it is a MinIO volume that this process reads, or "".
func (b Bucket) Volume() string {
	if !b.client.Local() {
		return ""
	}
	return b.client.Endpoint()
}

// Error is a failure of the source or of the way to it, as opposed to one of this cluster.
type Error struct{ Err error }

func (e *Error) Error() string { return "source: " + e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

func failed(err error) error {
	if err == nil {
		return nil
	}
	return &Error{err}
}

func failedf(format string, args ...any) error { return &Error{fmt.Errorf(format, args...)} }

// request has no method and no body.
type request struct {
	head   bool
	key    string
	query  url.Values
	header http.Header

	anonymous bool
}

func (b Bucket) read(ctx context.Context, r request) (*http.Response, error) {
	method := http.MethodGet
	if r.head {
		method = http.MethodHead
	}
	resp, err := b.client.Do(ctx, remote.Request{
		Method: method, Key: r.key, Query: r.query, Header: r.header, Unpaced: b.Urgent, Anonymous: r.anonymous,
	})
	return resp, failed(err)
}

// Check returns nil if the bucket responds with a listing.
func (b Bucket) Check(ctx context.Context) error { return b.listOne(ctx, false) }

func (b Bucket) listOne(ctx context.Context, anonymous bool) error {
	var listing struct {
		XMLName xml.Name `xml:"ListBucketResult"`
	}
	r := remote.Request{Method: http.MethodGet, Query: url.Values{"list-type": {"2"}, "max-keys": {"1"}}, Anonymous: anonymous}
	return failed(b.client.XML(ctx, r, &listing))
}

// Outage reports whether err is the response of something other than an S3 store, such as a proxy
// whose store is down. It says nothing about the object that was asked for.
func Outage(err error) bool {
	return errors.Is(err, remote.ErrNotS3) || remote.Status(err) != 0 && !remote.FromS3(err) && !errors.Is(err, ErrChanged)
}

// absentCodes say that a setting does not exist, although the status is not 404.
var absentCodes = []string{"NotImplemented", "InvalidArgument", "InvalidRequest", "NoSuchObjectLockConfiguration"}

// subresource returns a setting of the bucket or of an object. It returns nil if there is none, or if
// the store does not have the feature. A denied request is an error.
func (b Bucket) subresource(ctx context.Context, name string, r request) ([]byte, error) {
	if r.query == nil {
		r.query = url.Values{}
	}
	r.query.Set(name, "")
	b.Urgent = true
	resp, err := b.read(ctx, r)
	switch status, code := remote.Status(err), remote.Code(err); {
	case status != http.StatusNotImplemented && Outage(err):
		return nil, failedf("GET ?%s: %w (%w)", name, errors.Unwrap(err), remote.ErrNotS3)
	case status == http.StatusNotImplemented, status == http.StatusMethodNotAllowed, slices.Contains(absentCodes, code),
		status == http.StatusNotFound && !slices.Contains([]string{"NoSuchBucket", "NoSuchKey", "NoSuchVersion"}, code):
		return nil, nil
	case err != nil:
		return nil, failedf("GET ?%s: %w", name, errors.Unwrap(err))
	}
	defer resp.Body.Close()
	if r.key != "" && resp.Header.Get("ETag") != "" && resp.Header.Get("Last-Modified") != "" {
		return nil, nil // the store ignores the parameter and sends the object
	}
	document, err := io.ReadAll(io.LimitReader(resp.Body, maxSetting))
	if err != nil {
		return nil, failed(err)
	}
	if bytes.Contains(document[:min(len(document), 100)], []byte("<ListBucketResult")) {
		return nil, nil // it sends the listing
	}
	document = bytes.TrimSpace(bytes.TrimPrefix(document, []byte("\ufeff")))
	if len(document) > 0 && document[0] != '{' && (document[0] != '<' || has("html", "HTML")(document)) {
		return nil, failedf("GET ?%s: %w", name, remote.ErrNotS3)
	}
	return document, nil
}

// setting decodes a subresource, and leaves into as it is if there is none.
func (b Bucket) setting(ctx context.Context, name string, r request, into any) error {
	document, err := b.subresource(ctx, name, r)
	if err != nil || len(document) == 0 {
		return err
	}
	if err := xml.Unmarshal(document, into); err != nil {
		return failedf("GET ?%s: %w: %w", name, remote.ErrMalformed, err)
	}
	return nil
}
