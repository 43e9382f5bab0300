package servers

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/admin"
)

// certificateInterval is how often a node checks its TLS certificate files for changes.
const certificateInterval = time.Second

// watchCertificate logs the TLS certificate. If Config.ReloadCertificate is set, it then reloads the certificate
// whenever its files change, until ctx is done.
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

// CertificateStatus describes the TLS certificate, including the error of a failed reload. It returns nil if the
// node has no certificate.
func (s *Servers) CertificateStatus() *admin.Certificate {
	if s.cfg.Certificate == nil {
		return nil
	}
	now := s.cfg.Now()
	c := admin.DescribeChain(s.cfg.Certificate.Chain(now), now)
	if err := s.cfg.Certificate.Fault(); err != nil {
		c.Fault = err.Error()
	}
	if err := s.cfg.Certificate.WrongIssuer(); err != nil {
		c.WrongIssuer = err.Error()
	}
	return &c
}

// Certificate returns the TLS certificate of the client and admin ports, or nil if they use plain HTTP.
func (s *Servers) Certificate() *front.Certificate { return s.cfg.Certificate }
