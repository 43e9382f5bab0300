package front

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/frugal"
	"github.com/partstore/partstore/internal/test/testpipe"

	"github.com/partstore/partstore/internal/shares"
)

// Valid requests pass unchanged, and an invalid request never passes completely, wherever the input is split
// between two reads.
func TestFramingDoesNotDependOnSegments(t *testing.T) {
	const good = "PUT /a HTTP/1.1\r\nHost: h\r\ncontent-length:  3 \r\n\r\nabc" +
		"PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3;x\r\na\nc\r\n0\r\nT: v\r\n\r\n" +
		"GET /a HTTP/1.0\r\n\r\n"
	for _, c := range []struct {
		text string
		pass int // maximum number of bytes that may pass
	}{
		{good, len(good)},
		{good + "GET /b HTTP/1.1\r\nA: b\n\r\n", len(good) + 21},
		{good + "GET /b HTTP/1.1\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", len(good) + 65},
	} {
		for cut := range len(c.text) {
			var f framing
			n := f.scan([]byte(c.text[:cut]))
			if n == cut {
				n += f.scan([]byte(c.text[cut:]))
			}
			if n > c.pass || c.pass == len(c.text) && (n < c.pass || f.err != nil || f.inBody()) || c.pass < len(c.text) && f.err == nil {
				t.Fatalf("cut at %d: %d of %d bytes pass, error %v", cut, n, len(c.text), f.err)
			}
		}
	}
}

// serveOne serves one client and returns its end of the connection.
func serveOne(t *testing.T, h http.HandlerFunc) net.Conn {
	ours, theirs := net.Pipe()
	p := make(testpipe.Listener, 1)
	p <- theirs
	serveUntilEnd(t, NewListener(p, time.Minute, NewPlaces(), nil), h)
	t.Cleanup(func() { ours.Close() })
	return ours
}

func TestStalledBodyTimesOut(t *testing.T) {
	for name, send := range map[string]string{
		"nothing":             "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\n",
		"a part":              "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\nabc",
		"in the midst of two": "PUT / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, after := time.Now(), time.Duration(0)
				client := serveOne(t, func(w http.ResponseWriter, r *http.Request) {
					_, err := io.Copy(io.Discard, r.Body)
					after = time.Since(began)
					if err == nil {
						t.Error("the body is whole")
					}
					w.WriteHeader(400)
				})
				io.WriteString(client, send)
				resp, err := http.ReadResponse(bufio.NewReader(client), nil)
				if err != nil {
					t.Fatal(err)
				}
				defer resp.Body.Close()
				if resp.StatusCode != 400 || !resp.Close {
					t.Errorf("answer %v", resp)
				}
				if after != time.Minute {
					t.Errorf("timed out after %v", after)
				}
			})
		})
	}
}

// A 400 would end the client's upload, whereas it retries after a closed connection.
func TestStalledHeadGetsNoResponse(t *testing.T) {
	const head = "PUT /key HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n"
	synctest.Test(t, func(t *testing.T) {
		for sent := 1; sent < len(head); sent++ {
			client, served := net.Pipe()
			pipe := make(testpipe.Listener, 1)
			pipe <- served
			server := &http.Server{Handler: http.NotFoundHandler(), ReadHeaderTimeout: time.Second}
			go server.Serve(NewListener(pipe, time.Minute, NewPlaces(), nil))
			io.WriteString(client, head[:sent])
			if got, _ := io.ReadAll(client); len(got) > 0 {
				t.Errorf("%q gets %q", head[:sent], got)
			}
			server.Close()
		}
	})
}

// After each response, net/http ends a read with a deadline. That is not a stall of the next request.
func TestAPipelinedHeadMayArriveInPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := serveOne(t, func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) })
		responses := bufio.NewReader(client)
		for _, piece := range []string{"GET / HTTP/1.1\r\nHost: h\r\n\r\nGET / HT", "TP/1.1\r\nHost: h\r\n\r\n"} {
			io.WriteString(client, piece)
			resp, err := http.ReadResponse(responses, nil)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
		}
	})
}

// A client may be arbitrarily slow as long as it makes progress. Once it has sent its body, it may stay silent for
// as long as the handler runs.
func TestSlowClientsAreWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := serveOne(t, func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			time.Sleep(time.Hour)
			if err != nil || r.Context().Err() != nil {
				t.Errorf("body %q, %v, %v", body, err, r.Context().Err())
			}
			w.Header().Set("Content-Length", "20000")
			w.Write(make([]byte, 20000))
		})
		const length = 30
		io.WriteString(client, "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 30\r\n\r\n")
		for range length {
			time.Sleep(50 * time.Second)
			io.WriteString(client, "x")
		}
		resp, err := http.ReadResponse(bufio.NewReader(slowReader{client}), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if n, err := io.Copy(io.Discard, resp.Body); n != 20000 || err != nil {
			t.Errorf("%d bytes, %v", n, err)
		}
	})
}

// slowReader reads a little every 50 seconds.
type slowReader struct{ r io.Reader }

func (s slowReader) Read(p []byte) (int, error) {
	time.Sleep(50 * time.Second)
	return s.r.Read(p[:min(len(p), 100)])
}

func TestClientThatStopsReadingTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error, 1)
		client := serveOne(t, func(w http.ResponseWriter, _ *http.Request) {
			_, err := w.Write(make([]byte, 1<<20))
			ended <- err
		})
		io.WriteString(client, "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
		if err := <-ended; err == nil {
			t.Error("a client that reads nothing took 1 MiB")
		}
	})
}

// nginx counts a failed write against the node, and would stop using it for all clients.
func TestAnUnparsableRequestIsNotReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, line := range []string{"a/b: c", "a: \x01", "Host: second", "Transfer-Encoding: chunked"} {
			client := serveOne(t, func(http.ResponseWriter, *http.Request) { t.Errorf("%q was served", line) })
			sent := make(chan error, 1)
			go func() {
				_, err := io.WriteString(client, "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 99999\r\n"+line+"\r\n\r\n"+strings.Repeat("x", 99999))
				sent <- err
			}()
			status, _ := bufio.NewReader(client).ReadString('\n')
			if err := <-sent; err != nil || !strings.Contains(status, " 400 ") {
				t.Errorf("%q: %q, and the rest of the request got %v", line, status, err)
			}
		}
	})
}

// This test uses real TCP, where the kernel's buffers accept the first megabytes even though the client reads
// nothing.
func TestTCPClientThatStopsReadingTimesOut(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	c, err := NewListener(ln, 100*time.Millisecond, NewPlaces(), nil).Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	n, err := io.Copy(struct{ io.Writer }{c}, strings.NewReader(strings.Repeat("x", 256<<20)))
	if err == nil {
		t.Errorf("%d bytes were written, but the client read none", n)
	}
}

// Every request that net/http parses must end where framing says that it ends. The result of framing must not
// depend on how the input is split.
func FuzzFraming(f *testing.F) {
	f.Add([]byte("PUT /a HTTP/1.1\r\nHost: h\r\ncontent-length:  3 \r\n\r\nabcGET / HTTP/1.0\r\n\r\n"), 7)
	f.Add([]byte("PUT /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n3;x\r\na\nc\r\n0\r\nT: v\r\n\r\nGET /b HTTP/1.1\r\n"), 40)
	f.Add([]byte("PUT /a HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n"), 1)
	f.Add([]byte("GET / HTTP/1.1\r\nA: b\n\r\n"), 0)
	f.Fuzz(func(t *testing.T, text []byte, cut int) {
		frugal.Check(t, len(text), frugal.Base, func() { new(framing).scan(text) })
		ends := map[int]bool{}
		var byByte framing
		passed := 0
		for ; passed < len(text) && byByte.scan(text[passed:passed+1]) == 1; passed++ {
			if byByte.state == inHead && byByte.lines == 0 && len(byByte.line) == 0 && !byByte.cr {
				ends[passed+1] = true
			}
		}
		cut = min(max(cut, 0), len(text))
		var inTwo framing
		n := inTwo.scan(text[:cut])
		if n == cut {
			n += inTwo.scan(text[cut:])
		}
		if (inTwo.err == nil) != (byByte.err == nil) || inTwo.inBody() != byByte.inBody() || byByte.err == nil && n != passed {
			t.Fatalf("cut at %d: %d bytes, %v; byte by byte %d, %v", cut, n, inTwo.err, passed, byByte.err)
		}
		r := bytes.NewReader(text[:passed])
		buffered := bufio.NewReader(r)
		for {
			req, err := http.ReadRequest(buffered)
			if err != nil {
				return
			}
			if _, err := io.Copy(io.Discard, req.Body); err != nil {
				return
			}
			if end := passed - r.Len() - buffered.Buffered(); !ends[end] {
				t.Fatalf("a message ends at %d for net/http, which is no end: %v", end, ends)
			}
		}
	})
}

// One address cannot use up all connections. After it has closed some, it can open new ones.
func TestConnectionsAreShared(t *testing.T) {
	conns := make(chan net.Conn)
	ln := NewListener(testpipe.Listener(conns), time.Minute, shares.New(8), nil).(listener)
	accepted := make(chan net.Conn, 8)
	go func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			accepted <- c
		}
		close(accepted)
	}()
	dial := func(host byte) (client net.Conn) {
		client, node := net.Pipe()
		conns <- connFrom{node, host}
		return client
	}
	for range 6 {
		dial(1)
	}
	if _, err := dial(1).Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("a greedy address reads %v, want the end", err)
	}
	dial(2)
	(<-accepted).Close()
	(<-accepted).Close()
	dial(1)
	close(conns)
	open := 0
	for range accepted {
		open++
	}
	if open != 6 || ln.conns.Free() != 2 {
		t.Errorf("%d connections are open, %d places free; want 6 and 2", open, ln.conns.Free())
	}
}

// connFrom is a connection whose remote address is 192.0.2.host.
type connFrom struct {
	net.Conn
	host byte
}

func (c connFrom) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, c.host)} }
