package apitest

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
)

// presign makes a URL of a request, and leaves nothing of the signature in its headers.
func presign(r *http.Request, valid time.Duration, at time.Time) {
	for _, name := range []string{"Authorization", "X-Amz-Date", "X-Amz-Content-Sha256"} {
		r.Header.Del(name)
	}
	signature.Signer{AccessKeyID: testKey, Secret: testSecret, Region: "r"}.Presign(r, valid, at)
}

func TestPresignedURLs(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	now := time.Now()
	good := func(r *http.Request) { presign(r, time.Minute, now) }
	s.must(request{method: "PUT", target: "/bucket/a%20b%2Bc", body: "payload", header: []string{"Content-Type: text/plain"}, spoil: good}, 200)
	got := s.must(request{target: "/bucket/a%20b%2Bc?response-content-type=video%2Fmp4%3B%20charset%3Dutf8&response-cache-control=no-store", spoil: good}, 200)
	if got.body != "payload" || got.header.Get("Content-Type") != "video/mp4; charset=utf8" || got.header.Get("Cache-Control") != "no-store" {
		t.Errorf("%q, %v", got.body, got.header)
	}
	// What a URL says as a parameter counts as a header.
	s.must(request{method: "PUT", target: "/bucket/b?x-amz-meta-k=v&x-amz-storage-class=STANDARD_IA", body: "payload", spoil: good}, 200)
	if h := s.must(request{method: "HEAD", target: "/bucket/b"}, 200).header; h.Get("X-Amz-Meta-K") != "v" || h.Get("X-Amz-Storage-Class") != "STANDARD_IA" {
		t.Errorf("%v", h)
	}
	s.must(request{method: "PUT", target: "/bucket/c?x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-sdk-checksum-algorithm=CRC32", body: "payload", spoil: good}, 200)
	s.refuses(request{method: "PUT", target: "/bucket/c?x-amz-checksum-crc32=AAAAAQ%3D%3D", body: "payload", spoil: good}, 400, "BadDigest")
	for _, tc := range []struct {
		name  string
		spoil func(*http.Request)
		code  string
	}{
		{"another method", func(r *http.Request) {
			good(r)
			r.Method, r.Body, r.ContentLength = "PUT", io.NopCloser(strings.NewReader("x")), 1
		}, "SignatureDoesNotMatch"},
		{"another parameter", func(r *http.Request) { good(r); r.URL.RawQuery += "&response-expires=1" }, "SignatureDoesNotMatch"},
		{"over", func(r *http.Request) { presign(r, time.Minute, now.Add(-2*time.Minute)) }, "AccessDenied"},
		{"not begun", func(r *http.Request) { presign(r, time.Minute, now.Add(time.Hour)) }, "AccessDenied"},
		{"for too long", func(r *http.Request) { presign(r, 8*24*time.Hour, now) }, "AuthorizationQueryParametersError"},
	} {
		t.Run(tc.name, func(*testing.T) { s.refuses(request{target: "/bucket/b", spoil: tc.spoil}, 403, tc.code) })
	}
}
