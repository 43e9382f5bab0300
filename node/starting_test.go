package node

import (
	"context"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testwait"
)

// runNode runs a node on the loopback interface. The node bootstraps a cluster once expect nodes are online, so
// with expect > 1 it never finishes starting.
func runNode(t *testing.T, expect int) *Node {
	t.Helper()
	const anyPort, secret = "127.0.0.1:0", "a secret that is long enough"
	n, err := Open(t.Context(), Config{
		DataDir: t.TempDir(), Temporary: true, BootstrapExpect: expect, AdminLocalAccess: LocalAccessOpen,
		ClientListen: anyPort, PeerListen: anyPort, GossipListen: anyPort, AdminListen: anyPort, S3Listen: "off", ConsoleListen: "off",
		AccessKeyID: "root", SecretAccessKey: secret, ClusterSecret: secret,
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- n.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return n
}

func callAdmin(t *testing.T, n *Node, method, path string) (status int, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.Addrs().Admin+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b)
}

// The test calls every admin API route in the manual on a node that has no registry yet. No route may use a
// component that does not exist at that point.
func TestAdminRoutesOfAStartingNode(t *testing.T) {
	t.Parallel()
	n := runNode(t, 2)
	page, err := os.ReadFile("../docs/reference/admin-api.md")
	routes := regexp.MustCompile("(?m)^\\| `([A-Z]+) (/v1/[^`]*)` \\| (read|admin) ").FindAllStringSubmatch(string(page), -1)
	if err != nil || len(routes) < 100 {
		t.Fatalf("the manual has %d routes: %v", len(routes), err)
	}
	for _, route := range routes {
		method, path, want := route[1], route[2], http.StatusServiceUnavailable
		switch path {
		case "/v1/cluster":
			path += "?dry_run=true"
			fallthrough
		case "/v1/doctor", "/v1/support":
			want = http.StatusOK
		}
		if status, body := callAdmin(t, n, method, path); status != want {
			t.Errorf("%s %s: status %d, want %d: %.200s", method, path, status, want, body)
		}
	}
}

func TestAStartingNodeHasMetrics(t *testing.T) {
	t.Parallel()
	status, body := callAdmin(t, runNode(t, 2), http.MethodGet, "/metrics")
	for _, line := range []string{"partstore_cluster_version 0", "partstore_http_in_flight 0", `partstore_groups{spare="-1"} 0`} {
		if status != http.StatusOK || !strings.Contains(body, "\n"+line+"\n") {
			t.Errorf("status %d, and no line %q", status, line)
		}
	}
}

// The peer server registers only the service names in startingServices, so runningServices must not add any.
func TestAStartingNodeHasEveryPeerService(t *testing.T) {
	t.Parallel()
	starting, running := runNode(t, 2).startingServices(), runNode(t, 1)
	testwait.Until(t, "the registry is open", func() bool { return running.core.Load() != nil })
	if got, want := slices.Sorted(maps.Keys(starting)), slices.Sorted(maps.Keys(running.core.Load().runningServices())); !slices.Equal(got, want) {
		t.Errorf("a starting node has the services %q, a running one %q", got, want)
	}
	for _, handle := range starting {
		_, _ = handle(t.Context(), layout.NodeID{}, nil) // an error is fine; a nil component would panic
	}
}
