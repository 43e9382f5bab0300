package node_test

import (
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/testcluster"
)

// The routes come from the manual, so the test also finds one that the node does not serve.
func TestEveryAdminRouteRefusesAnUnknownParameter(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1, layout.Scheme{})
	page, err := os.ReadFile("../docs/reference/admin-api.md")
	c.Must(err)
	routes := regexp.MustCompile("(?m)^\\| `([A-Z]+) (/v1/[^`]*)` \\| (read|admin) ").FindAllStringSubmatch(string(page), -1)
	if len(routes) < 100 {
		t.Fatalf("the manual has %d routes", len(routes))
	}
	for _, route := range routes {
		req, err := http.NewRequestWithContext(t.Context(), route[1], "http://"+c.Addrs(1).Admin+route[2]+"?unknown=1", nil)
		c.Must(err)
		req.Close = true
		resp, err := http.DefaultClient.Do(req)
		c.Must(err)
		body, _ := io.ReadAll(resp.Body)
		if resp.Body.Close(); resp.StatusCode != http.StatusBadRequest || !strings.Contains(string(body), "query parameters") {
			t.Errorf("%s %s: status %d, %s", route[1], route[2], resp.StatusCode, body)
		}
	}
}
