package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/front"
)

// certificateInterval is how often a node looks at the files of its certificate.
const certificateInterval = time.Second

// loadCertificate returns the certificate for clients and operators; nil if none is set.
func (c Config) loadCertificate() (*front.Certificate, error) {
	if c.ClientCertificate != nil || c.ClientTLSCert == "" && c.ClientTLSKey == "" {
		return c.ClientCertificate, nil
	}
	if c.ClientTLSCert == "" || c.ClientTLSKey == "" {
		return nil, errors.New("client_tls_cert and client_tls_key: set both or neither")
	}
	cert, err := front.LoadCertificate(c.ClientTLSCert, c.ClientTLSKey)
	if err != nil {
		return nil, fmt.Errorf("client_tls_cert and client_tls_key: %w", err)
	}
	return cert, nil
}

// watchCertificate has the certificate follow its files.
func (n *Node) watchCertificate(ctx context.Context) error {
	announce := func() {
		c := n.certificateStatus()
		n.log.Info("loaded the TLS certificate", "names", c.Names, "expires", c.NotAfter)
	}
	if announce(); n.cfg.ClientCertificate != nil {
		return nil
	}
	return every(ctx, certificateInterval, func() error {
		if n.certificate.Reload(n.cfg.Now()) {
			announce()
		}
		if err := n.certificate.Fault(); err != nil {
			n.log.Warn("cannot reload the TLS certificate; still serving the previous one", "err", err)
		}
		return nil
	})
}

// certificateStatus is nil for a node without a certificate.
func (n *Node) certificateStatus() *admin.Certificate {
	if n.certificate == nil {
		return nil
	}
	c := admin.DescribeCertificate(n.certificate.Leaf(), n.cfg.Now())
	if err := n.certificate.Fault(); err != nil {
		c.Fault = err.Error()
	}
	return &c
}

// serveOperators serves the admin API, by TLS too if the node has a certificate.
func (n *Node) serveOperators(context.Context) error {
	if n.certificate == nil {
		return serveHTTP(n.admin, n.listeners.admin)
	}
	n.admin.Handler = requireTLS(n.adminAPI)
	return serveHTTP(n.admin, front.OfferTLS(n.listeners.admin, n.certificate))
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
