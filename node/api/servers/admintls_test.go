package servers

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestOperatorsOnOtherMachinesNeedTLS(t *testing.T) {
	ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP("192.0.2.1"), Port: 7073})
	for _, tc := range []struct {
		from, path      string
		encrypted, want bool
	}{
		{"192.0.2.9:1", "/v1/status", true, true},
		{"192.0.2.9:1", "/v1/status", false, false},
		{"192.0.2.9:1", "/metrics", false, false},
		{"192.0.2.9:1", "/readyz/../metrics", false, false},
		{"192.0.2.9:1", "/readyz", false, true},
		{"192.0.2.9:1", "/livez", false, true},
		{"192.0.2.1:1", "/v1/status", false, true},
		{"127.0.0.1:1", "/v1/status", false, true},
		{"[::1]:1", "/v1/status", false, true},
	} {
		r, w, served := httptest.NewRequestWithContext(ctx, "GET", tc.path, nil), httptest.NewRecorder(), false
		r.RemoteAddr, r.TLS = tc.from, &tls.ConnectionState{HandshakeComplete: tc.encrypted}
		requireTLS(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if served = true; (r.TLS != nil) != tc.encrypted {
				t.Errorf("%+v: the handler sees TLS %v", tc, r.TLS)
			}
		})).ServeHTTP(w, r)
		if served != tc.want || !served && (w.Code != 400 || !strings.Contains(w.Body.String(), "https://")) {
			t.Errorf("%+v: served %v, %d %s", tc, served, w.Code, w.Body)
		}
	}
}
