package apitest

import (
	"strings"
	"testing"
)

func TestErrorDetails(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	etag := s.must(request{method: "PUT", target: "/bucket/a", body: "hello"}, 200).header.Get("ETag")
	upload := "/bucket/a?uploadId=" + decode[createdUpload](t, s.must(request{method: "POST", target: "/bucket/a?uploads"}, 200)).ID
	part := upload + "&partNumber=1"
	s.must(request{method: "PUT", target: part, body: "hello"}, 200)
	const source, past, future = "X-Amz-Copy-Source: bucket/a", "Sat, 01 Jan 2000 00:00:00 GMT", "Fri, 01 Jan 2100 00:00:00 GMT"
	check := func(r request, status int, want string) {
		t.Helper()
		if body := s.must(r, status).body; !strings.Contains(body, want) {
			t.Errorf("%s %s %v: no %s in %s", r.method, r.target, r.header, want, body)
		}
	}
	check(request{target: "/bucket/a", header: []string{"Range: bytes=5-"}}, 416, "<RangeRequested>bytes=5-</RangeRequested><ActualObjectSize>5</ActualObjectSize>")
	check(request{method: "PUT", target: part, header: []string{source, "X-Amz-Copy-Source-Range: bytes=0-5"}}, 416, "<RangeRequested>bytes=0-5</RangeRequested><ActualObjectSize>5</ActualObjectSize>")
	check(request{target: "/bucket/a?partNumber=2"}, 416, "<PartNumberRequested>2</PartNumberRequested><ActualPartCount>1</ActualPartCount>")

	complete := "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>"
	for _, r := range []request{ // the first header is the one that fails
		{target: "/bucket/a", header: []string{"If-Match: other", "If-Unmodified-Since: " + past}},
		{target: "/bucket/a", header: []string{"If-Unmodified-Since: " + past}},
		{method: "PUT", target: "/bucket/a", header: []string{"If-None-Match: *"}},
		{method: "PUT", target: "/bucket/a", header: []string{"If-Match: other"}},
		{method: "POST", target: upload, body: complete, header: []string{"If-None-Match: *"}},
		{method: "DELETE", target: "/bucket/a", header: []string{"If-Match: other"}},
		{method: "DELETE", target: "/bucket/a", header: []string{"x-amz-if-match-size: 4", "If-Match: " + etag}},
		{method: "DELETE", target: "/bucket/a", header: []string{"x-amz-if-match-last-modified-time: " + past}},
		{method: "PUT", target: "/bucket/b", header: []string{"x-amz-copy-source-If-Match: other", source, "If-None-Match: *"}},
		{method: "PUT", target: "/bucket/b", header: []string{"x-amz-copy-source-If-None-Match: " + etag, source}},
		{method: "PUT", target: "/bucket/b", header: []string{"x-amz-copy-source-If-Modified-Since: " + future, source}},
		{method: "PUT", target: part, header: []string{"x-amz-copy-source-If-Unmodified-Since: " + past, source}},
	} {
		name, _, _ := strings.Cut(r.header[0], ":")
		check(r, 412, "<Condition>"+name+"</Condition>")
	}
}

func TestPartsReportEncryption(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	s.must(request{method: "PUT", target: "/bucket/source", body: "hello"}, 200)
	const header = "X-Amz-Server-Side-Encryption"
	for want, create := range map[string][]string{"": nil, "AES256": {header + ": AES256"}} {
		created := s.must(request{method: "POST", target: "/bucket/a?uploads", header: create}, 200)
		part := "/bucket/a?partNumber=1&uploadId=" + decode[createdUpload](t, created).ID
		for _, r := range []request{
			{method: "PUT", target: part, body: "hello"},
			{method: "PUT", target: part, header: []string{"X-Amz-Copy-Source: bucket/source"}},
		} {
			if got := s.must(r, 200).header.Get(header); got != want {
				t.Errorf("part with headers %v: encryption %q, want %q", r.header, got, want)
			}
		}
	}
}
