package front

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
)

func TestForwardedRequests(t *testing.T) {
	proxies := Proxies{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("127.0.0.2/32")}
	for _, tc := range []struct {
		from, header    string
		unknown, remote bool
	}{
		{"127.0.0.1:5", "", false, false},
		{"[::1]:5", "", false, false},
		{"[::ffff:127.0.0.1]:5", "", false, false},
		{"192.0.2.1:5", "", false, true},
		{"10.0.0.1:5", "", false, true},
		{"127.0.0.1:5", "X-Forwarded-For: 127.0.0.1", true, true},
		{"127.0.0.1:5", "X-Forwarded-For: ", true, true},
		{"127.0.0.1:5", "X-Real-IP: 192.0.2.1", true, true},
		{"127.0.0.1:5", "Forwarded: for=192.0.2.1", true, true},
		{"127.0.0.1:5", "X-Forwarded-Proto: https", true, true},
		{"127.0.0.1:5", "Via: 1.1 proxy", true, true},
		{"127.0.0.1:5", "CF-Connecting-IP: 192.0.2.1", true, true},
		{"127.0.0.2:5", "X-Forwarded-For: 127.0.0.1", false, true},
		{"10.0.0.1:5", "X-Forwarded-For: 192.0.2.1, 10.0.0.2", false, true},
		{"10.0.0.1:5", "X-Forwarded-For: 203.0.113.5, 192.0.2.1", true, true},
		{"10.0.0.1:5", "X-Forwarded-For: unknown", true, true},
		{"10.0.0.1:5", "X-Real-IP: 192.0.2.1", true, true},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.RemoteAddr = tc.from
		if name, value, ok := strings.Cut(tc.header, ": "); ok {
			r.Header.Set(name, value)
		}
		var remote bool
		MarkRemote(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { remote = IsRemote(r.Context()) })).ServeHTTP(nil, r)
		if unknown := proxies.Untrusted(r); unknown != tc.unknown || remote != tc.remote {
			t.Errorf("%+v: unknown %t, remote %t", tc, unknown, remote)
		}
	}
}
