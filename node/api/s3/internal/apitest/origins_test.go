package apitest

import (
	"net/http"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/api/s3"
)

func askToPut(target, origin string) request {
	return anonymous(request{method: "OPTIONS", target: target, header: []string{
		"Origin: " + origin, "Access-Control-Request-Method: PUT", "Access-Control-Request-Headers: content-type",
	}})
}

func (s *server) allowPuts(origin string) {
	s.T.Helper()
	s.answers("the cluster accepts the rule", setting("cors", "<CORSConfiguration><CORSRule><AllowedOrigin>"+origin+
		"</AllowedOrigin><AllowedMethod>PUT</AllowedMethod><AllowedHeader>*</AllowedHeader></CORSRule></CORSConfiguration>"), 200)
	s.answers("the rule takes effect", askToPut("/mybucket/k", origin), 200)
}

func TestPreflightsAreNotAuthenticated(t *testing.T) {
	s := newBucket(t)
	s.allowPuts("http://a")
	expired := request{method: "PUT", target: "/mybucket/k", spoil: func(r *http.Request) { presign(r, time.Minute, time.Now().Add(-time.Hour)) }}
	for _, target := range []string{
		expired.build(t, s.endpoint).URL.RequestURI(), "/mybucket/k?AWSAccessKeyId=x&Expires=1&Signature=x",
		"/mybucket/k?versionId=1&x-amz-acl=public-read", "/mybucket?a&a",
	} {
		s.must(askToPut(target, "http://a"), 200)
		s.refuses(askToPut(target, "http://b"), 403, "AccessForbidden")
	}
	s.refuses(askToPut("/missing/k", "http://a"), 403, "AccessForbidden")
}

func TestErrorsHaveCORSHeaders(t *testing.T) {
	s := newBucket(t)
	s.allowPuts("http://a")
	for name, tc := range map[string]struct {
		request
		status int
	}{
		"no error":        {request{target: "/mybucket/k"}, 200},
		"expired URL":     {request{target: "/mybucket/k", spoil: func(r *http.Request) { presign(r, time.Minute, time.Now().Add(-time.Hour)) }}, 403},
		"wrong signature": {request{target: "/mybucket/k", spoil: func(r *http.Request) { r.URL.Path += "2" }}, 403},
		"bad query":       {request{target: "/mybucket/k?a&a"}, 400},
		"no such route":   {request{target: "/mybucket/k?uploads"}, 405},
	} {
		tc.method, tc.header = "PUT", []string{"Origin: http://a"}
		if h := s.must(tc.request, tc.status).header; h.Get("Access-Control-Allow-Origin") != "http://a" || h.Get("Access-Control-Allow-Methods") != "PUT" {
			t.Errorf("%s: %v", name, h)
		}
	}
	if h := s.must(request{target: "/mybucket/k"}, 200).header; h.Get("Vary") != "Origin" || h.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("without an origin: %v", h)
	}
}

// newSingleNode starts a node with its own settings, and creates mybucket.
func newSingleNode(t *testing.T, configure func(*node.Config)) *server {
	t.Helper()
	s := &server{T: t, endpoint: testcluster.Start(t, 1, layout.Scheme{}, configure).S3(1).URL}
	s.must(request{method: "PUT", target: "/mybucket"}, 200)
	return s
}

func TestCORSOrigins(t *testing.T) {
	const origin = "https://app.site.test"
	s := newSingleNode(t, func(cfg *node.Config) { cfg.CORSOrigins = []string{"https://*.site.test"} })
	s.must(askToPut("/mybucket/k", origin), 200)
	s.refuses(askToPut("/mybucket/k", "https://other.test"), 403, "AccessForbidden")
	s.refuses(askToPut("/", "https://other.test"), 403, "AccessForbidden")
	const callSTS = "/?Action=GetCallerIdentity&Version=2011-06-15"
	for _, target := range []string{"/", callSTS} {
		for sent, want := range map[string]string{origin: origin, "https://other.test": ""} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.endpoint+target, nil)
			s.Must(err)
			r.Header.Set("Origin", sent)
			resp, err := http.DefaultClient.Do(r) // s.must accepts only responses of the S3 API
			s.Must(err)
			resp.Body.Close()
			if h := resp.Header; h.Get("Access-Control-Allow-Origin") != want || h.Get("Vary") != "Origin" {
				t.Errorf("%s from %s: %v", target, sent, h)
			}
		}
	}
	from := []string{"Origin: " + origin}
	for _, a := range []answer{
		s.must(askToPut("/missing/k", origin), 200),
		s.must(askToPut("/", origin), 200),
		s.must(askToPut(callSTS, origin), 200),
		s.must(request{target: "/", header: from}, 200),
		s.must(request{method: "PUT", target: "/mybucket/k", header: from}, 200),
		s.must(request{target: "/missing/k", header: from}, 404),
		s.must(anonymous(request{target: "/mybucket/k", header: from}), 403),
	} {
		if h := a.header; h.Get("Access-Control-Allow-Origin") != origin || h.Get("Access-Control-Expose-Headers") != "ETag, *" || h["Access-Control-Allow-Credentials"] != nil {
			t.Errorf("%d: %v", a.status, h)
		}
	}
	s.allowPuts("http://a")
	s.refuses(askToPut("/mybucket/k", origin), 403, "AccessForbidden")
}

func TestCheckCORSOrigins(t *testing.T) {
	for origin, valid := range map[string]bool{
		"*": true, "https://*.example.com": true, "http://localhost:*": true, "http://[::1]:3000": true, "capacitor://localhost": true,
		"": false, "example.com": false, "https://example.com/": false, "https://Example.com": false, "https://example.com:443": false,
	} {
		if err := s3.CheckCORSOrigins([]string{origin}); (err == nil) != valid {
			t.Errorf("%q: %v", origin, err)
		}
	}
}
