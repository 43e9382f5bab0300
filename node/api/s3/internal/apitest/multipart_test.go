package apitest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/checksum"

	"github.com/partstore/partstore/internal/signature"
)

type createdUpload struct {
	ID string `xml:"UploadId"`
}

// An upload, with a part that is copied, and lists by pages.
func TestUpload(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	large := strings.Repeat("x", 5<<20)
	s.must(request{method: "PUT", target: "/bucket/source", body: large + "tail"}, 200)
	upload := func(key string) string {
		return decode[createdUpload](t, s.must(request{method: "POST", target: "/bucket/" + key + "?uploads", header: []string{"Content-Type: text/plain"}}, 200)).ID
	}
	id := upload("a%20b")
	target := "/bucket/a%20b?uploadId=" + id
	first := s.must(request{method: "PUT", target: target + "&partNumber=1", body: large, content: signature.UnsignedPayload}, 200).header.Get("ETag")
	copied := s.must(request{method: "PUT", target: target + "&partNumber=3", header: []string{"X-Amz-Copy-Source: bucket/source", "X-Amz-Copy-Source-Range: bytes=5242878-5242883"}}, 200)
	last := decode[struct{ ETag string }](t, copied).ETag
	for wanted, status := range map[string]int{"bytes=5242878-5242884": 416, "bytes=1-": 400, "bytes=-4": 400, "bytes=4-1": 400} {
		if a := s.do(request{method: "PUT", target: target + "&partNumber=4", header: []string{"X-Amz-Copy-Source: bucket/source", "X-Amz-Copy-Source-Range: " + wanted}}); a.status != status {
			t.Errorf("copy of %s = %d %s, want %d", wanted, a.status, a.body, status)
		}
	}

	type parts struct {
		Truncated bool `xml:"IsTruncated"`
		Next      int  `xml:"NextPartNumberMarker"`
		Part      []struct {
			PartNumber int
			Size       int64
		}
	}
	page := decode[parts](t, s.must(request{target: target + "&max-parts=1"}, 200))
	rest := decode[parts](t, s.must(request{target: fmt.Sprint(target, "&part-number-marker=", page.Next)}, 200))
	if !page.Truncated || rest.Truncated || fmt.Sprint(page.Part, rest.Part) != "[{1 5242880}] [{3 6}]" {
		t.Errorf("parts %+v, then %+v", page, rest)
	}
	other := upload("a%20b")
	type uploads struct {
		NextKeyMarker, NextUploadIdMarker string //nolint:revive // as it is on the wire
		Upload                            []createdUpload
	}
	one := decode[uploads](t, s.must(request{target: "/bucket?uploads&max-uploads=1"}, 200))
	two := decode[uploads](t, s.must(request{target: "/bucket?uploads&key-marker=a%20b&upload-id-marker=" + one.NextUploadIdMarker}, 200))
	if len(one.Upload) != 1 || one.Upload[0].ID != id || len(two.Upload) != 1 || two.Upload[0].ID != other || two.NextKeyMarker != "" {
		t.Errorf("uploads %+v, then %+v", one, two)
	}

	complete := func(parts ...string) request {
		body := `<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">`
		for _, p := range parts {
			number, etag, _ := strings.Cut(p, " ")
			body += "<Part><ETag>" + etag + "</ETag><PartNumber>" + number + "</PartNumber></Part>"
		}
		return request{method: "POST", target: target, body: body + "</CompleteMultipartUpload>"}
	}
	s.refuses(complete("3 "+last, "1 "+first), 400, "InvalidPartOrder")
	s.refuses(complete("1 "+last), 400, "InvalidPart")
	s.refuses(complete("2 "+last), 400, "InvalidPart")
	s.refuses(complete(), 400, "MalformedXML")
	s.refuses(request{method: "POST", target: target, body: "<CompleteMultipartUpload>"}, 400, "MalformedXML")
	done := complete("1 "+first, "3 "+last)
	done.host, done.header = "behind.a.proxy:444", []string{
		"X-Forwarded-Proto: https",
		"X-Amz-Checksum-Crc32: " + sumOf(checksum.CRC32, large+"xxtail"), "X-Amz-Checksum-Type: FULL_OBJECT", // of the object, not of this body
	}
	for range 2 { // an answer may be lost
		if a := s.must(done, 200); !strings.Contains(a.body, "-2&#34;</ETag>") || !strings.Contains(a.body, "<Location>https://behind.a.proxy:444/bucket/a%20b<") {
			t.Error(a.body)
		}
	}
	s.refuses(request{target: target}, 404, "NoSuchUpload")
	s.refuses(request{method: "DELETE", target: target}, 404, "NoSuchUpload")

	head := s.must(request{method: "HEAD", target: "/bucket/a%20b"}, 200).header
	if head.Get("Content-Length") != "5242886" || head.Get("Content-Type") != "text/plain" {
		t.Errorf("head %v", head)
	}
	for _, method := range []string{"GET", "HEAD"} {
		part := s.must(request{method: method, target: "/bucket/a%20b?partNumber=2"}, 206)
		if got := part.header; got.Get("Content-Range") != "bytes 5242880-5242885/5242886" || got.Get("X-Amz-Mp-Parts-Count") != "2" || method == "GET" && part.body != "xxtail" {
			t.Errorf("%s part 2: %v %q", method, got, part.body)
		}
	}
	s.refuses(request{target: "/bucket/a%20b?partNumber=3"}, 416, "InvalidPartNumber")
}

func TestRanges(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	s.must(request{method: "PUT", target: "/bucket/object", body: "0123456789"}, 200)
	for _, tc := range []struct {
		wanted string
		status int
		body   string
	}{
		{"bytes=2-4", 206, "234"}, {"bytes=8-", 206, "89"}, {"bytes=-3", 206, "789"}, {"bytes=5-99", 206, "56789"},
		{"bytes=10-", 416, ""}, {"bytes=-0", 416, ""},
		{"bytes=4-2", 200, "0123456789"}, {"bytes=1-2,4-5", 200, "0123456789"}, {"lines=1-2", 200, "0123456789"},
	} {
		a := s.do(request{target: "/bucket/object", header: []string{"Range: " + tc.wanted}})
		if a.status != tc.status || tc.status != 416 && a.body != tc.body {
			t.Errorf("%s = %d %q, want %d %q", tc.wanted, a.status, a.body, tc.status, tc.body)
		}
	}
}
