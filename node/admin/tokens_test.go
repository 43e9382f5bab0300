package admin_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/node/admin"
)

func TestABadLineOfTokensIsNamedAndNotQuoted(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tokens")
	good := []admin.Token{{Name: "desk", Right: admin.RightRead, Secret: "SECRET#0123456789"}}
	for line, want := range map[string]string{
		"SECRET-all-by-itself":          "three words",
		"desk SECRET-9876543210 read":   "the role must be",
		"desk read SECRET":              "fewer than 16",
		"night admin SECRET#0123456789": "the same token",
	} {
		os.WriteFile(file, []byte("\ufeff# who may look\r\ndesk\tread  SECRET#0123456789 # until May\r\n\r\n"+line), 0o600)
		tokens, err := admin.ReadTokens(file)
		if !slices.Equal(tokens, good) {
			t.Errorf("beside %q: %v, want %v", line, tokens, good)
		}
		if err == nil || !strings.Contains(err.Error(), "line 4: ") || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%q: %v, want line 4 and %q", line, err, want)
		}
	}
}

func TestTokensFollowTheirFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const first, second = "the-first-of-two-tokens", "the-second-of-two-tokens"
		file := filepath.Join(t.TempDir(), "tokens")
		own := func() (string, string) { return "own", "/data/admin-token" }
		h := admin.NewHandler(admin.Config{Service: &fakeService{}, Metrics: metrics, Access: admin.Access{Own: own, TokensFile: file}})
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
