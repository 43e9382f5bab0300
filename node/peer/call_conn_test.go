package peer

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testwait"
)

// callRig is a client and a server. It counts the HTTP requests that the server receives.
type callRig struct {
	t               *testing.T
	client          *Client
	server          *Server
	posts, upgrades atomic.Int64
	stuck, resume   chan struct{}
}

func newCallRig(t *testing.T, secure, earlierRelease bool) *callRig {
	const secret = "a secret of the test cluster"
	rig := &callRig{t: t, stuck: make(chan struct{}), resume: make(chan struct{})}
	id, caller := layout.NewClusterID(), layout.NewNodeID()
	cluster := func() layout.ClusterID { return id }
	var err error
	rig.server, err = NewServer(ServerConfig{Self: layout.NewNodeID(), Cluster: cluster, Secret: secret, TLS: secure, Calls: map[string]Handler{
		ServiceTerm: func(_ context.Context, from layout.NodeID, request []byte) ([]byte, error) {
			switch {
			case from != caller, string(request) == "fail":
				return nil, errors.New("refused")
			case string(request) == "hang":
				rig.stuck <- struct{}{}
				<-rig.resume
			}
			return request, nil
		},
	}})
	if err != nil {
		t.Fatal(err)
	}
	routes := rig.server.http.Handler
	rig.server.http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != callsPath {
			rig.posts.Add(1)
		} else if rig.upgrades.Add(1); earlierRelease {
			http.NotFound(w, r)
			return
		}
		routes.ServeHTTP(w, r)
	})
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go rig.server.Serve(ln)
	rig.client, err = NewClient(ClientConfig{
		Self: caller, Cluster: cluster, Secret: secret, TLS: secure, Timeout: time.Minute,
		Resolve: func(layout.NodeID) (string, bool) { return ln.Addr().String(), true },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { rig.client.Close(); rig.server.Close() })
	return rig
}

func (r *callRig) term(ctx context.Context, request string) (string, error) {
	response, err := Registry{r.client.WithResolve(r.client.cfg.Resolve)}.Term(ctx, r.server.cfg.Self, []byte(request))
	return string(response), err
}

// echo makes a call and reports whether it used HTTP.
func (r *callRig) echo(request string) (posted bool) {
	r.t.Helper()
	before := r.posts.Load()
	if got, err := r.term(r.t.Context(), request); err != nil || got != request {
		r.t.Fatalf("echo of %.20q = %.20q, %v", request, got, err)
	}
	return r.posts.Load() > before
}

func (r *callRig) echoUntil(what string, done func(posted bool) bool) {
	r.t.Helper()
	testwait.Until(r.t, what, func() bool { return done(r.echo("ping")) })
}

func (r *callRig) connect() {
	r.t.Helper()
	r.echoUntil("a call connection", func(posted bool) bool { return !posted })
}

func TestFrequentCallsLeaveHTTP(t *testing.T) {
	for _, secure := range []bool{false, true} {
		rig := newCallRig(t, secure, false)
		rig.connect()
		for _, size := range []int{0, 1, 100_000, MaxCallSize} {
			if rig.echo(strings.Repeat("x", size)) {
				t.Errorf("TLS %t: a call of %d bytes used HTTP", secure, size)
			}
		}
		if _, err := rig.term(t.Context(), "fail"); err == nil || !strings.Contains(err.Error(), "refused") {
			t.Errorf("TLS %t: a failing call = %v", secure, err)
		}
		rig.connect()
		if _, err := (Registry{rig.client}).ReadIndex(t.Context(), rig.server.cfg.Self, nil); !errors.Is(err, ErrUnknownService) {
			t.Errorf("TLS %t: an unknown service = %v", secure, err)
		}
	}
}

func TestFrequentCallsToAnEarlierReleaseStayOnHTTP(t *testing.T) {
	rig := newCallRig(t, false, true)
	rig.echoUntil("an upgrade request", func(bool) bool { return rig.upgrades.Load() > 0 })
	for range 50 {
		if !rig.echo("ping") {
			t.Fatal("a call did not use HTTP")
		}
	}
	if n := rig.upgrades.Load(); n != 1 {
		t.Errorf("%d upgrade requests, want 1", n)
	}
}

func TestADeadCallConnectionCostsNoError(t *testing.T) {
	rig := newCallRig(t, false, false)
	rig.connect()
	rig.server.chunks.mu.Lock()
	for conn := range rig.server.chunks.open {
		conn.Close()
	}
	rig.server.chunks.mu.Unlock()
	if !rig.echo("ping") {
		t.Error("the call did not fall back to HTTP")
	}
	rig.connect()
}

func TestALateResponseReachesNoOtherCall(t *testing.T) {
	rig := newCallRig(t, false, false)
	rig.connect()
	ctx, cancel := context.WithCancel(t.Context())
	go func() { <-rig.stuck; cancel() }()
	if _, err := rig.term(ctx, "hang"); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled call = %v", err)
	}
	close(rig.resume)
	rig.connect()
	if err := rig.server.Shutdown(t.Context()); err != nil { // does not wait for idle call connections
		t.Error(err)
	}
}
