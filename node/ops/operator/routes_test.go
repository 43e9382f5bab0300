package operator

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/minio/minioadmin"
	"github.com/partstore/partstore/node/ops/server"
)

// untouchable returns the API of an Operator without dependencies. A request that reaches one of them panics.
func untouchable(cfg server.Config) http.Handler {
	cfg.Endpoints = new(Operator).endpoints()
	return server.New(cfg)
}

func TestEveryRouteIsBoundOnce(t *testing.T) {
	bound := map[*admin.Route]int{admin.MetricsRoute: 1, admin.ProfilesRoute: 1, admin.CPUProfileRoute: 1, admin.ExecutionTraceRoute: 1}
	for _, b := range append(new(Operator).endpoints(), minioadmin.ImportUsersEndpoint(nil, nil)) {
		bound[b.Route]++
	}
	for _, r := range admin.Routes() {
		if bound[r] != 1 {
			t.Errorf("%s has %d bindings", r.Pattern, bound[r])
		}
	}
}

func TestNonsenseIsRefusedBeforeTheServiceIsAsked(t *testing.T) {
	upload, node := layout.NewUploadID().String(), layout.NewNodeID().String()
	for _, route := range []string{
		"GET /v1/upload",
		"GET /v1/upload?bucket=photos&key=k",
		"GET /v1/upload?bucket=photos&key=k&id=" + upload[1:],
		"GET /v1/upload?bucket=photos&id=" + upload,
		"GET /v1/object?bucket=photos",
		"GET /v1/object?key=k",
		"GET /v1/uploads?limit=0",
		"GET /v1/uploads?limit=1001",
		"GET /v1/uploads?limit=ten",
		"GET /v1/uploads?after_key=k",
		"GET /v1/uploads?bucket=photos&after_key=k&after_id=zz",
		"POST /v1/members",
		"POST /v1/members?verb=promote",
		"POST /v1/members?verb=promote&node=" + node,
		"POST /v1/members?verb=remove&version=1&force=true",
		"POST /v1/members?verb=burn&version=1&force=false&node=" + node,
		"POST /v1/members?verb=replace&version=1&force=false&by=x&node=" + node,
		"POST /v1/members?verb=demote&version=-1&force=false&node=" + node,
		"POST /v1/members?verb=demote&version=1&force=perhaps&node=" + node,
		"DELETE /v1/user",
		"DELETE /v1/key",
		"POST /v1/key?disabled=true",
		"POST /v1/key?id=x",
		"DELETE /v1/domain",
	} {
		method, target, _ := strings.Cut(route, " ")
		w := httptest.NewRecorder()
		untouchable(server.Config{}).ServeHTTP(w, httptest.NewRequest(method, "http://127.0.0.1"+target, nil))
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "invalid_request") {
			t.Errorf("%s = %d %s, want 400 invalid_request", route, w.Code, w.Body)
		}
	}
}

func TestRequestsThatWouldBePartlyIgnoredAreRefused(t *testing.T) {
	api := untouchable(server.Config{})
	for _, tc := range []struct{ request, body, problem string }{
		{"DELETE /v1/bucket?id=b&dry_run=true", "", `does not take \"dry_run\"`},
		{"DELETE /v1/bucket?id=b&dry_run", "", `does not take \"dry_run\"`},
		{"DELETE /v1/bucket?id=b&ID=c", "", `does not take \"ID\"`},
		{"DELETE /v1/bucket?id=b&id=b", "", "id is given more than once"},
		{"DELETE /v1/bucket?id=b&dry_run=%zz", "", "malformed"},
		{"DELETE /v1/bucket?id=b&a=1;dry_run=true", "", "malformed"},
		{"DELETE /v1/bucket?id=b", "dry_run=true", "takes no body"},
		{"DELETE /v1/bucket?id=", "", "id is required"},
		{"POST /v1/keys?user=usr-root&read_only=true", "", "/v1/keys/create"},
		{"POST /v1/keys?user=usr-root", `{"read_only": true}`, "takes no body"},
		{"POST /v1/feed/acknowledge?bukcet=b", "", "its query parameters are: bucket"},
		{"POST /v1/feed/prune", `{"bucket":"b","target":"t","dry_run":true,"dry_run":false}`, "more than once"},
		{"POST /v1/gc/run?dry_run=true", "", "it has no query parameters"},
		{"POST /v1/leader?node=", "", "node is invalid"},
		{"POST /v1/repair?verb=pause&chunks=1", "", "take neither"},
		{"POST /v1/repair?verb=throttle", "", "take bytes_per_second"},
		{"POST /v1/repair?verb=throttle&bytes_per_second=1&chunks=1", "", "at-once takes chunks"},
		{"POST /v1/quota?bucket=b&bytes=", "", "bytes must be a whole number"},
		{"POST /v1/scheme?to=0%2B0&dry_run=false&force=true", "", "invalid"},
		{"GET /v1/trace?watch=w&bucket=a&bucket=b", "", "more than once"},
		{"GET /v1/nodes?all=maybe", "", "true or false"},
		{"GET /v1/nodes?_=1&all=%zz", "", "malformed"},
	} {
		method, target, _ := strings.Cut(tc.request, " ")
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequest(method, "http://127.0.0.1"+target, strings.NewReader(tc.body)))
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), tc.problem) {
			t.Errorf("%s %s: status %d, %s; want 400 and %q", tc.request, tc.body, w.Code, w.Body, tc.problem)
		}
	}
}

func TestEarlierRoutesRefuseRestrictions(t *testing.T) {
	api := untouchable(server.Config{})
	for target, body := range map[string]string{
		"/v1/keys?user=usr-root&bucket=photos": "",
		"/v1/keys?user=usr-root":               `{"expires": "2030-01-01T00:00:00Z"}`,
		"/v1/users?name=ann&restricted=true":   "",
		"/v1/users?name=ann":                   `{"policies": ["readonly"]}`,
	} {
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "http://127.0.0.1"+target, strings.NewReader(body)))
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "/create") {
			t.Errorf("POST %s %s: status %d, %s", target, body, w.Code, w.Body)
		}
	}
}

// A join token gives full access, so even local programs need the admin token to create one.
func TestOnlyWhoHasTheTokenInvites(t *testing.T) {
	own := func() (string, string) { return "sesame", "/data/admin-token" }
	h := untouchable(server.Config{Access: server.Access{Own: own}})
	for query, want := range map[string][]int{"lifetime=1h": {401}, "lifetime=1s": {401, 400}, "lifetime=721h": {401, 400}, "": {401, 400}} {
		for i, token := range []string{"", "Bearer sesame"}[:len(want)] {
			r := httptest.NewRequest(http.MethodPost, "/v1/invitations?"+query, nil)
			r.Host = "127.0.0.1:7073"
			r.Header.Set("Authorization", token)
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			if w.Code != want[i] {
				t.Errorf("%q with %q: %d, want %d: %s", query, token, w.Code, want[i], w.Body)
			}
		}
	}
}
