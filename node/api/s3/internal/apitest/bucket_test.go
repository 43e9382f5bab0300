package apitest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestBucketNames(t *testing.T) {
	s := newServer(t)
	for _, name := range []string{"abc", "a.b.c", "1-2", strings.Repeat("a", 63)} {
		if at := s.must(request{method: "PUT", target: "/" + name}, 200).header.Get("Location"); at != "/"+name {
			t.Errorf("%s is at %s", name, at)
		}
	}
	for _, name := range []string{"ab", "Abc", "a_b", "-ab", "ab-", "a.-b", "a-.b", "ab.", "1.2.3.4", strings.Repeat("a", 64)} {
		s.refuses(request{method: "PUT", target: "/" + name}, 400, "InvalidBucketName")
		s.refuses(request{target: "/" + name}, 404, "NoSuchBucket")
	}
	s.refuses(request{method: "PUT", target: "/new", body: "<CreateBucket"}, 400, "MalformedXML")
	s.refuses(request{method: "PUT", target: "/new", body: "<CreateBucketConfiguration><Tags><Tag><Value>v</Value></Tag></Tags></CreateBucketConfiguration>"}, 400, "InvalidTag")
	s.refuses(request{method: "HEAD", target: "/new"}, 404, "")
}

func TestBucketsByPages(t *testing.T) {
	s := newServer(t)
	for _, name := range []string{"page-1", "page-2", "page-3", "other"} {
		s.must(request{method: "PUT", target: "/" + name}, 200)
	}
	type page struct {
		Names []string `xml:"Buckets>Bucket>Name"`
		Next  string   `xml:"ContinuationToken"`
	}
	one := decode[page](t, s.must(request{target: "/?prefix=page&max-buckets=2"}, 200))
	two := decode[page](t, s.must(request{target: "/?prefix=page&max-buckets=2&continuation-token=" + one.Next}, 200))
	if !slices.Equal(one.Names, []string{"page-1", "page-2"}) || !slices.Equal(two.Names, []string{"page-3"}) || two.Next != "" {
		t.Errorf("pages %+v, %+v", one, two)
	}
}

// Virtual-hosted and path-style requests reach the same bucket.
func TestVirtualHosts(t *testing.T) {
	s := newServer(t)
	const host = "my.bucket.s3.test"
	s.must(request{method: "PUT", target: "/", host: host}, 200)
	s.must(request{method: "PUT", target: "/my.bucket/key", host: host, body: "payload"}, 200)
	if got := s.must(request{target: "/my.bucket/my.bucket/key", host: "s3.test"}, 200).body; got != "payload" {
		t.Errorf("got %q", got)
	}
	if keys := decode[listing](t, s.must(request{target: "/?list-type=2", host: host}, 200)).names(); !slices.Equal(keys, []string{"my.bucket/key"}) {
		t.Errorf("keys %q", keys)
	}
	s.refuses(request{target: "/key", host: "missing.s3.test"}, 404, "NoSuchBucket")
}

// A bucket is deleted with its uploads, never with an object.
func TestDeleteBucket(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	id := decode[createdUpload](t, s.must(request{method: "POST", target: "/bucket/key?uploads"}, 200)).ID
	s.must(request{method: "PUT", target: "/bucket/key"}, 200)
	s.refuses(request{method: "DELETE", target: "/bucket"}, 409, "BucketNotEmpty")
	s.must(request{target: "/bucket/key?uploadId=" + id}, 200)
	s.must(request{method: "DELETE", target: "/bucket/key"}, 204)
	s.must(request{method: "DELETE", target: "/bucket"}, 204)
	s.refuses(request{method: "DELETE", target: "/bucket"}, 404, "NoSuchBucket")
}

func TestConditions(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	etag := s.must(request{method: "PUT", target: "/bucket/object", body: "payload"}, 200).header.Get("ETag")
	at := s.must(request{method: "HEAD", target: "/bucket/object"}, 200).header.Get("Last-Modified")
	before := time.Now().Add(-time.Hour).UTC().Format("Mon, 02 Jan 2006 15:04:05 GMT")
	for _, tc := range []struct {
		header []string
		status int
	}{
		{[]string{"If-Match: " + etag}, 200},
		{[]string{"If-Match: " + strings.Trim(etag, `"`)}, 200},
		{[]string{`If-Match: "other"`}, 412},
		{[]string{"If-None-Match: " + etag}, 304},
		{[]string{`If-None-Match: "other"`, "If-Modified-Since: " + at}, 200},
		{[]string{"If-Modified-Since: " + at}, 304},
		{[]string{"If-Modified-Since: " + before}, 200},
		{[]string{"If-Unmodified-Since: " + at}, 200},
		{[]string{"If-Unmodified-Since: " + before}, 412},
		{[]string{"If-Match: " + etag, "If-Unmodified-Since: " + before}, 200},
	} {
		for _, method := range []string{"GET", "HEAD"} {
			a := s.must(request{method: method, target: "/bucket/object", header: tc.header}, tc.status)
			if a.status == 304 && (a.header.Get("ETag") != etag || a.header.Get("Last-Modified") != at || a.body != "") {
				t.Errorf("%s with %q: %v", method, tc.header, a)
			}
		}
		// Every failed condition on the source of a copy returns 412.
		of := []string{"X-Amz-Copy-Source: bucket/object"}
		for _, line := range tc.header {
			of = append(of, "X-Amz-Copy-Source-"+line)
		}
		want := map[int]int{200: 200, 304: 412, 412: 412}[tc.status]
		if a := s.do(request{method: "PUT", target: "/bucket/copy", header: of}); a.status != want {
			t.Errorf("copy with %q: %v, want %d", fmt.Sprint(of), a, want)
		}
	}
}
