package peer

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

var soon = time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)

func joinToken(t *testing.T, secret string) JoinToken {
	t.Helper()
	i, err := NewJoinToken(secret, soon)
	if err != nil {
		t.Fatal(err)
	}
	return i
}

// startHost starts a server that accepts join requests, and returns its address.
func startHost(t *testing.T, encrypt bool) string {
	t.Helper()
	s, err := NewServer(ServerConfig{
		Self: tlsServer, Cluster: inCluster, Secret: tlsSecret, TLS: encrypt,
		Invited: func(_ context.Context, until time.Time, b []byte) ([]byte, error) {
			if !until.Equal(soon) {
				t.Errorf("the invitation ends at %s, want %s", until, soon)
			}
			if string(b) == "no" {
				return nil, &RemoteError{Code: "ended", Text: "too late"}
			}
			return append([]byte("welcome, "), b...), nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.Serve(ln) }()
	t.Cleanup(func() {
		if err := errors.Join(s.Close(), <-done); err != nil {
			t.Error(err)
		}
	})
	return ln.Addr().String()
}

func TestAJoinTokenAllowsOnlyJoinRequests(t *testing.T) {
	addr, i := startHost(t, true), joinToken(t, tlsSecret)
	if response, err := i.Accept(t.Context(), addr, []byte("guest")); err != nil || string(response) != "welcome, guest" {
		t.Errorf("Accept = %q, %v", response, err)
	}
	var refused *RemoteError
	if _, err := i.Accept(t.Context(), addr, []byte("no")); !errors.As(err, &refused) || refused.Code != "ended" {
		t.Errorf("a refusal is %v", err)
	}
	if _, err := joinToken(t, "another secret!!").Accept(t.Context(), addr, nil); !errors.Is(err, ErrUnauthorized) {
		t.Errorf("with the invitation of another cluster: %v", err)
	}
	if _, err := i.Accept(t.Context(), startHost(t, false), nil); !errors.Is(err, ErrUnreachable) {
		t.Errorf("by a port without TLS: %v", err)
	}

	// A join token gives access to no other route, and a peer certificate gives no access to the join route.
	certs, err := i.issuer(tlsCaller)
	if err != nil {
		t.Fatal(err)
	}
	config, err := certs.config(layout.ClusterID{}, func(layout.NodeID, layout.ClusterID) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	for path, config := range map[string]*http.Transport{listPath + layout.DriveID{1}.String(): {TLSClientConfig: config}, invitedPath: {TLSClientConfig: goodConfig(t)}} {
		method := http.MethodPost
		if path != invitedPath {
			method = http.MethodGet
		}
		req, err := http.NewRequestWithContext(t.Context(), method, "https://"+addr+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := config.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		if code := resp.Header.Get(headerError); code != "unauthorized" {
			t.Errorf("%s: %q", path, code)
		}
		resp.Body.Close()
		config.CloseIdleConnections()
	}
}

func FuzzParseJoinToken(f *testing.F) {
	i, err := NewJoinToken(tlsSecret, soon)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(i.String())
	f.Add(" " + i.String()[:9] + "\r\n" + i.String()[9:] + "\n") // as if a terminal had wrapped the line
	f.Add(i.String()[1:])
	f.Add(strings.ToUpper(i.String()))
	f.Fuzz(func(t *testing.T, text string) {
		i, err := ParseJoinToken(text)
		if word := strings.Join(strings.Fields(text), ""); err == nil && i.String() != word {
			t.Errorf("%q is taken for %s", text, i)
		}
	})
}
