package servers

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/ports"
)

func TestListenersRefuseOnlyNewConnections(t *testing.T) {
	want := func(err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	pool := ports.Pool{From: 14000}
	defer pool.Close()
	port, err := pool.Take()
	want(err, nil)
	ln, err := listenTCP(ports.Addr(port))
	want(err, nil)
	defer ln.Close()
	send := func() error {
		conn, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			return err
		}
		_, err = io.WriteString(conn, "request")
		return errors.Join(err, conn.Close())
	}
	want(pauseListener(ln), nil)
	want(send(), syscall.ECONNREFUSED)
	want(resumeListener(ln), nil)
	want(send(), nil)
	want(refuseConnects(ln), nil)
	want(send(), syscall.ECONNREFUSED)
	conn, err := ln.Accept()
	want(err, nil)
	defer conn.Close()
	if got, err := io.ReadAll(conn); string(got) != "request" {
		t.Fatalf("the waiting connection delivered %q: %v", got, err)
	}
}
