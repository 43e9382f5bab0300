package apitest

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// likeCurl signs a request for a body without sending x-amz-content-sha256, with the query as typed.
func likeCurl(body string) func(*http.Request) {
	return signedWithDate(body, "X-Amz-Date", "20060102T150405Z")
}

func signedWithDate(body, header, form string) func(*http.Request) {
	return func(r *http.Request) {
		now, name := time.Now().UTC(), strings.ToLower(header)
		r.Header.Del("X-Amz-Content-Sha256")
		r.Header.Del("X-Amz-Date")
		r.Header.Set(header, now.Format(form))
		names, lines := "host;"+name, "host:"+r.URL.Host+"\n"+name+":"+now.Format(form)
		if name < "host" {
			names, lines = name+";host", name+":"+now.Format(form)+"\nhost:"+r.URL.Host
		}
		canonical := fmt.Sprintf("%s\n%s\n%s\n%s\n\n%s\n%x", r.Method, r.URL.EscapedPath(), r.URL.RawQuery, lines, names, sha256.Sum256([]byte(body)))
		scope := now.Format("20060102") + "/r/s3/aws4_request"
		text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now.Format("20060102T150405Z"), scope, sha256.Sum256([]byte(canonical)))
		sum := []byte("AWS4" + testSecret)
		for _, piece := range append(strings.Split(scope, "/"), text) {
			h := hmac.New(sha256.New, sum)
			h.Write([]byte(piece))
			sum = h.Sum(nil)
		}
		r.Header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x", testKey, scope, names, sum))
	}
}

func TestSignatureWithoutContentHash(t *testing.T) {
	s := newServer(t)
	curl := func(method, target, body string) request {
		return request{method: method, target: target, body: body, spoil: likeCurl(body)}
	}
	chunked := func(r request) request {
		sign := r.spoil
		r.spoil = func(r *http.Request) { sign(r); r.ContentLength = -1 }
		return r
	}
	const tags = "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"
	large := strings.Repeat("0123456789", 500_000) // more than a document may have
	s.must(curl("PUT", "/bucket", ""), 200)
	s.must(curl("PUT", "/bucket/large", large), 200)
	s.must(chunked(curl("PUT", "/bucket/small", "small")), 200)
	s.must(curl("PUT", "/bucket/small?tagging", tags), 200)
	s.refuses(curl("PUT", "/missing/small", "small"), 404, "NoSuchBucket")
	s.refuses(curl("PUT", "/bucket/small?tagging", large), 400, "MalformedXML")
	id := decode[struct {
		ID string `xml:"UploadId"`
	}](t, s.must(curl("POST", "/bucket/parts?uploads", ""), 200)).ID
	upload := "/bucket/parts?uploadId=" + id
	s.must(curl("PUT", upload+"&partNumber=1", "part"), 200)

	// With another body than was signed, nothing happens and nothing is disclosed.
	for _, r := range []request{
		{method: "PUT", target: "/bucket/small", body: "other"},
		{method: "PUT", target: "/bucket/small", body: large},
		{method: "PUT", target: "/bucket/small"},
		{method: "PUT", target: "/bucket/small", body: "other", header: []string{"If-None-Match: *"}},
		{method: "PUT", target: "/missing/small", body: "other"},
		{method: "PUT", target: upload + "&partNumber=2", body: "other"},
		{method: "PUT", target: "/bucket/small?tagging", body: emptyTags},
		{method: "PUT", target: "/bucket/small?tagging", body: large},
		{method: "GET", target: "/bucket/small", body: "other"},
		{method: "DELETE", target: "/bucket/small", body: "other"},
	} {
		r.spoil = likeCurl("signed")
		for _, r := range []request{r, chunked(r)} {
			if a := s.do(r); a.code() != "SignatureDoesNotMatch" || a.header.Get("X-Amz-Bucket-Region") != "" {
				t.Errorf("%s %s with %d bytes: %d %v %s", r.method, r.target, len(r.body), a.status, a.header, a.body)
			}
		}
	}
	if a := s.must(request{method: "PUT", target: "/bucket/small", body: "other", spoil: likeCurl("")}, 403); !strings.Contains(a.body, "UNSIGNED-PAYLOAD") {
		t.Errorf("signed as empty: %s", a.body)
	}

	for target, want := range map[string]string{"/bucket/large": large, "/bucket/small": "small"} {
		if a := s.must(request{target: target, spoil: signedWithDate("", "Date", "Mon, 02 Jan 2006 15:04:05 -0000")}, 200); a.body != want {
			t.Errorf("%s has %d bytes, want %d", target, len(a.body), len(want))
		}
	}
	if a := s.must(curl("GET", "/bucket/small?tagging", ""), 200); !strings.Contains(a.body, "<Key>k</Key>") {
		t.Errorf("tags: %s", a.body)
	}
	if a := s.must(curl("GET", upload, ""), 200); strings.Count(a.body, "<Part>") != 1 {
		t.Errorf("parts: %s", a.body)
	}
	s.must(curl("DELETE", upload, ""), 204)
}
