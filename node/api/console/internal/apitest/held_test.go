package apitest

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testhold"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// withoutSession are the routes that need none. "/api/" only responds that there is no such route.
var withoutSession = []string{"/api/", "GET /api/config", "POST /api/session", "GET /content", "POST /zip"}

// routeRequest returns a request for a route that reads a JSON body.
func (f *fixture) routeRequest(u user, pattern, body string) *http.Request {
	method, path, _ := strings.Cut(pattern, " ")
	return f.request(method, f.console+path, body, "Authorization", "Bearer "+u.token, "Content-Type", "application/json")
}

// holdOperations holds each operation of /api/s3 that has a body.
func (f *fixture) holdOperations(u user, b twin) map[string]*testhold.Request {
	held := map[string]*testhold.Request{}
	for _, s := range b.steps(bucketPolicy(b.bucket)) {
		if s.body == "" {
			continue
		}
		query := url.Values{"bucket": {s.bucket}}
		if s.key != "" {
			query.Set("key", s.key)
		}
		r := f.request(s.method, f.console+"/api/s3?"+query.Encode()+"&"+s.query, s.body, append(s.headers, "Authorization", "Bearer "+u.token)...)
		if h := testhold.Hold(f.T, r); h != nil {
			held[s.op+" "+s.key] = h
		}
	}
	if len(held) < 8 {
		f.T.Errorf("only %d operations could be held open", len(held))
	}
	return held
}

func onOneNodeAndThree(t *testing.T, test func(t *testing.T, f *fixture, other *fixture)) {
	t.Parallel()
	for name, nodes := range map[string]int{"one node": 1, "three nodes": 3} {
		t.Run(name, func(t *testing.T) {
			f := start(t, nodes)
			other := *f
			other.use("http", nodes)
			other.admin = f.Admin(nodes)
			test(t, f, &other)
		})
	}
}

func TestHeldRequestsEndWithTheirKey(t *testing.T) {
	testtier.Gate(t)
	onOneNodeAndThree(t, func(t *testing.T, f, other *fixture) {
		u := f.newKey(admin.KeyRequest{User: "usr-root"})
		b := f.newTwin(u, "held")
		f.want(204, f.signed(u, call{method: "DELETE", bucket: "held", query: "policy="}))
		time.Sleep(metadata.PermissionsAge)
		operations, routes := f.holdOperations(u, b), map[string]*testhold.Request{}
		for _, pattern := range listed(t, "routes.txt") {
			if !slices.Contains(withoutSession, pattern) && pattern != "/api/s3" && !strings.Contains(pattern, "/oidc/") {
				routes[pattern] = testhold.Hold(t, f.routeRequest(u, pattern, "{}"))
			}
		}
		f.Must(other.admin.SetKey(t.Context(), u.AccessKeyID, true))
		time.Sleep(metadata.PermissionsAge)
		for op, h := range operations {
			if status := h.Finish(); status != http.StatusForbidden {
				t.Errorf("%s: status %d", op, status)
			}
		}
		for pattern, h := range routes {
			if status := h.Finish(); status != http.StatusUnauthorized {
				t.Errorf("%s: status %d", pattern, status)
			}
		}
		if listing := f.want(200, f.signed(f.root(), call{method: "GET", bucket: "held"})).body; strings.Contains(listing, "/new") {
			t.Errorf("an object was stored: %s", listing)
		}
	})
}

func TestHeldRequestsDoNotReachANewBucket(t *testing.T) {
	testtier.Gate(t)
	onOneNodeAndThree(t, func(t *testing.T, f, other *fixture) {
		first, second := f.newUser("first"), f.newUser("second")
		f.put(first, "held", "", "")
		held := f.holdOperations(first, twin{bucket: "held"})
		ticket := testhold.Hold(t, f.routeRequest(first, "POST /api/ticket", `{"bucket":"held","key":"secret"}`))
		f.want(204, other.signed(first, call{method: "DELETE", bucket: "held"}))
		other.put(second, "held", "", "")
		other.put(second, "held", "secret", "data")
		time.Sleep(metadata.PermissionsAge)
		for op, h := range held {
			if status := h.Finish(); status != http.StatusConflict {
				t.Errorf("%s: status %d", op, status)
			}
		}
		if status := ticket.Finish(); status != http.StatusForbidden {
			t.Errorf("ticket: status %d", status)
		}
		f.want(404, f.signed(second, call{method: "GET", bucket: "held", key: "in/new"}))
		f.want(404, f.signed(second, call{method: "GET", bucket: "held", query: "policy="}))
	})
}

// The bodies of /api/s3 are covered by the test of the S3 API.
func TestHeldRequestsStayWithinTheMemoryBudget(t *testing.T) {
	testtier.Slow(t)
	const budget, requests, perConnection = 8 << 20, 100, 128 << 10
	f := &fixture{Cluster: testcluster.Start(t, 1, layout.Scheme{}, func(c *node.Config) { c.PayloadMemory = budget >> 20 }), http: &http.Client{}}
	t.Cleanup(f.http.CloseIdleConnections)
	f.use("http", 1)
	u := f.root()
	for _, pattern := range listed(t, "routes.txt") {
		if !strings.Contains(pattern, " ") {
			continue
		}
		size := 16 << 10
		if strings.Contains(pattern, "/admin/") {
			size = 256 << 10
		}
		if growth := testhold.HeapGrowth(t, f.routeRequest(u, pattern, strings.Repeat(" ", size)), requests); growth > budget+requests*perConnection {
			t.Errorf("%s: %d requests take %d MiB", pattern, requests, growth>>20)
		}
	}
}
