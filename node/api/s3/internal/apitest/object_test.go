package apitest

import (
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"strings"
	"testing"
)

func TestObject(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/my.bucket"}, 200)
	s.refuses(request{method: "PUT", target: "/my.bucket"}, 409, "BucketAlreadyOwnedByYou")
	const key = "/my.bucket/a//b/../%2Fc%20d%2Be+f"
	put := s.must(request{method: "PUT", target: key, body: "hello", header: []string{
		"Content-MD5: XUFAKrxLKna5cZ2REBfFkg==", "X-Amz-Checksum-Crc32: NhCmhg==", "Content-Language: en",
		"Content-Encoding: gzip,aws-chunked", "X-Amz-Meta-Some-Thing: two  blanks", "X-Amz-Acl: private",
	}}, 200)
	if got := put.header.Get("ETag"); got != `"5d41402abc4b2a76b9719d911017c592"` {
		t.Errorf("ETag %s", got)
	}
	if got := put.header.Get("X-Amz-Checksum-Crc32"); got != "NhCmhg==" {
		t.Errorf("checksum %q", got)
	}
	for _, method := range []string{"GET", "HEAD"} {
		a := s.must(request{method: method, target: key}, 200)
		if want := map[string]string{"GET": "hello"}[method]; a.body != want {
			t.Errorf("%s: body %q", method, a.body)
		}
		for name, want := range map[string]string{
			"ETag": put.header.Get("ETag"), "Content-Length": "5", "Content-Type": "binary/octet-stream", "Content-Language": "en",
			"Content-Encoding": "gzip", "X-Amz-Meta-Some-Thing": "two  blanks", "Accept-Ranges": "bytes",
			"X-Amz-Storage-Class": "", "X-Amz-Bucket-Region": "us-east-1",
		} {
			if got := a.header.Get(name); got != want {
				t.Errorf("%s: %s is %q, want %q", method, name, got, want)
			}
		}
	}
	list := s.must(request{target: "/my.bucket?list-type=2"}, 200).body
	if !strings.Contains(list, "<Key>a//b/..//c d+e+f</Key>") || !strings.Contains(list, "<KeyCount>1</KeyCount>") {
		t.Error(list)
	}
	s.refuses(request{method: "DELETE", target: "/my.bucket"}, 409, "BucketNotEmpty")
	s.must(request{method: "DELETE", target: key}, 204)
	s.must(request{method: "DELETE", target: key}, 204)
	s.refuses(request{target: key}, 404, "NoSuchKey")
	s.refuses(request{method: "HEAD", target: key}, 404, "")
	s.must(request{method: "DELETE", target: "/my.bucket"}, 204)
	s.refuses(request{method: "HEAD", target: "/my.bucket"}, 404, "")
	s.refuses(request{target: "/my.bucket"}, 404, "NoSuchBucket")
}

// A client that expects 100 Continue gets it even for an empty body. Otherwise botocore misreads the next response.
func TestNothingIsAskedFor(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	for _, body := range []string{"", "payload"} {
		var heard []int
		trace := &httptrace.ClientTrace{Got1xxResponse: func(code int, _ textproto.MIMEHeader) error {
			heard = append(heard, code)
			return nil
		}}
		s.must(request{method: "PUT", target: "/bucket/object", body: body, spoil: func(r *http.Request) {
			r.Header.Set("Expect", "100-continue")
			*r = *r.WithContext(httptrace.WithClientTrace(r.Context(), trace))
		}}, 200)
		if len(heard) != 1 || heard[0] != 100 {
			t.Errorf("%q: heard %v before the answer", body, heard)
		}
	}
}
