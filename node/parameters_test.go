package node_test

import (
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
)

// The test reads the routes from the manual, so it also fails for a documented route that the node does not serve.
func TestEveryAdminRouteRefusesOrNamesAnUnknownParameter(t *testing.T) {
	t.Parallel()
	const token = "the-routes-of-backups-need-a-token"
	c := testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.AdminToken = token })
	page, err := os.ReadFile("../docs/reference/admin-api.md")
	c.Must(err)
	routes := regexp.MustCompile("(?m)^\\| `([A-Z]+) (/v1/[^`]*)` \\| (read|admin) ").FindAllStringSubmatch(string(page), -1)
	if len(routes) < 100 {
		t.Fatalf("the manual has %d routes", len(routes))
	}
	onlyRead := []string{
		"/v1/policy/explain", "/v1/feed/resume/preview",
		"/v1/backup/chunks", "/v1/backup/snapshot", "/v1/backup/parts", "/v1/backup/repair/objects",
	}
	for _, route := range routes {
		req, err := http.NewRequestWithContext(t.Context(), route[1], "http://"+c.Addrs(1).Admin+route[2]+"?unknown=1", nil)
		c.Must(err)
		req.Close = true
		req.Header.Set("Authorization", "Bearer "+token)
		resp, err := http.DefaultClient.Do(req)
		c.Must(err)
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		refused := resp.StatusCode == http.StatusBadRequest && strings.Contains(string(body), "query parameters")
		named := strings.HasSuffix(resp.Header.Get("Warning"), `: unknown"`)
		if reads := route[1] == http.MethodGet || slices.Contains(onlyRead, route[2]); refused == reads || named != reads {
			t.Errorf("%s %s: status %d, warning %q, %.200s", route[1], route[2], resp.StatusCode, resp.Header.Get("Warning"), body)
		}
	}
}
