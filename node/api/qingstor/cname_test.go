package qingstor

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/test/frugal"
	"github.com/partstore/partstore/metadata"
)

func TestCustomDomains(t *testing.T) {
	s := newServer(t)
	s.must(t, request{method: "PUT", target: "/mybucket/object", body: "payload"}, 201)
	s.must(t, request{method: "PUT", target: "/yourbucket", accessKey: otherKey}, 201)
	cname := func(method, body string) request {
		return request{method: method, target: "/mybucket?cname", body: body}
	}
	shows := func(target, want string) {
		t.Helper()
		if got := strings.TrimSpace(s.must(t, request{method: "GET", target: target}, 200).body); got != want {
			t.Errorf("%s shows %s, want %s", target, got, want)
		}
	}
	shows("/mybucket?cname", `{"cname_records":[],"count":0}`)
	s.must(t, cname("PUT", `{"domain":"Img.Example.com.","type":"normal"}`), 200)
	s.must(t, cname("PUT", `{"domain":"www.example.com","type":"website"}`), 200)
	const record = `{"domain":"img.example.com","type":"normal","created":"2015-08-16T13:25:10.000Z"}`
	shows("/mybucket?cname&type=normal", `{"cname_records":[`+record+`],"count":1}`)
	for _, target := range []string{"/mybucket?cname", "/mybucket?cname=&type="} {
		shows(target, `{"cname_records":[`+record+`],"count":1}`)
	}
	shows("/mybucket?cname&type=website", `{"cname_records":[{"domain":"www.example.com","type":"website","created":"2015-08-16T13:25:10.000Z"}],"count":1}`)

	// A bound domain is the bucket, for requests signed as in virtual-host style.
	for _, host := range []string{"img.example.com", "IMG.example.com:8080"} {
		r := request{method: "GET", target: "/object", host: host, date: dateD, accessKey: testKey}
		mac := request{method: "GET", target: "/mybucket/object", accessKey: testKey}.signature(dateD)
		r.unsigned, r.header = true, []string{"Authorization: QS " + testKey + ":" + mac}
		if got := s.must(t, r, 200).body; got != "payload" {
			t.Errorf("%s: got %q", host, got)
		}
	}
	s.refuses(t, request{method: "GET", target: "/object", host: "img.example.com", unsigned: true}, 403, "permission_denied")
	s.refuses(t, request{method: "PUT", target: "/yourbucket?cname", body: `{"domain":"img.example.com"}`, accessKey: otherKey}, 400, "domain_occupied")
	for _, bad := range []string{"", "localhost", "10.0.0.1", "::1", "qs.test", "x.qs.test", "a..b", "-a.com", "a b.com", "a.com/x", strings.Repeat("a.", 127) + "com"} {
		s.refuses(t, cname("PUT", `{"domain":"`+bad+`"}`), 400, "cname_error")
	}
	s.refuses(t, cname("PUT", `{"domain":"a.example.com","type":"x"}`), 400, "invalid_request")
	s.refuses(t, cname("PUT", `nothing`), 400, "invalid_json")

	s.must(t, request{method: "DELETE", target: "/yourbucket?cname", body: `{"domain":"img.example.com"}`, accessKey: otherKey}, 204)
	shows("/mybucket?cname&type=normal", `{"cname_records":[`+record+`],"count":1}`)
	s.must(t, cname("DELETE", `{"domain":"img.example.com"}`), 204)
	s.must(t, cname("DELETE", `{"domain":"img.example.com"}`), 204)
	// Its host is path style again, like any that nobody knows.
	s.must(t, request{method: "GET", target: "/mybucket/object", host: "img.example.com"}, 200)
}

// A bound name receives everyone's requests for it, so users can bind only the allowed names.
func TestDomainsNobodyBinds(t *testing.T) {
	s := newServer(t)
	bind := func(domain, host string) request {
		return request{method: "PUT", target: "/mybucket?cname", body: `{"domain":"` + domain + `"}`, host: host}
	}
	for name, r := range map[string]request{
		"below no domain of the operator's": bind("img.example.org", ""),
		"the end of a domain's name":        bind("badexample.com", ""),
		"a domain of the operator's itself": bind("example.com", ""),
		"a base domain":                     bind("qs.test", ""),
		"below a base domain":               bind("my.qs.test", ""),
		"a node":                            bind("Node1.example.com.", ""),
		"the host that is asked":            bind("s3.example.com", "S3.example.com:8080"),
	} {
		t.Run(name, func(t *testing.T) { s.refuses(t, r, 400, "cname_error") })
	}
	// One that was bound before goes on, and can be given up.
	s.check(s.BindDomain(t.Context(), metadata.Domain{Name: "s3.corp", Bucket: testBucket}))
	s.must(t, request{method: "PUT", target: "/mybucket/object", body: "payload"}, 201)
	s.must(t, request{method: "PUT", target: "/mybucket?acl", body: `{"acl":[{"grantee":{"type":"group","name":"QS_ALL_USERS"},"permission":"READ"}]}`}, 200)
	s.must(t, request{method: "GET", target: "/object", host: "s3.corp", unsigned: true}, 200)
	s.must(t, request{method: "DELETE", target: "/mybucket?cname", body: `{"domain":"s3.corp"}`}, 204)
	s.must(t, request{method: "GET", target: "/mybucket/object", host: "s3.corp"}, 200)
}

func FuzzCNAME(f *testing.F) {
	f.Add([]byte(`{"domain":"img.example.com","type":"website"}`))
	f.Add([]byte(`{"domain":"a.qs.test."}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		frugal.Check(t, len(text), frugal.Base, func() { _, _ = parseCNAME(text) })
		req, err := parseCNAME(text)
		switch {
		case err != nil && rowOf(err).status != 400:
			t.Errorf("%q: %v", text, err)
		case err == nil && front.NormalHost(req.Domain) != req.Domain:
			t.Errorf("%q binds %q", text, req.Domain)
		}
	})
}
