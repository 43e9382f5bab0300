package servers

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/ports"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/storage/clientload"
)

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// startDelayed returns servers with DelayClients, and the addresses of their client ports.
func startDelayed(t *testing.T) (s *Servers, addrs []string) {
	pool := ports.Pool{From: 14000}
	t.Cleanup(func() { pool.Close() })
	for range 4 {
		port, err := pool.Take()
		wantError(t, err, nil)
		addrs = append(addrs, ports.Addr(port))
	}
	s, err := Listen(Config{
		DelayClients: true, ClientListen: addrs[0], S3Listen: addrs[1], WebsiteListen: addrs[2],
		PeerListen: "127.0.0.1:0", AdminListen: "127.0.0.1:0", Load: new(clientload.Meter), Logger: slog.New(slog.DiscardHandler),
		StallTimeout: func() time.Duration { return time.Minute }, MinIOPaths: func() *s3.MinIOPaths { return new(s3.MinIOPaths) },
	})
	wantError(t, err, nil)
	wantError(t, s.ListenConsole("auto", addrs[3]), nil)
	s.SetAdminAPI(http.NotFoundHandler())
	var running sync.WaitGroup
	s.Start(func(name string, run func(context.Context) error) {
		running.Go(func() {
			if err := run(t.Context()); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	})
	t.Cleanup(func() {
		wantError(t, errors.Join(s.Close(), s.CloseListeners()), nil)
		running.Wait()
	})
	return s, addrs
}

func TestDelayedPortsRefuseAndStayReserved(t *testing.T) {
	s, addrs := startDelayed(t)
	wantRefused := func() {
		t.Helper()
		for _, addr := range addrs {
			_, err := net.Dial("tcp", addr)
			wantError(t, err, syscall.ECONNREFUSED)
			_, err = listenTCP(addr)
			wantError(t, err, syscall.EADDRINUSE)
		}
	}
	wantServed := func() {
		t.Helper()
		for _, addr := range addrs {
			resp, err := http.Get("http://" + addr)
			wantError(t, err, nil)
			if resp.Body.Close(); resp.StatusCode != http.StatusServiceUnavailable {
				t.Fatalf("%s: status %d", addr, resp.StatusCode)
			}
		}
	}
	wantRefused()
	wantError(t, s.AdmitClients(), nil)
	wantServed()
	s.DelayClients()
	wantRefused()
	wantError(t, s.EndDelay(), nil)
	wantServed()
	s.DelayClients()
	wantServed()
}

func TestDelayedPortsCanShutDown(t *testing.T) {
	s, _ := startDelayed(t)
	wantError(t, s.Drain(t.Context()), nil)
	wantError(t, s.EndDelay(), nil)
}

func TestADelayedPortThatIsTakenFailsTheStart(t *testing.T) {
	_, addrs := startDelayed(t)
	_, err := Listen(Config{DelayClients: true, ClientListen: addrs[0]})
	wantError(t, err, syscall.EADDRINUSE)
}
