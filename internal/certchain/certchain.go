// Package certchain finds the certificates that a TLS client needs among those that a server sends.
//
// A client accepts any valid path from the leaf to a CA that it trusts, and ignores all other certificates. The
// server cannot know which private CAs those are. It assumes that a path is needed as far as the file leads, unless
// a CA that this machine trusts ends it sooner.
package certchain

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// maxSteps limits the search among CAs that have signed each other.
const maxSteps = 100

// Path is a leaf certificate, followed by its issuers in order.
type Path []*x509.Certificate

// Paths are the alternatives from which a client chooses. There is at least one.
type Paths []Path

// ErrWrongIssuer reports further certificates that do not belong to the leaf, so that clients cannot verify it.
var ErrWrongIssuer = errors.New("none of the further certificates in the file has issued the first")

// CheckIssuer returns ErrWrongIssuer if the server sends further certificates, and neither one of them nor a trusted CA
// has issued the leaf. Its arguments are those of Find.
func CheckIssuer(leaf *x509.Certificate, others [][]byte, roots func() *x509.CertPool) error {
	mayBeIssuer := func(der []byte) bool {
		ca, err := x509.ParseCertificate(der)
		return err != nil || issuedBy(leaf, ca)
	}
	if len(others) == 0 || issuedBy(leaf, leaf) || slices.ContainsFunc(others, mayBeIssuer) {
		return nil
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: roots(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return fmt.Errorf("%w, whose issuer is %q", ErrWrongIssuer, leaf.Issuer)
	}
	return nil
}

// Find returns the paths of a leaf. others are the further certificates that the server sends, in DER form. roots is
// called only if necessary, and returns the trusted CAs, or nil for those of the system.
func Find(leaf *x509.Certificate, others [][]byte, roots func() *x509.CertPool) Paths {
	s := search{roots: roots}
	for _, der := range others {
		if cert, err := x509.ParseCertificate(der); err == nil { // other TLS libraries accept more than Go does
			s.sent = append(s.sent, cert)
		}
	}
	s.extend(Path{leaf})
	return s.found
}

type search struct {
	sent  []*x509.Certificate
	roots func() *x509.CertPool
	steps int
	found Paths
}

func (s *search) extend(p Path) {
	s.steps++
	last := p[len(p)-1]
	var issuers []*x509.Certificate
	if s.steps <= maxSteps && !issuedBy(last, last) {
		issuers = slices.DeleteFunc(slices.Clone(s.sent), func(ca *x509.Certificate) bool {
			return slices.ContainsFunc(p, ca.Equal) || !issuedBy(last, ca) || isOutdatedRoot(ca, last)
		})
	}
	if len(issuers) == 0 {
		s.found = append(s.found, p)
		return
	}
	// After an error, there is no shorter path.
	trusted, _ := last.Verify(x509.VerifyOptions{Roots: s.roots(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	for _, chain := range trusted {
		s.found = append(s.found, slices.Concat(p, chain[1:]))
	}
	for _, ca := range issuers {
		s.extend(append(slices.Clip(p), ca))
	}
}

func issuedBy(cert, ca *x509.Certificate) bool {
	return bytes.Equal(cert.RawIssuer, ca.RawSubject) &&
		ca.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature) == nil
}

// isOutdatedRoot reports whether ca is a root that issued cert after its own expiry. It must have been renewed, and
// clients use their own copy of a root.
func isOutdatedRoot(ca, cert *x509.Certificate) bool {
	return cert.NotBefore.After(ca.NotAfter) && issuedBy(ca, ca)
}

// Best returns the valid path that lasts longest. If none is valid, it returns the one that ends last.
func (all Paths) Best(now time.Time) Path {
	valid := slices.DeleteFunc(slices.Clone(all), func(p Path) bool { return p.Check(now) != nil })
	if len(valid) > 0 {
		all = valid
	}
	return slices.MaxFunc(all, func(a, b Path) int { return a.NotAfter().Compare(b.NotAfter()) })
}

// NotAfter returns the earliest expiry in the path.
func (p Path) NotAfter() time.Time {
	return slices.MinFunc(p, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
}

// Check returns an error that names the first certificate that is not valid at the given time.
func (p Path) Check(now time.Time) error {
	for i, cert := range p {
		switch {
		case now.Before(cert.NotBefore):
			return fmt.Errorf("%s is not valid before %s", p.Name(i), cert.NotBefore.UTC().Format(time.RFC3339))
		case now.After(cert.NotAfter):
			return fmt.Errorf("%s expired at %s", p.Name(i), cert.NotAfter.UTC().Format(time.RFC3339))
		}
	}
	return nil
}

// Name names certificate i in a message.
func (p Path) Name(i int) string {
	switch {
	case i == 0:
		return "the certificate"
	case bytes.Equal(p[i].RawIssuer, p[i].RawSubject):
		return fmt.Sprintf("the root certificate %q", p[i].Subject)
	}
	return fmt.Sprintf("the intermediate certificate %q", p[i].Subject)
}
