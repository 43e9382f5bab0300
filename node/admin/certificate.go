package admin

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/certchain"
)

// Certificate describes the TLS certificate that a node shows to clients and operators.
type Certificate struct {
	Names    []string  `json:"names"`              // host names, then addresses
	NotAfter time.Time `json:"not_after"`          // the earliest in the chain
	Expiring bool      `json:"expiring,omitempty"` // it is valid, and should have been renewed by now
	Expired  bool      `json:"expired,omitempty"`
	Fault    string    `json:"fault,omitempty"` // why the node does not use the current files

	NotYetValid bool `json:"not_yet_valid,omitempty"`
	// Problem names the certificate that is invalid or expiring. It is empty if only the expiry of the leaf matters.
	Problem string `json:"problem,omitempty"`
	// WrongIssuer is set if the intermediate certificates belong to another leaf.
	WrongIssuer string `json:"wrong_issuer,omitempty"`
}

const (
	// renewBefore is the remaining validity below which a certificate is reported as expiring.
	renewBefore = 14 * 24 * time.Hour
	// shortLife is the lifetime of certificates that are renewed automatically every few days or hours. They are reported
	// as expiring in the last quarter of their lifetime.
	shortLife = 7 * 24 * time.Hour
)

// DescribeCertificate describes a certificate and its validity at the given time.
func DescribeCertificate(leaf *x509.Certificate, now time.Time) Certificate {
	notice, left := renewBefore, leaf.NotAfter.Sub(now)
	if life := leaf.NotAfter.Sub(leaf.NotBefore); life <= shortLife {
		notice = life / 4
	}
	c := Certificate{Names: list(slices.Clone(leaf.DNSNames)), NotAfter: leaf.NotAfter, Expiring: left >= 0 && left < notice, Expired: left < 0}
	for _, ip := range leaf.IPAddresses {
		c.Names = append(c.Names, ip.String())
	}
	return c
}

// DescribeChain is like DescribeCertificate, but also considers the leaf's issuers, which follow it in certs.
func DescribeChain(certs []*x509.Certificate, now time.Time) Certificate {
	chain := certchain.Path(certs)
	c := DescribeCertificate(chain[0], now)
	c.NotAfter = chain.NotAfter()
	if c.Expired {
		return c
	}
	if err := chain.Check(now); err != nil {
		c.Expired = now.After(c.NotAfter)
		c.NotYetValid = !c.Expired
		c.Expiring = false
		c.Problem = err.Error()
		return c
	}
	var first time.Time
	for i, cert := range chain {
		if DescribeCertificate(cert, now).Expiring && (first.IsZero() || cert.NotAfter.Before(first)) {
			first = cert.NotAfter
			c.Expiring = true
			c.Problem = when(i > 0, chain.Name(i)+" expires at "+first.UTC().Format(time.RFC3339))
		}
	}
	return c
}

// ServeUnencrypted responds to a plain HTTP request on a port that requires TLS.
func ServeUnencrypted(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Connection", "close")
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusBadRequest)
	json.NewEncoder(w).Encode(&Error{
		Code: "tls_required", Message: "this node requires TLS for remote connections: use https:// instead of http://",
	})
}

// Trust makes the client trust these CAs instead of the system's, unless the pool is nil. Call it before the first
// request.
func (c *Client) Trust(authorities *x509.CertPool) {
	c.http.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: authorities, MinVersion: tls.VersionTLS12}
}
