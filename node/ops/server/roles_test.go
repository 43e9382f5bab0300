package server_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/server"
)

// Whoever passes the guard here meets a node that is starting, or a parameter that is wrong.
func TestEveryRouteAsksForItsRole(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tokens")
	os.WriteFile(file, []byte("a metrics the-token-for-metrics\nb read the-token-for-read\nc admin the-token-for-admin\n"), 0o600)
	api := server.New(server.Config{Metrics: http.NotFoundHandler(), Access: server.Access{TokensFile: file}, Starting: func() error { return admin.ErrNotReady }})
	revealing := []string{"/v1/object", "/v1/objects/lost", "/v1/object/versions", "/v1/bucket/restore/plan", "/v1/feed/failures", "/v1/migration", "/v1/migration/source", "/v1/migration/buckets", "/v1/migration/plan", "/v1/migration/volume", "/v1/registry/backup", "/v1/backup/repair/parts", "/v1/trace", "/v1/support"}
	revealing = append(revealing, "/v1/restart/check")
	for _, to := range admin.Routes() {
		pattern := to.Pattern
		method, path, _ := strings.Cut(pattern, " ")
		profile := strings.HasPrefix(path, "/debug/")
		may := map[string]bool{
			"nobody": false, "metrics": path == "/metrics", "admin": true,
			"read": method == http.MethodGet && !profile && !slices.Contains(revealing, path),
		}
		for role, may := range may {
			if may && profile {
				continue // it would take its time
			}
			r, w := httptest.NewRequest(method, "http://127.0.0.1"+path+"?node=none", nil), httptest.NewRecorder()
			r.Header.Set("Authorization", "Bearer the-token-for-"+role)
			api.ServeHTTP(w, r)
			refusal := http.StatusForbidden
			if role == "nobody" {
				refusal = http.StatusUnauthorized
			}
			if may && (w.Code == http.StatusForbidden || w.Code == http.StatusUnauthorized) || !may && w.Code != refusal {
				t.Errorf("%s as %s: status %d; allowed: %v", pattern, role, w.Code, may)
			}
		}
	}
}
