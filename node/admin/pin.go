package admin

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
)

// Pin makes the client accept exactly one certificate, whatever its names, issuer and dates. It is
// for a node that is reached by a name that its certificate lacks. Call it before the first request.
func (c *Client) Pin(certificate *x509.Certificate) {
	c.http.Transport.(*http.Transport).TLSClientConfig = &tls.Config{
		MinVersion:         tls.VersionTLS12,
		InsecureSkipVerify: true, // VerifyConnection replaces the check
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 || !s.PeerCertificates[0].Equal(certificate) {
				return errors.New("the node's certificate is not the pinned one")
			}
			return nil
		},
	}
}
