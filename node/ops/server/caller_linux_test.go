package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

const (
	stranger = 4711 // a uid that is neither root nor this process's
	ownToken = "the-token-of-the-node"
)

// dialAs connects by a socket that belongs to an account.
func dialAs(t *testing.T, uid int, addr string) net.Conn {
	t.Helper()
	runtime.LockOSThread() // the file-system uid, which new sockets get, is the thread's
	defer runtime.UnlockOSThread()
	was, _ := unix.SetfsuidRetUid(uid)
	conn, err := net.Dial("tcp", addr)
	if is, _ := unix.SetfsuidRetUid(was); is != uid {
		if err == nil {
			conn.Close()
		}
		t.Skip("SKIPPED: only root can open a socket for another account")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func listenOrSkip(t *testing.T, addr string) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		t.Skipf("SKIPPED: %v", err)
	}
	t.Cleanup(func() { ln.Close() })
	return ln
}

// statusAs sends one request as an account, which claims to be root.
func statusAs(t *testing.T, uid int, server *httptest.Server, method, path, token string) int {
	t.Helper()
	conn := dialAs(t, uid, server.Listener.Addr().String())
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}}
	r, err := http.NewRequestWithContext(t.Context(), method, server.URL+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set(admin.AccountHeader, "root")
	r.Header.Set("Authorization", "Bearer "+token)
	resp, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

func TestWithoutATokenOtherAccountsOnlyRead(t *testing.T) {
	testtier.Gate(t)
	secret := []string{"/v1/object", "/v1/objects/lost", "/v1/object/versions", "/v1/bucket/restore/plan", "/v1/feed/failures", "/v1/migration", "/v1/migration/source", "/v1/migration/buckets", "/v1/migration/plan", "/v1/migration/volume", "/v1/registry/backup", "/v1/backup/repair/parts", "/v1/trace", "/v1/support"}
	secret = append(secret, "/v1/restart/check")
	for _, tc := range []struct {
		name, listen, token    string
		uid                    int
		restricted, readerOnly bool
	}{
		{"the node's account", "127.0.0.1:0", "", os.Geteuid(), true, false},
		{"the node's account by IPv6", "[::1]:0", "", os.Geteuid(), true, false},
		{"another account", "127.0.0.1:0", "", stranger, true, true},
		{"another account by IPv6", "[::1]:0", "", stranger, true, true},
		{"another account with a wrong token", "127.0.0.1:0", "wrong", stranger, true, true},
		{"another account with the token", "127.0.0.1:0", ownToken, stranger, true, false},
		{"another account with open access", "127.0.0.1:0", "", stranger, false, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := guardsOnly(tc.restricted)
			server := &httptest.Server{Listener: listenOrSkip(t, tc.listen), Config: &http.Server{Handler: h}}
			server.Start()
			defer server.Close()
			for _, to := range admin.Routes() {
				pattern := to.Pattern
				method, path, _ := strings.Cut(pattern, " ")
				want := http.StatusOK
				if tc.readerOnly && (method != http.MethodGet || strings.HasPrefix(path, "/debug/") || slices.Contains(secret, path)) {
					want = http.StatusUnauthorized
				}
				if got := statusAs(t, tc.uid, server, method, path, tc.token); got != want {
					t.Errorf("%s: status %d, want %d", pattern, got, want)
				}
			}
		})
	}
}

// guardsOnly has the guard of every route, and an empty answer behind it.
func guardsOnly(restricted bool) http.Handler {
	h := &handler{log: slog.New(slog.DiscardHandler), cfg: Config{Access: Access{
		Own: func() (string, string) { return ownToken, "/data/admin-token" }, Restricted: func() bool { return restricted },
	}}}
	mux := http.NewServeMux()
	for _, to := range admin.Routes() {
		mux.Handle(to.Pattern, h.guard(to.Needs, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	}
	return mux
}

// The kernel lists a closed socket with uid 0, and the node may handle a request after its
// client has gone.
func TestAClientThatHasGoneIsNotRoot(t *testing.T) {
	testtier.Gate(t)
	ln := listenOrSkip(t, "127.0.0.1:0")
	client := dialAs(t, os.Geteuid(), ln.Addr().String())
	conn, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	r := httptest.NewRequestWithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, conn.LocalAddr()), http.MethodPost, "/v1/keys", nil)
	r.RemoteAddr = conn.RemoteAddr().String()
	if err := checkCaller(r); err != nil {
		t.Fatalf("while it is connected: %v", err)
	}
	client.Close()
	if _, err := io.ReadAll(conn); err != nil {
		t.Fatal(err)
	}
	if err := checkCaller(r); !errors.Is(err, errNoSocket) {
		t.Errorf("after it has gone: %v", err)
	}
}
