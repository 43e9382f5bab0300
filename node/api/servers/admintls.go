package servers

import (
	"context"
	"net"
	"net/http"
	"net/netip"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/node/admin"
)

// serveAdmin serves the admin API. If the node has a certificate, the port accepts both TLS and plain HTTP, and
// requireTLS restricts the plain requests.
func (s *Servers) serveAdmin(context.Context) error {
	if s.cfg.Certificate == nil {
		return serveHTTP(s.admin, s.listeners.admin)
	}
	s.admin.Handler = requireTLS(s.admin.Handler)
	return serveHTTP(s.admin, front.OfferTLS(s.listeners.admin, s.cfg.Certificate))
}

// requireTLS refuses plain HTTP requests to the admin API, except for health probes and requests from this
// machine. TLS would protect nothing in those two cases. Local clients also need plain HTTP, because a certificate
// is rarely valid for 127.0.0.1, and because an operator must still have access after the certificate has expired.
func requireTLS(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !front.Unencrypted(r):
			next.ServeHTTP(w, r)
		case r.URL.Path == "/livez", r.URL.Path == "/readyz", fromThisMachine(r):
			plain := *r
			plain.TLS = nil
			next.ServeHTTP(w, &plain)
		default:
			admin.ServeUnencrypted(w, r)
		}
	})
}

// fromThisMachine reports whether r comes from a loopback address, or has the same source and destination IP
// address.
func fromThisMachine(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	to, known := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return err == nil && (from.Addr().IsLoopback() || known && from.Addr() == to.AddrPort().Addr().Unmap())
}
