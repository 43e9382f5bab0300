package compose

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
)

// The blocks run as written, except for the host port and the directory of the files.
func TestTheGuideProvisionsInCompose(t *testing.T) {
	testtier.Slow(t)
	if !*smoke {
		t.Skip("opt-in: needs the image; run it with scripts/smoke")
	}
	dir, guide := t.TempDir(), manual.Read(t, "guides/provisioning.md#provision-in-compose")
	file := filepath.Join(dir, "provision.yaml")
	must(t, os.WriteFile(file, []byte(guide.Blocks[0].Text), 0o644))
	generate, _, _ := strings.Cut(guide.Blocks[2].Text, "docker compose up -d")
	cmd := exec.Command("sh", "-ec", generate+"cat .env")
	cmd.Dir = dir
	variables, err := cmd.Output()
	must(t, err)
	for _, pair := range strings.Fields(string(variables)) {
		name, value, _ := strings.Cut(pair, "=")
		t.Setenv(name, value)
	}
	compose := composeProject(t, strings.NewReplacer(":9000:9000", "::9000", "./provision.yaml", file).Replace(guide.Blocks[1].Text))
	compose("up", "--detach")
	waitHealthy(t, compose("ps", "-q", "partstore"))
	endpoint := "http://" + compose("port", "partstore", "9000")

	for _, c := range []struct {
		key, method, path string
		status            int
	}{
		{"web", http.MethodPut, "/media/avatars/a", http.StatusOK},
		{"web", http.MethodPut, "/media/private", http.StatusOK},
		{"web", http.MethodPut, "/other", http.StatusForbidden},
		{"backup", http.MethodGet, "/media/private", http.StatusOK},
		{"backup", http.MethodPut, "/media/private", http.StatusForbidden},
		{"", http.MethodGet, "/media/avatars/a", http.StatusOK},
		{"", http.MethodGet, "/media/private", http.StatusForbidden},
	} {
		r, err := testnodes.S3{URL: endpoint}.As(c.key, os.Getenv(strings.ToUpper(c.key)+"_SECRET")).Do(t.Context(), c.method, c.path, "")
		must(t, err)
		if r.Status != c.status {
			t.Errorf("%+v: status %d", c, r.Status)
		}
	}
}
