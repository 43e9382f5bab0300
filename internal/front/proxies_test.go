package front

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"
)

func TestWhereARequestComesFrom(t *testing.T) {
	proxies, err := ParseProxies([]string{"10.0.0.0/8", "192.0.2.1", "fd00::/8"})
	if err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		name, remote string
		forwarded    []string
		want         string
	}{
		{"no proxy", "198.51.100.1:5", nil, "198.51.100.1"},
		{"a stranger that names another", "198.51.100.1:5", []string{"10.0.0.1"}, "198.51.100.1"},
		{"a proxy that says nothing", "10.0.0.1:5", nil, "10.0.0.1"},
		{"a proxy that says it", "10.0.0.1:5", []string{"198.51.100.1"}, "198.51.100.1"},
		{"a client that names another", "10.0.0.1:5", []string{"10.9.9.9, 198.51.100.1"}, "198.51.100.1"},
		{"two proxies", "10.0.0.1:5", []string{"203.0.113.7, 198.51.100.1, 192.0.2.1"}, "198.51.100.1"},
		{"several headers", "10.0.0.1:5", []string{"203.0.113.7", "198.51.100.1", "192.0.2.1"}, "198.51.100.1"},
		{"proxies alone", "10.0.0.1:5", []string{"10.0.0.3, 10.0.0.2"}, "10.0.0.3"},
		{"with a port", "10.0.0.1:5", []string{"198.51.100.1:77"}, "198.51.100.1"},
		{"of the new kind", "[fd00::1]:5", []string{"[2001:db8::1]:77"}, "2001:db8::1"},
		{"of the new kind, without a port", "[fd00::1%eth0]:5", []string{"2001:db8::1"}, "2001:db8::1"},
		{"an old address in a new one", "[::ffff:10.0.0.1]:5", []string{"::ffff:198.51.100.1"}, "198.51.100.1"},
		{"a proxy that does not know", "10.0.0.1:5", []string{"unknown"}, "invalid IP"},
	}
	for _, tc := range tests {
		if got := proxies.Source(tc.remote, tc.forwarded); got.String() != tc.want {
			t.Errorf("%s: %s, want %s", tc.name, got, tc.want)
		}
	}
	if got := Proxies(nil).Source("10.0.0.1:5", []string{"198.51.100.1"}); got.String() != "10.0.0.1" {
		t.Errorf("without proxies: %s", got)
	}
	for _, bad := range []string{"", "proxy.example.com", "10.0.0.0/33", "10.0.0.1:80"} {
		if _, err := ParseProxies([]string{bad}); err == nil {
			t.Errorf("%q is taken for a network", bad)
		}
	}
}

func TestSchemeBehindAProxy(t *testing.T) {
	for _, tc := range []struct{ name, remote, said, want string }{
		{"plain", "198.51.100.1:5", "", "http"},
		{"a stranger that claims it", "198.51.100.1:5", "https", "http"},
		{"a proxy that says it", "10.0.0.1:5", "https", "https"},
		{"a proxy without TLS", "10.0.0.1:5", "http", "http"},
		{"a proxy that says nothing", "10.0.0.1:5", "", "http"},
	} {
		r := &http.Request{RemoteAddr: tc.remote, Header: http.Header{"X-Forwarded-Proto": {tc.said}}}
		if got := (Proxies{netip.MustParsePrefix("10.0.0.0/8")}).Scheme(r); got != tc.want {
			t.Errorf("%s: %s, want %s", tc.name, got, tc.want)
		}
	}
	if got := Proxies(nil).Scheme(&http.Request{TLS: &tls.ConnectionState{HandshakeComplete: true}}); got != "https" {
		t.Errorf("by TLS: %s", got)
	}
}

// A PROXY protocol header sets the client's address only on a connection from a trusted proxy.
func TestProxyProtocol(t *testing.T) {
	const head = "PROXY TCP4 198.51.100.1 127.0.0.1 5 80\r\n"
	for _, tc := range []struct {
		name, proxies, sent, want string
	}{
		{"a trusted proxy", "127.0.0.0/8", head, "198.51.100.1:5"},
		{"a trusted one that says nothing", "127.0.0.0/8", "", "127.0.0.1"},
		{"one that is not trusted", "10.0.0.0/8", head, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			proxies, err := ParseProxies([]string{tc.proxies})
			if err != nil {
				t.Fatal(err)
			}
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RemoteAddr) })}
			go func() { _ = server.Serve(NewListener(proxies.Listener(ln), time.Minute, NewPlaces(), nil)) }()
			t.Cleanup(func() { server.Close() })

			c, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if _, err := io.WriteString(c, tc.sent+"GET / HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
				t.Fatal(err)
			}
			answer, err := http.ReadResponse(bufio.NewReader(c), nil)
			if tc.want == "" {
				if err == nil && answer.StatusCode == http.StatusOK {
					t.Error("a stranger's word was taken")
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			defer answer.Body.Close()
			from, err := io.ReadAll(answer.Body)
			if host, _, _ := net.SplitHostPort(string(from)); err != nil || string(from) != tc.want && host != tc.want {
				t.Errorf("from %q, %v, want %s", from, err, tc.want)
			}
		})
	}
}
