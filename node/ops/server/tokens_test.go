package server_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/node/ops/server"
)

func TestTokensFollowTheirFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const first, second = "the-first-of-two-tokens", "the-second-of-two-tokens"
		file := filepath.Join(t.TempDir(), "tokens")
		own := func() (string, string) { return "own", "/data/admin-token" }
		h := testadmin.Handler(&fakeService{}, server.Config{Metrics: metrics, Access: server.Access{Own: own, TokensFile: file}})
		expect := func(want ...string) {
			t.Helper()
			time.Sleep(time.Second)
			for _, token := range []string{"", "own", first, second} {
				r, w := httptest.NewRequest(http.MethodGet, "http://127.0.0.1/v1/nodes", nil), httptest.NewRecorder()
				r.Header.Set("Authorization", "Bearer "+token)
				if h.ServeHTTP(w, r); (w.Code == http.StatusOK) != slices.Contains(want, token) {
					t.Errorf("token %q: status %d while %q count", token, w.Code, want)
				}
			}
		}
		os.WriteFile(file, []byte("desk read "+first), 0o600)
		expect("own", first)
		os.WriteFile(file, []byte("half a\ndesk read "+second), 0o600)
		expect("own", second)
		os.Remove(file)
		expect("own")
	})
}
