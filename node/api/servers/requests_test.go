package servers

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/test/testpipe"
)

// A node is quiet if no request is in flight and none has ended recently.
func TestRequestsAreQuiet(t *testing.T) {
	var q requests
	if !q.quiet() {
		t.Error("not quiet before the first")
	}
	first, second := context.WithValue(t.Context(), "request", 1), context.WithValue(t.Context(), "request", 2) //nolint:staticcheck // only to tell them apart
	for _, ctx := range []context.Context{first, second} {
		if !q.begin(ctx) || q.quiet() {
			t.Error("quiet with a request")
		}
	}
	if q.end(first); q.quiet() {
		t.Error("quiet with one")
	}
	if q.end(second); q.quiet() {
		t.Error("quiet just after the last")
	}
	q.lastEnded = q.lastEnded.Add(-2 * quietAfter)
	if !q.quiet() {
		t.Error("not quiet long after the last")
	}
}

// A request counts as work only while the client waits for the node, not while the node waits for the client.
func TestSlowClientsLeaveANodeQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q requests
		client, conn := net.Pipe()
		server := &http.Server{ConnContext: front.ConnContext, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			q.begin(r.Context())
			defer q.end(r.Context())
			_, _ = io.Copy(io.Discard, r.Body)
			time.Sleep(time.Hour) // simulates work that the client waits for
			_, _ = w.Write(make([]byte, 1<<20))
		})}
		served := make(chan error)
		conns := make(testpipe.Listener, 1)
		conns <- conn
		go func() { served <- server.Serve(front.NewListener(conns, time.Hour, front.NewPlaces(), nil)) }()
		quiet := func(when string, want bool) {
			t.Helper()
			time.Sleep(2 * quietAfter)
			if got := q.quiet(); got != want {
				t.Errorf("%s: quiet %v, want %v", when, got, want)
			}
		}
		io.WriteString(client, "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\nx")
		quiet("while a client sends nothing", true)
		io.WriteString(client, "x")
		quiet("while it waits", false)
		time.Sleep(time.Hour)
		quiet("while it takes nothing", true)
		client.Close()
		server.Close()
		<-served
	})
}
