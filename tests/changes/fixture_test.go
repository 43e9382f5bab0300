// Package changes tests notifications, replication and migration on real nodes.
package changes

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/node"
)

const adminToken = "admin token of the test cluster"

// rootKey is the root access key of every site.
var rootKey = signature.Signer{AccessKeyID: "test-key", Secret: "test-secret", Region: "us-east-1"}

// site is a cluster in this process. Start two to replicate or migrate between them.
type site struct{ *testcluster.Cluster }

// startSite starts a cluster whose feed workers use short intervals.
func startSite(t testing.TB, nodes int, configure ...func(*node.Config)) site {
	t.Helper()
	base := func(c *node.Config) { c.AdminToken, c.FeedInterval = adminToken, 20*time.Millisecond }
	return site{testcluster.Start(t, nodes, layout.Scheme{}, append([]func(*node.Config){base}, configure...)...)}
}

// s3URL returns the S3 endpoint of node i.
func (s site) s3URL(i int) string { return "http://" + s.Addrs(i).S3 }

// leader waits for a leader and returns its number.
func (s site) leader() (leader int) {
	s.T.Helper()
	s.Eventually("a leader", func() bool {
		for leader = 1; leader <= s.Nodes; leader++ {
			if n := s.Node(leader); n != nil && n.Leading() {
				return true
			}
		}
		return false
	})
	return leader
}

// do sends one S3 request to the first running node, and accepts any status.
func (s site) do(method, path, body string, header ...string) testnodes.Response {
	s.T.Helper()
	i := 1
	for i < s.Nodes && s.Node(i) == nil {
		i++
	}
	r, err := s.S3(i).Do(s.T.Context(), method, path, body, header...)
	s.Must(err, method, path)
	return r
}

// ok is do for a request that must succeed.
func (s site) ok(method, path, body string, header ...string) testnodes.Response {
	s.T.Helper()
	r := s.do(method, path, body, header...)
	if r.Status >= 300 {
		s.T.Fatalf("%s %s: status %d: %s", method, path, r.Status, r.Body)
	}
	return r
}

// receiver is a webhook that keeps the messages it accepts.
type receiver struct {
	URL string

	mu       sync.Mutex
	status   func(body string) int
	accepted []string
	requests int
}

func startReceiver(t testing.TB) *receiver {
	r := &receiver{}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.URL = server.URL
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	if err != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests++
	status := http.StatusOK
	if r.status != nil {
		status = r.status(string(body))
	}
	if status < 300 {
		r.accepted = append(r.accepted, string(body))
	}
	w.WriteHeader(status)
}

// respond makes status choose the response to each later message.
func (r *receiver) respond(status func(body string) int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.status = status
}

// down makes the receiver respond with 503 until up is called.
func (r *receiver) down() { r.respond(func(string) int { return http.StatusServiceUnavailable }) }

func (r *receiver) up() { r.respond(nil) }

// messages returns the accepted bodies in the order of their arrival.
func (r *receiver) messages() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.accepted)
}

// attempts counts all requests, including the refused ones.
func (r *receiver) attempts() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.requests
}
