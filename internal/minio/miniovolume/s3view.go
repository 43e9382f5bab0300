package miniovolume

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const (
	s3Namespace = "http://s3.amazonaws.com/doc/2006-03-01/"
	s3Time      = "2006-01-02T15:04:05.000Z"
)

// CodeUnreadable is the S3 error code for a version, or for bucket settings, that the volume has but cannot supply.
const CodeUnreadable = "UnreadableInVolume"

// s3View answers the S3 requests that a migration and a comparison send. It refuses all others.
type s3View struct {
	volume *Volume

	mu      sync.Mutex
	badSpot map[versionName]int64 // the offset at which the last read of a version failed
	logged  map[string]bool       // leftovers
}

// Transport returns a read-only S3 API for the volume, with the bucket in the path. It runs in the
// caller's goroutine, streams object data, and checks no signatures.
func (v *Volume) Transport() http.RoundTripper { return &s3View{volume: v} }

// RoundTrip implements http.RoundTripper.
func (s *s3View) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		defer r.Body.Close()
	}
	resp := s.respond(r)
	if err := r.Context().Err(); err != nil {
		return nil, errors.Join(err, resp.Body.Close())
	}
	return resp, nil
}

func (s *s3View) respond(r *http.Request) *http.Response {
	resp, err := s.route(r)
	if err != nil {
		resp = errorResponse(err)
	}
	if r.Method == http.MethodHead {
		resp.Body = http.NoBody // no data was opened
	}
	resp.Request = r
	return resp
}

func (s *s3View) route(r *http.Request) (*http.Response, error) {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	query, err := url.ParseQuery(r.URL.RawQuery)
	query.Del("x-id") // the AWS SDKs repeat the operation's name in it
	switch {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		return nil, &s3Error{status: http.StatusMethodNotAllowed, code: "MethodNotAllowed", message: "A MinIO volume is read-only."}
	case err != nil:
		return nil, invalidArgument("The query is malformed.")
	case bucket == "" && key == "":
		return s.listBuckets(query)
	case bucket == "" || strings.HasPrefix(bucket, "."): // SystemBucket holds credentials
		return nil, ErrNoBucket
	case key != "":
		return s.object(r, bucket, key, query)
	case query.Has("versions"):
		return s.listVersions(r.Context(), bucket, query)
	case query.Get("list-type") == "2":
		return s.listObjects(r.Context(), bucket, query)
	}
	return s.bucketSetting(r.Method, bucket, query)
}

// allowOnly refuses a query that has other parameters than the given ones.
func allowOnly(query url.Values, names ...string) error {
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if !slices.Contains(names, name) {
			return notImplemented(fmt.Sprintf("the parameter %.50q", name))
		}
	}
	return nil
}

func newResponse(status int, h http.Header, length int64, body io.ReadCloser) *http.Response {
	h.Set("Content-Length", strconv.FormatInt(length, 10))
	return &http.Response{StatusCode: status, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: h, ContentLength: length, Body: body}
}

func documentResponse(contentType string, document []byte) *http.Response {
	return newResponse(http.StatusOK, http.Header{"Content-Type": {contentType}}, int64(len(document)), io.NopCloser(bytes.NewReader(document)))
}

func xmlResponse(root string, content any) (*http.Response, error) {
	document := bytes.NewBufferString(xml.Header)
	err := xml.NewEncoder(document).EncodeElement(content, xml.StartElement{Name: xml.Name{Space: s3Namespace, Local: root}})
	return documentResponse("application/xml", document.Bytes()), err
}
