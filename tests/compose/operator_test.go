package compose

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestTheHostReachesTheAdminAPIWithItsTokens(t *testing.T) {
	testtier.Slow(t)
	if !*smoke {
		t.Skip("opt-in: needs the compose cluster; run it with scripts/smoke")
	}
	address := docker(t, "port", container(t, 1), "7073")
	if !strings.HasPrefix(address, "127.0.0.1:") {
		t.Fatalf("the operator API is published at %s", address)
	}
	for _, tc := range []struct {
		path, token string
		want        int
	}{
		{"/", "", http.StatusOK},
		{"/v1/overview", "", http.StatusUnauthorized},
		{"/v1/overview", "read_token", http.StatusOK},
		{"/v1/overview", "metrics_token", http.StatusForbidden},
		{"/metrics", "metrics_token", http.StatusOK},
	} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+tc.path, nil)
		must(t, err)
		if tc.token != "" {
			req.Header.Set("Authorization", "Bearer "+secrets(t)[tc.token])
		}
		resp, err := http.DefaultClient.Do(req)
		must(t, err)
		must(t, resp.Body.Close())
		if resp.StatusCode != tc.want {
			t.Errorf("GET %s with %q: %s, want %d", tc.path, tc.token, resp.Status, tc.want)
		}
	}
	docker(t, "exec", container(t, 1), "/partctl", "user", "list") // it finds a token by itself
}

func TestAnOlderEnvGainsTokensAndKeepsTheRest(t *testing.T) {
	testtier.Slow(t)
	const older = "PARTSTORE_ACCESS_KEY_ID=id\nPARTSTORE_CLUSTER_SECRET=that-of-the-volumes"
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, ".env"), []byte(older), 0o600))
	after := func(file string) string {
		must(t, exec.Command("../../scripts/make-env", dir).Run())
		text, err := os.ReadFile(filepath.Join(dir, file))
		must(t, err)
		return string(text)
	}
	if token, all := after(".secrets/compose/read_token"), after(".secrets/compose/admin_tokens"); !strings.Contains(all, " read "+token+"\n") {
		t.Errorf("the read token %q is not in %q", token, all)
	}
	const want = older + "\nPARTSTORE_ADMIN_TOKENS_FILE=/secrets/admin_tokens\nPARTSTORE_ADMIN_LISTEN=:7073\n"
	if got := after(".env"); got != want {
		t.Errorf(".env is %q, want %q", got, want)
	}
}
