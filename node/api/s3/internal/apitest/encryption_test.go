package apitest

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
)

// Two keys and their MD5, as clients send them.
const (
	keyX    = "eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHg="
	keyXMD5 = "3I/h1kl+vSP1l12NKhxegQ=="
	keyY    = "eXl5eXl5eXl5eXl5eXl5eXl5eXl5eXl5eXl5eXl5eXk="
	keyYMD5 = "TJoSJySrtjI4PNPoiIT6iw=="
)

const (
	ownKey    = "X-Amz-Server-Side-Encryption-Customer-"
	sourceKey = "X-Amz-Copy-Source-Server-Side-Encryption-Customer-"
)

// withKey adds the three headers of a key, of the given beginning.
func (r request) withKey(prefix, key string) request {
	md5 := map[string]string{keyX: keyXMD5, keyY: keyYMD5}[key]
	r.header = append(r.header[:len(r.header):len(r.header)], prefix+"Algorithm: AES256", prefix+"Key: "+key, prefix+"Key-MD5: "+md5)
	return r
}

func (a answer) tellsKey() string {
	return strings.TrimSpace(a.header.Get(ownKey+"Algorithm") + " " + a.header.Get(ownKey+"Key-Md5"))
}

func TestCustomerKeys(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	expect := func(r request, status int, tells, body string) {
		t.Helper()
		if a := s.must(r, status); a.tellsKey() != tells || r.method == "GET" && a.body != body {
			t.Errorf("%s %s = %q, tells %q; want %q, %q", r.method, r.target, a.body, a.tellsKey(), body, tells)
		}
	}
	const tellsX, tellsY = "AES256 " + keyXMD5, "AES256 " + keyYMD5
	get := request{method: "GET", target: "/bucket/object"}
	head := request{method: "HEAD", target: "/bucket/object"}
	expect(request{method: "PUT", target: "/bucket/object", body: "payload"}.withKey(ownKey, keyX), 200, tellsX, "")
	expect(get.withKey(ownKey, keyX), 200, tellsX, "payload")
	part := get.withKey(ownKey, keyX)
	part.header = append(part.header, "Range: bytes=1-3")
	expect(part, 206, tellsX, "ayl")
	expect(head.withKey(ownKey, keyX), 200, tellsX, "")
	attributes := request{method: "GET", target: "/bucket/object?attributes", header: []string{"X-Amz-Object-Attributes: ObjectSize"}}
	s.must(attributes.withKey(ownKey, keyX), 200)
	for _, r := range []request{get, head, attributes} {
		s.refuses(r, 400, "InvalidRequest")
		s.refuses(r.withKey(ownKey, keyY), 403, "AccessDenied")
	}

	copied := func(target, source string) request {
		return request{method: "PUT", target: "/bucket/" + target, header: []string{"X-Amz-Copy-Source: bucket/" + source}}
	}
	s.refuses(copied("copy", "object"), 400, "InvalidRequest")
	s.refuses(copied("copy", "object").withKey(ownKey, keyX), 400, "InvalidRequest")
	s.refuses(copied("copy", "object").withKey(sourceKey, keyY), 403, "AccessDenied")
	expect(copied("copy", "object").withKey(sourceKey, keyX).withKey(ownKey, keyY), 200, tellsY, "")
	expect(request{method: "GET", target: "/bucket/copy"}.withKey(ownKey, keyY), 200, tellsY, "payload")
	expect(copied("plain", "object").withKey(sourceKey, keyX), 200, "", "")
	expect(request{method: "GET", target: "/bucket/plain"}, 200, "", "payload")
	s.refuses(request{target: "/bucket/plain"}.withKey(ownKey, keyX), 400, "InvalidRequest")
	s.refuses(copied("copy", "plain").withKey(sourceKey, keyX), 400, "InvalidRequest")
	// Another key is a change, so an object may be copied onto itself for it.
	s.refuses(copied("object", "object").withKey(sourceKey, keyX).withKey(ownKey, keyX), 400, "InvalidRequest")
	expect(copied("object", "object").withKey(sourceKey, keyX).withKey(ownKey, keyY), 200, tellsY, "")
	expect(get.withKey(ownKey, keyY), 200, tellsY, "payload")
}

func TestCustomerKeysOfUploads(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	s.must(request{method: "PUT", target: "/bucket/source", body: "hidden"}.withKey(ownKey, keyY), 200)
	start := s.must(request{method: "POST", target: "/bucket/object?uploads"}.withKey(ownKey, keyX), 200)
	target := "/bucket/object?uploadId=" + decode[createdUpload](t, start).ID
	part := request{method: "PUT", target: target + "&partNumber=1", body: "part"}
	s.refuses(part, 400, "InvalidArgument")
	s.refuses(part.withKey(ownKey, keyY), 400, "InvalidArgument")
	copyPart := request{method: "PUT", target: target + "&partNumber=1", header: []string{"X-Amz-Copy-Source: bucket/source"}}
	s.refuses(copyPart.withKey(ownKey, keyX), 400, "InvalidRequest")
	s.refuses(copyPart.withKey(sourceKey, keyY), 400, "InvalidArgument")
	copied := s.must(copyPart.withKey(sourceKey, keyY).withKey(ownKey, keyX), 200)
	written := s.must(request{method: "PUT", target: target + "&partNumber=1", body: "hidden"}.withKey(ownKey, keyX), 200)
	for _, a := range []answer{start, copied, written} {
		if a.tellsKey() != "AES256 "+keyXMD5 {
			t.Errorf("tells %q", a.tellsKey())
		}
	}
	s.must(request{method: "POST", target: target, body: "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" +
		written.header.Get("ETag") + "</ETag></Part></CompleteMultipartUpload>"}, 200)
	if got := s.must(request{target: "/bucket/object"}.withKey(ownKey, keyX), 200).body; got != "hidden" {
		t.Errorf("got %q", got)
	}
}

// One key opens an object by either dialect.
func TestCustomerKeysOfBothDialects(t *testing.T) {
	s := newServer(t)
	s.Must(s.qingstor.CreateBucket(t.Context(), "mybucket"))
	byQingStor := func(method, key, body string) string {
		t.Helper()
		resp, err := s.qingstor.Do(t.Context(), qsclient.Request{
			Method: method, Bucket: "mybucket", Key: key, Body: strings.NewReader(body), Size: int64(len(body)),
			Header: http.Header{
				"X-Qs-Encryption-Customer-Algorithm": {"AES256"},
				"X-Qs-Encryption-Customer-Key":       {keyX}, "X-Qs-Encryption-Customer-Key-Md5": {keyXMD5},
			},
		})
		s.Must(err)
		defer resp.Body.Close()
		got, err := io.ReadAll(resp.Body)
		s.Must(err)
		if resp.StatusCode >= 300 {
			t.Fatalf("%s %s by QingStor: %s %s", method, key, resp.Status, got)
		}
		return string(got)
	}
	s.must(request{method: "PUT", target: "/mybucket/a", body: "by S3"}.withKey(ownKey, keyX), 200)
	if got := byQingStor("GET", "a", ""); got != "by S3" {
		t.Errorf("QingStor reads %q", got)
	}
	byQingStor("PUT", "b", "by QingStor")
	if got := s.must(request{target: "/mybucket/b"}.withKey(ownKey, keyX), 200).body; got != "by QingStor" {
		t.Errorf("S3 reads %q", got)
	}
}

func TestBadCustomerKeys(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	const algorithm, key, md5 = ownKey + "Algorithm: ", ownKey + "Key: ", ownKey + "Key-MD5: "
	for name, tc := range map[string]struct {
		header []string
		code   string
	}{
		"another algorithm":      {[]string{algorithm + "AES128", key + keyX, md5 + keyXMD5}, "InvalidEncryptionAlgorithmError"},
		"no algorithm":           {[]string{key + keyX, md5 + keyXMD5}, "InvalidArgument"},
		"no key":                 {[]string{algorithm + "AES256", md5 + keyXMD5}, "InvalidArgument"},
		"no MD5":                 {[]string{algorithm + "AES256", key + keyX}, "InvalidArgument"},
		"another MD5":            {[]string{algorithm + "AES256", key + keyX, md5 + keyYMD5}, "InvalidArgument"},
		"not base64":             {[]string{algorithm + "AES256", key + "!" + keyX[1:], md5 + keyXMD5}, "InvalidArgument"},
		"too short":              {[]string{algorithm + "AES256", key + "eHg=", md5 + keyXMD5}, "InvalidArgument"},
		"one of each":            {[]string{"X-Amz-Server-Side-Encryption: AES256", algorithm + "AES256", key + keyX, md5 + keyXMD5}, "InvalidArgument"},
		"a source that has none": {[]string{"X-Amz-Copy-Source: bucket/a", sourceKey + "Key: " + keyX}, "InvalidArgument"},
	} {
		a := s.do(request{method: "PUT", target: "/bucket/object", body: "x", header: tc.header})
		if a.code() != tc.code || strings.Contains(a.body, keyX) {
			t.Errorf("%s: %d %s, want %s", name, a.status, a.body, tc.code)
		}
	}
	s.refuses(request{method: "HEAD", target: "/bucket/object"}, 404, "")

	// A refusal shows what was signed, but no key.
	wrong := request{target: "/bucket/object", spoil: func(r *http.Request) { r.Header.Set("X-Amz-Meta-A", "b"); r.Method = "DELETE" }}
	if a := s.must(wrong.withKey(ownKey, keyX), 403); strings.Contains(a.body, keyX) || !strings.Contains(a.body, keyXMD5) {
		t.Error(a.body)
	}
}
