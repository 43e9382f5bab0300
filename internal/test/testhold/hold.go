// Package testhold keeps HTTP requests open, as a client does that holds back the end of its body.
package testhold

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"
)

const (
	// waitTimeout limits every wait. It is not a performance requirement.
	waitTimeout = 3 * time.Minute
	// withheld is more than the closing boundary of a form, so that its file is incomplete too.
	withheld = 12
)

// Request is a request whose handler waits for the end of the body.
type Request struct {
	t       testing.TB
	request *http.Request
	conn    net.Conn
	reader  *bufio.Reader
	rest    []byte
}

// encode returns the bytes of a request, and the position of its body.
func encode(t testing.TB, r *http.Request) (text []byte, body int) {
	t.Helper()
	var b bytes.Buffer
	if err := r.Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes(), bytes.Index(b.Bytes(), []byte("\r\n\r\n")) + 4
}

func dial(t testing.TB, r *http.Request) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", r.URL.Host)
	if err == nil {
		t.Cleanup(func() { _ = conn.Close() }) // it may be closed already
		err = conn.SetDeadline(time.Now().Add(waitTimeout))
	}
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// Hold sends a request with a body, except for its end. It returns once the handler has begun to read
// the body, or nil if the server responds without it.
func Hold(t testing.TB, r *http.Request) *Request {
	t.Helper()
	r.Header.Set("Expect", "100-continue")
	text, body := encode(t, r)
	end := max(body, len(text)-withheld)
	h := &Request{t: t, request: r, conn: dial(t, r), rest: text[end:]}
	h.reader = bufio.NewReader(h.conn)
	h.send(text[:body])
	if status := h.status(); status != http.StatusContinue || len(h.rest) == 0 {
		_ = h.conn.Close() // nothing more is sent
		return nil
	}
	h.send(text[body:end])
	return h
}

func (h *Request) send(text []byte) {
	_, _ = h.conn.Write(text) // the server may have refused the request; the response says so
}

func (h *Request) status() int {
	h.t.Helper()
	resp, err := http.ReadResponse(h.reader, h.request)
	if err != nil {
		h.t.Fatalf("%s %s: %v", h.request.Method, h.request.URL, err)
	}
	if resp.StatusCode != http.StatusContinue {
		_ = h.conn.Close() // or closing the body would wait for an endless response
	}
	_ = resp.Body.Close() // only the status matters
	return resp.StatusCode
}

// Finish sends the end of the body, and returns the status of the response.
func (h *Request) Finish() int {
	h.t.Helper()
	h.send(h.rest)
	return h.status()
}

// HeapGrowth holds n copies of a request open, and returns by how many bytes the live heap of this
// process has grown once the server has stopped reading them. It waits until the server has ended them,
// so that they do not count in the next measurement.
func HeapGrowth(t testing.TB, r *http.Request, n int) int64 {
	t.Helper()
	text, _ := encode(t, r)
	before := liveHeap()
	var writers sync.WaitGroup
	conns := make([]net.Conn, n)
	for i := range conns {
		conn := dial(t, r)
		conns[i] = conn
		writers.Go(func() {
			for rest := bytes.NewReader(text[:len(text)-withheld]); rest.Len() > 0; {
				_ = conn.SetWriteDeadline(time.Now().Add(50 * time.Millisecond)) // a failure shows in the write
				if _, err := io.CopyN(conn, rest, 32<<10); err != nil {
					return
				}
			}
		})
	}
	writers.Wait()
	growth := settledHeap(t) - before
	runtime.KeepAlive(text)
	abandon(t, conns)
	return growth
}

// abandon stops sending on each connection, and waits until the server has closed it.
func abandon(t testing.TB, conns []net.Conn) {
	t.Helper()
	for _, conn := range conns {
		_ = conn.(*net.TCPConn).CloseWrite() // the server may have closed it already
	}
	for _, conn := range conns {
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("the server did not end a request whose client had stopped sending")
		}
		_ = conn.Close() // nothing is left to send
	}
}

// settledHeap returns the live heap once it has stopped changing. Until then, the server is still reading
// what the kernel holds, or writing it to its drives.
func settledHeap(t testing.TB) int64 {
	t.Helper()
	const tolerance = 256 << 10
	deadline := time.Now().Add(time.Minute)
	for last := liveHeap(); ; {
		time.Sleep(200 * time.Millisecond)
		now := liveHeap()
		if max(now-last, last-now) < tolerance {
			return now
		}
		if time.Now().After(deadline) {
			t.Fatalf("after a minute, the live heap still changes from %d to %d bytes", last, now)
		}
		last = now
	}
}

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // the free buffers of a sync.Pool survive one collection
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc + stats.StackInuse)
}
