package front

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"
)

func TestProxyProtocolReportsTLS(t *testing.T) {
	proxies := Proxies{netip.MustParsePrefix("127.0.0.0/8")}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{ConnContext: ConnContext, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Scheme", proxies.Scheme(r))
	})}
	go func() { _ = server.Serve(NewListener(proxies.Listener(ln), time.Minute, NewPlaces(), nil)) }()
	t.Cleanup(func() { server.Close() })

	for _, tc := range []struct {
		name, header, want string
		ssl                []byte
	}{
		{"the client used TLS", "", "https", []byte{1, 0, 0, 0, 0}},
		{"the client did not", "", "http", []byte{0, 0, 0, 0, 0}},
		{"a truncated field", "", "http", []byte{1}},
		{"the client claims it", "X-Forwarded-Proto: https\r\n", "http", nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			header := proxyproto.HeaderProxyFromAddrs(2, &net.TCPAddr{IP: net.IPv4(198, 51, 100, 1), Port: 5}, ln.Addr())
			if tc.ssl != nil {
				err = header.SetTLVs([]proxyproto.TLV{{Type: proxyproto.PP2_TYPE_SSL, Value: tc.ssl}})
			}
			if err == nil {
				_, err = header.WriteTo(c)
			}
			if err == nil {
				_, err = io.WriteString(c, "GET / HTTP/1.1\r\nHost: x\r\n"+tc.header+"\r\n")
			}
			if err != nil {
				t.Fatal(err)
			}
			answer, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer answer.Body.Close()
			if got := answer.Header.Get("Scheme"); got != tc.want {
				t.Errorf("scheme %q, want %q", got, tc.want)
			}
		})
	}
}
