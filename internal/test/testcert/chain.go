package testcert

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"testing"
	"time"
)

// Subject is a name and a key, for which several certificates can be issued.
type Subject struct {
	t    testing.TB
	name string
	key  *ecdsa.PrivateKey
}

// NewSubject returns a CA, or a server if the name is "localhost".
func NewSubject(t testing.TB, name string) Subject {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	return Subject{t, name, key}
}

// Issue signs a certificate that is valid between two days, counted from now.
func (s Subject) Issue(to Subject, firstDay, lastDay int) *x509.Certificate {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: to.name}, DNSNames: []string{to.name}, IsCA: to.name != "localhost", BasicConstraintsValid: true,
		NotBefore: time.Now().AddDate(0, 0, firstDay), NotAfter: time.Now().AddDate(0, 0, lastDay),
	}
	issuer := &x509.Certificate{Subject: pkix.Name{CommonName: s.name}}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, to.key.Public(), s.key)
	must(s.t, err)
	cert, err := x509.ParseCertificate(der)
	must(s.t, err)
	return cert
}

// Pair returns the key of s with a chain, which begins with a certificate for s.
func (s Subject) Pair(chain ...*x509.Certificate) Pair {
	private, err := x509.MarshalPKCS8PrivateKey(s.key)
	must(s.t, err)
	p := Pair{Key: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})}
	for _, cert := range chain {
		p.Cert = append(p.Cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
	}
	return p
}
