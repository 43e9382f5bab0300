package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/lan"
)

// certificate is a self-signed certificate that all nodes of a store share.
type certificate struct {
	certFile, keyFile string
	roots             *x509.CertPool
}

// writeCertificate creates a certificate in dir, for loopback and for the hosts of a network, which may be nil.
func writeCertificate(dir string, network *lan.Network, hosts int) (certificate, error) {
	c := certificate{certFile: filepath.Join(dir, "public.crt"), keyFile: filepath.Join(dir, "private.key"), roots: x509.NewCertPool()}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "bench"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
	}
	for i := 1; network != nil && i <= hosts; i++ {
		template.IPAddresses = append(template.IPAddresses, net.ParseIP(network.Addr(i)))
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return c, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return c, err
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return c, err
	}
	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	c.roots.AppendCertsFromPEM(certPEM)
	return c, errors.Join(os.WriteFile(c.certFile, certPEM, 0o600), os.WriteFile(c.keyFile, keyPEM, 0o600))
}

// secure makes a target use HTTPS, unless c is the zero value.
func (c certificate) secure(to *target) {
	if c.roots == nil {
		return
	}
	to.roots = c.roots
	for i, endpoint := range to.endpoints {
		to.endpoints[i] = strings.Replace(endpoint, "http:", "https:", 1)
	}
}
