package servers

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/front"
)

// certificateInterval is how often a node looks at the files of its certificate.
const certificateInterval = time.Second

// watchCertificate has the certificate follow its files.
func (s *Servers) watchCertificate(ctx context.Context) error {
	announce := func() {
		c := s.CertificateStatus()
		s.cfg.Logger.Info("loaded the TLS certificate", "names", c.Names, "expires", c.NotAfter)
	}
	if announce(); !s.cfg.ReloadCertificate {
		return nil
	}
	return tick.Every(ctx, certificateInterval, func() error {
		if s.cfg.Certificate.Reload(s.cfg.Now()) {
			announce()
		}
		if err := s.cfg.Certificate.Fault(); err != nil {
			s.cfg.Logger.Warn("cannot reload the TLS certificate; still serving the previous one", "err", err)
		}
		return nil
	})
}

// CertificateStatus is nil for a node without a certificate.
func (s *Servers) CertificateStatus() *admin.Certificate {
	if s.cfg.Certificate == nil {
		return nil
	}
	c := admin.DescribeCertificate(s.cfg.Certificate.Leaf(), s.cfg.Now())
	if err := s.cfg.Certificate.Fault(); err != nil {
		c.Fault = err.Error()
	}
	return &c
}

// serveAdmin serves the admin API, by TLS too if the node has a certificate.
func (s *Servers) serveAdmin(context.Context) error {
	if s.cfg.Certificate == nil {
		return serveHTTP(s.admin, s.listeners.admin)
	}
	s.admin.Handler = requireTLS(s.admin.Handler)
	return serveHTTP(s.admin, front.OfferTLS(s.listeners.admin, s.cfg.Certificate))
}

// requireTLS refuses plain requests to the admin API, except where TLS would protect nothing:
// probes, and requests that never left the machine. A certificate seldom names 127.0.0.1, and
// an operator must get in when it has expired.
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

func fromThisMachine(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	to, known := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return err == nil && (from.Addr().IsLoopback() || known && from.Addr() == to.AddrPort().Addr().Unmap())
}

// Certificate returns the certificate for clients and operators, or nil if they use plain HTTP.
func (s *Servers) Certificate() *front.Certificate { return s.cfg.Certificate }
