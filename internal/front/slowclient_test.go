package front

import (
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/testpipe"
)

// A client counts as slow if it sends or receives less than minSpeed while the node is waiting for it.
func TestSlowClientDetection(t *testing.T) {
	for name, tc := range map[string]struct {
		speed  int // bytes per second
		answer bool
		want   bool
	}{
		"a slow sender": {minSpeed / 4, false, true}, "a quick sender": {2 * minSpeed, false, false},
		"a slow reader": {minSpeed / 4, true, true}, "a quick reader": {2 * minSpeed, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const seconds = 20
				ours, theirs := net.Pipe()
				conns := make(testpipe.Listener, 1)
				conns <- theirs
				served := make(chan *conn, 1)
				server := &http.Server{ConnContext: ConnContext, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					served <- r.Context().Value(connKey{}).(*conn)
					_, _ = io.Copy(io.Discard, r.Body)
					if tc.answer {
						time.Sleep(time.Hour) // time spent in the handler does not count against the client
					}
					_, _ = w.Write(make([]byte, seconds*tc.speed))
				})}
				done := make(chan error)
				go func() { done <- server.Serve(NewListener(conns, time.Hour, NewPlaces(), nil)) }()
				defer func() {
					server.Close()
					<-done
					time.Sleep(time.Second) // net/http delays closing a connection with an unread body
				}()
				length := "1"
				if !tc.answer {
					length = "1000000"
				}
				io.WriteString(ours, "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: "+length+"\r\n\r\nx")
				c := <-served
				if tc.answer {
					time.Sleep(time.Hour)
				}
				ever := false
				for range 10 * seconds {
					synctest.Sleep(100 * time.Millisecond)
					ever = ever || c.pace.slow()
					if tc.answer {
						io.ReadFull(ours, make([]byte, tc.speed/10))
					} else {
						ours.Write(make([]byte, tc.speed/10))
					}
				}
				if ever != tc.want {
					t.Errorf("slow %v, want %v", ever, tc.want)
				}
			})
		})
	}
}
