package front

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/internal/test/testpipe"
)

// serveOneByTLS is like serveOne, but the listener has a certificate. It returns the client's end before any
// handshake, and a TLS configuration that trusts the certificate.
func serveOneByTLS(t *testing.T, h http.HandlerFunc) (net.Conn, *tls.Config) {
	pair := testcert.New(t, time.Hour)
	ours, theirs := net.Pipe()
	p := make(testpipe.Listener, 1)
	p <- theirs
	serveUntilEnd(t, NewListener(p, time.Minute, NewPlaces(), loaded(t, pair, t.TempDir())), h)
	t.Cleanup(func() { ours.Close() })
	return ours, testcert.Trusting(pair)
}

func serveUntilEnd(t testing.TB, ln net.Listener, h http.HandlerFunc) {
	var running sync.WaitGroup // net/http lingers on a connection whose request body failed
	s := &http.Server{Handler: h, ConnState: func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			running.Add(1)
		case http.StateClosed, http.StateHijacked:
			running.Done()
		}
	}}
	running.Go(func() { s.Serve(ln) })
	t.Cleanup(func() {
		s.Close()
		running.Wait()
	})
}

func loopback(t testing.TB) net.Listener {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

func exchange(t *testing.T, c net.Conn, request string) (status int, body string) {
	t.Helper()
	io.WriteString(c, request)
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// trickle is a slow connection that transfers 100 bytes after each pause.
type trickle struct {
	net.Conn
	pause time.Duration
}

func (c *trickle) Read(p []byte) (int, error) {
	time.Sleep(c.pause)
	return c.Conn.Read(p[:min(len(p), 100)])
}

func (c *trickle) Write(p []byte) (n int, err error) {
	for m := 0; n < len(p) && err == nil; n += m {
		time.Sleep(c.pause)
		m, err = c.Conn.Write(p[n:min(len(p), n+100)])
	}
	return n, err
}

// This client needs far longer than the stall timeout to send or receive a single TLS record. It must not be
// disconnected, because it makes progress.
func TestSlowTLSClientsAreWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		raw, trust := serveOneByTLS(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			w.Write(body)
		})
		line := &trickle{Conn: raw}
		client, sent := tls.Client(line, trust), strings.Repeat("x", 5000)
		io.WriteString(client, "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 5000\r\n\r\n")
		line.pause = 50 * time.Second
		if status, got := exchange(t, client, sent); status != 200 || got != sent {
			t.Errorf("status %d, %d bytes", status, len(got))
		}
	})
}

func TestStalledTLSClientsTimeOut(t *testing.T) {
	for name, request := range map[string]string{
		"sends nothing": "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\nabc",
		"takes nothing": "GET / HTTP/1.1\r\nHost: h\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, ended := time.Now(), make(chan error, 1)
				client := tls.Client(serveOneByTLS(t, func(w http.ResponseWriter, r *http.Request) {
					_, err := io.ReadAll(r.Body)
					if err == nil {
						_, err = w.Write(make([]byte, 1<<20))
					}
					ended <- err
				}))
				io.WriteString(client, request)
				if err := <-ended; err == nil || time.Since(began) > time.Minute+paceStep {
					t.Errorf("after %v: %v", time.Since(began), err)
				}
			})
		})
	}
}

func TestAnUnfinishedHandshakeTimesOut(t *testing.T) {
	for _, sent := range []string{"", "\x16\x03\x01"} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			raw, _ := serveOneByTLS(t, nil)
			io.WriteString(raw, sent)
			if io.Copy(io.Discard, raw); time.Since(began) != handshakeTimeout {
				t.Errorf("%q: closed after %v", sent, time.Since(began))
			}
		})
	}
}

func TestWhatAHandlerKnowsOfATLSPort(t *testing.T) {
	pair, proxies, ln := testcert.New(t, time.Hour), Proxies{netip.MustParsePrefix("127.0.0.1/32")}, loopback(t)
	serveUntilEnd(t, NewListener(proxies.Listener(ln), time.Minute, NewPlaces(), loaded(t, pair, t.TempDir())), func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, hostAddr(r.RemoteAddr), proxies.Scheme(r), Unencrypted(r))
	})
	const proxied = "PROXY TCP4 192.0.2.7 127.0.0.1 1234 443\r\n"
	for name, tc := range map[string]struct {
		first        string
		plain        bool
		header, want string
	}{
		"TLS":                      {want: "127.0.0.1 https false"},
		"plain":                    {plain: true, want: "127.0.0.1 http true"},
		"TLS after PROXY":          {first: proxied, want: "192.0.2.7 https false"},
		"plain after PROXY":        {first: proxied, plain: true, want: "192.0.2.7 http true"},
		"a proxy's plain client":   {header: "X-Forwarded-Proto: http\r\n", want: "127.0.0.1 http false"},
		"two ends of the same one": {header: "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n", want: "400 Bad Request"},
	} {
		t.Run(name, func(t *testing.T) {
			client, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			io.WriteString(client, tc.first)
			if !tc.plain {
				client = tls.Client(client, testcert.Trusting(pair))
			}
			if _, got := exchange(t, client, "GET / HTTP/1.1\r\nHost: h\r\n"+tc.header+"\r\n"); strings.TrimSpace(got) != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

// BenchmarkProtocols compares HTTP/1.1, with and without TLS, against HTTP/2, which nodes do not offer.
func BenchmarkProtocols(b *testing.B) {
	pair := testcert.New(b, time.Hour)
	cert := loaded(b, pair, b.TempDir())
	h2 := cert.config.Clone()
	h2.NextProtos = []string{"h2"}
	for _, size := range []int{4 << 10, 4 << 20} {
		for _, method := range []string{"GET", "PUT"} {
			run := func(name, scheme string, listen func(net.Listener) net.Listener) {
				b.Run(fmt.Sprintf("%s/%dKiB/%s", method, size>>10, name), func(b *testing.B) {
					client := &http.Transport{TLSClientConfig: testcert.Trusting(pair), ForceAttemptHTTP2: true, MaxIdleConnsPerHost: 1000}
					defer client.CloseIdleConnections()
					benchTransfer(b, listen(loopback(b)), client, scheme, method, make([]byte, size))
				})
			}
			run("plain", "http", func(ln net.Listener) net.Listener { return NewListener(ln, time.Minute, NewPlaces(), nil) })
			run("TLS", "https", func(ln net.Listener) net.Listener { return NewListener(ln, time.Minute, NewPlaces(), cert) })
			run("HTTP2", "https", func(ln net.Listener) net.Listener { return tls.NewListener(ln, h2) })
		}
	}
}

func benchTransfer(b *testing.B, ln net.Listener, client http.RoundTripper, scheme, method string, payload []byte) {
	up, down := payload, []byte(nil)
	if method == "GET" {
		up, down = down, up
	}
	serveUntilEnd(b, ln, func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Length", fmt.Sprint(len(down)))
		w.Write(down)
	})
	b.SetBytes(int64(len(payload)))
	b.SetParallelism(4)
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			req, _ := http.NewRequest(method, scheme+"://"+ln.Addr().String(), bytes.NewReader(up))
			resp, err := client.RoundTrip(req)
			if err != nil {
				b.Error(err)
				return
			}
			io.Copy(io.Discard, resp.Body)
			resp.Body.Close()
		}
	})
}
