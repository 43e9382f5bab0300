package apitest

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// putURL2 is a version 2 URL for a PUT. amz is the signed x-amz- headers, one per line.
func putURL2(path, md5, contentType, amz string) string {
	const expires = "4000000000"
	mac := hmac.New(sha1.New, []byte(testSecret))
	mac.Write([]byte("PUT\n" + md5 + "\n" + contentType + "\n" + expires + "\n" + amz + path))
	return path + "?" + url.Values{
		"AWSAccessKeyId": {testKey}, "Expires": {expires}, "Signature": {base64.StdEncoding.EncodeToString(mac.Sum(nil))},
	}.Encode()
}

func TestTheHolderOfAURLCannotChangeWhatWasSigned(t *testing.T) {
	s := newBucket(t)
	s.must(request{method: "PUT", target: "/mybucket/source", body: "source"}, 200)
	url4 := func(target string, header ...string) string {
		r := request{method: "PUT", target: target, header: header, spoil: func(r *http.Request) { presign(r, time.Hour, time.Now()) }}
		return r.build(t, s.endpoint).URL.RequestURI()
	}
	const k, md5OfNothing = "/mybucket/k", "1B2M2Y8AsgTpgAmY7PhCfg=="
	png, copies := putURL2(k, "", "image/png", ""), "x-amz-copy-source:/mybucket/source\n"
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte("agreed")))
	for _, tc := range []struct {
		name, target string
		header       http.Header
		status       int
		stored       string // "content type, x-amz-meta-a, body"
	}{
		{"type in the query", png + "&content-type=image/png", nil, 200, "image/png,,sent"},
		{"type in two spellings", png + "&content-type=image/png&Content-Type=text/html", nil, 400, ""},
		{"type added", putURL2(k, "", "", "") + "&CONTENT-TYPE=text/html", nil, 403, ""},
		{"type repeated", png, http.Header{"Content-Type": {"image/png", "text/html"}}, 403, ""},
		{"type emptied", png + "&content-type=image/png", http.Header{"Content-Type": {""}}, 200, "image/png,,sent"},
		{"digest in two spellings", putURL2(k, md5OfNothing, "", "") + "&content-md5=" + md5OfNothing + "&Content-MD5=x", nil, 400, ""},
		{"hash moved to the query", putURL2(k, "", "", "x-amz-content-sha256:"+hash+"\n") + "&x-amz-content-sha256=" + hash, nil, 400, ""},
		{"source moved to the query", putURL2(k, "", "", copies) + "&x-amz-copy-source=/mybucket/source", nil, 200, "binary/octet-stream,,source"},
		{"source split", putURL2(k, "", "", "x-amz-copy-source:/mybucket/source,2\n"), http.Header{"X-Amz-Copy-Source": {"/mybucket/source", "2"}}, 404, ""},
		{"plus unescaped", putURL2(k, "", "image/svg+xml", "") + "&content-type=image/svg+xml", nil, 200, "image/svg+xml,,sent"},
		{"operation added", putURL2("/mybucket", "", "", "") + "&publicAccessBlock", nil, 403, ""},

		{"V4 type repeated in a header", url4(k + "?Content-Type=image%2Fpng"), http.Header{"Content-Type": {"image/png"}}, 200, "image/png,,sent"},
		{"V4 type overridden", url4(k + "?Content-Type=image%2Fpng"), http.Header{"Content-Type": {"text/html"}}, 403, ""},
		{"V4 digest overridden", url4(k + "?Content-MD5=" + url.QueryEscape(md5OfNothing)), http.Header{"Content-Md5": {"x"}}, 403, ""},
		{"V4 source in the query", url4(k + "?x-amz-copy-source=mybucket%2Fsource"), nil, 200, "binary/octet-stream,,source"},
		{"V4 plus unescaped", strings.Replace(url4(k+"?x-amz-meta-a=b%2Bc"), "b%2Bc", "b+c", 1), nil, 200, "binary/octet-stream,b+c,sent"},
		{"V4 space as plus", strings.Replace(url4(k+"?x-amz-meta-a=b%20c"), "b%20c", "b+c", 1), nil, 200, "binary/octet-stream,b c,sent"},
		{"V4 invalid name", url4(k + "?X-Amz-Meta-a%01=b"), nil, 400, ""},
	} {
		a := s.do(request{method: "PUT", target: tc.target, body: "sent", spoil: func(r *http.Request) {
			if r.Header = tc.header; r.Header == nil {
				r.Header = http.Header{}
			}
			_, r.URL.RawQuery, _ = strings.Cut(tc.target, "?")
		}})
		stored := ""
		if got := s.do(request{target: k}); got.status != 404 {
			stored = got.header.Get("Content-Type") + "," + got.header.Get("X-Amz-Meta-A") + "," + got.body
			s.must(request{method: "DELETE", target: k}, 204)
		}
		if a.status != tc.status || stored != tc.stored {
			t.Errorf("%s: %d %s, stored %q; want %d, %q", tc.name, a.status, a.body, stored, tc.status, tc.stored)
		}
	}
}
