package apitest

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testwait"
)

// Large or unusual requests use few resources, and never cause an internal error.
func TestOddRequests(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	s.must(request{method: "PUT", target: "/bucket/object", body: "payload"}, 200)
	deep := strings.Repeat("<a>", 100_000)
	wide := "<Delete>" + strings.Repeat("<Object/>", 100_000) + "</Delete>"
	many := "<CompleteMultipartUpload>" + strings.Repeat("<Part/>", 200_000) + "</CompleteMultipartUpload>"
	entity := `<!DOCTYPE a [<!ENTITY b "bbbbbbbb">]><Delete><Object><Key>&b;&b;</Key></Object></Delete>`
	unknown := "/bucket/object?uploadId=00000000000000000000000000000000"
	for _, tc := range []struct {
		name string
		request
		status int
	}{
		{"deep", request{method: "POST", target: "/bucket?delete", body: deep, header: withMD5(deep)}, 400},
		{"wide", request{method: "POST", target: "/bucket?delete", body: wide, header: withMD5(wide)}, 400},
		{"entities", request{method: "POST", target: "/bucket?delete", body: entity, header: withMD5(entity)}, 400},
		{"many parts", request{method: "POST", target: unknown, body: many}, 400},
		{"a large setting", request{method: "PUT", target: "/bucket?acl", body: strings.Repeat("a", 2<<20)}, 400},
		{"a long key", request{target: "/bucket/" + strings.Repeat("%61", 1025)}, 400},
		{"the longest key", request{method: "PUT", target: "/bucket/" + strings.Repeat("%C3%A9", 512)}, 200},
		{"no UTF-8", request{target: "/bucket/%FF"}, 400},
		{"no encoding", request{target: "/bucket/object?prefix=%zz"}, 400},
		{"a parameter twice", request{target: "/bucket?prefix=a&prefix=b"}, 400},
		{"many parameters", request{target: "/bucket?" + strings.Repeat("a=b&", 500)}, 400},
		{"much metadata", request{method: "PUT", target: "/bucket/object", header: []string{"X-Amz-Meta-A: " + strings.Repeat("a", 2048)}}, 400},
		{"a bad name", request{method: "PUT", target: "/a..b"}, 400},
		{"an address", request{method: "PUT", target: "/10.0.0.1"}, 400},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		a := s.do(tc.request)
		runtime.ReadMemStats(&after)
		if a.status != tc.status {
			t.Errorf("%s: %d %s, want %d", tc.name, a.status, fmt.Sprintf("%.300s", a.body), tc.status)
		}
		// The client of the test takes some too, and so do nodes that talk to each other.
		if got, most := after.TotalAlloc-before.TotalAlloc, uint64(16*len(tc.body)+16<<20); got > most {
			t.Errorf("%s: %d bytes allocated", tc.name, got)
		}
	}
	if got := s.must(request{target: "/bucket/object"}, 200).body; got != "payload" {
		t.Errorf("object is %q now", got)
	}
}

// In the S3 API too, users other than the owner have the permissions that the bucket's policy and ACL grant.
func TestStrangers(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/mybucket"}, 200)
	s.must(request{method: "PUT", target: "/mybucket/object", body: "payload"}, 200)
	for _, r := range []request{{target: "/mybucket/object"}, {target: "/mybucket/missing"}, {target: "/missing"}, {target: "/mybucket"}, {method: "DELETE", target: "/mybucket/object"}} {
		s.refuses(anonymous(r), 403, "AccessDenied")
	}
	s.setByQingStor("mybucket", "acl", `{"acl":[{"grantee":{"type":"group","name":"QS_ALL_USERS"},"permission":"READ"}]}`)
	testwait.Until(s.T, "everybody reads", func() bool { return s.do(anonymous(request{target: "/mybucket/object"})).status == 200 })
	s.refuses(anonymous(request{target: "/mybucket/object?response-content-type=text%2Fhtml"}), 400, "InvalidRequest")
	if acl := s.must(request{target: "/mybucket?acl"}, 200).body; !strings.Contains(acl, "AllUsers</URI></Grantee><Permission>READ<") {
		t.Error(acl)
	}
	s.must(request{method: "PUT", target: "/mybucket?acl", header: []string{"X-Amz-Acl: private"}}, 200)
	testwait.Until(s.T, "nobody reads", func() bool { return s.do(anonymous(request{target: "/mybucket/object"})).status == 403 })

	s.setByQingStor("mybucket", "cors", `{"cors_rules":[{"allowed_origin":"http://a","allowed_methods":["PUT"]}]}`)
	preflight := request{method: "OPTIONS", target: "/mybucket/object", header: []string{"Origin: http://a", "Access-Control-Request-Method: PUT"}}
	testwait.Until(s.T, "browsers may write", func() bool { return s.do(anonymous(preflight)).status == 200 })
}
