package server_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/node/ops/server"
)

// A node that generated its own token admits local programs without it, but not web pages in a local browser.
func TestWithoutATokenOnlyProgramsGetIn(t *testing.T) {
	var log strings.Builder
	own := func() (string, string) { return "sesame", "/data/admin-token" }
	h := testadmin.Handler(&fakeService{}, server.Config{Metrics: metrics, Access: server.Access{Own: own}, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	for _, tc := range []struct {
		name, host string
		header     http.Header
		want       int
	}{
		{"partctl with the token", "127.0.0.1:7073", http.Header{"Authorization": {"Bearer sesame"}}, 200},
		{"the token, by another name", "node1.example.com:7073", http.Header{"Authorization": {"Bearer sesame"}}, 200},
		{"a scraper", "127.0.0.1:7073", nil, 200},
		{"with a token that no longer counts", "127.0.0.1:7073", http.Header{"Authorization": {"Bearer other"}}, 200},
		{"by IPv6", "[::1]:7073", nil, 200},
		{"without a port", "[::1]", nil, 200},
		{"by name", "LocalHost:7073", nil, 200},
		{"typed into a browser", "localhost:7073", http.Header{"Sec-Fetch-Site": {"none"}}, 200},
		{"a page's form", "127.0.0.1:7073", http.Header{"Origin": {"https://example.com"}}, 401},
		{"a page without a place", "127.0.0.1:7073", http.Header{"Origin": {"null"}}, 401},
		{"a page's picture", "127.0.0.1:7073", http.Header{"Sec-Fetch-Site": {"cross-site"}}, 401},
		{"another service's page", "127.0.0.1:7073", http.Header{"Origin": {"http://127.0.0.1:8080"}}, 401},
		{"a name that was bound anew", "example.com:7073", nil, 401},
		{"such a name as its own origin", "example.com:7073", http.Header{"Origin": {"http://example.com:7073"}}, 401},
	} {
		r := httptest.NewRequest(http.MethodGet, "/v1/status", nil)
		r.Host, r.Header = tc.host, tc.header
		if r.Header == nil {
			r.Header = http.Header{}
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != tc.want {
			t.Errorf("%s: %d, want %d: %s", tc.name, w.Code, tc.want, w.Body)
		}
	}
	if said := log.String(); strings.Count(said, "without a token") != 1 || !strings.Contains(said, "admin_token") {
		t.Errorf("the log does not say once what ends that: %q", said)
	}
}
