package certchain

import (
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testcert"
)

func TestTheVerdictIsThatOfAClient(t *testing.T) {
	root, old, ca := testcert.NewSubject(t, "root"), testcert.NewSubject(t, "old"), testcert.NewSubject(t, "ca")
	leaf := ca.Issue(testcert.NewSubject(t, "localhost"), -10, 80)
	anchor, valid, expired := root.Issue(root, -900, 900), root.Issue(ca, -20, 70), root.Issue(ca, -90, -1)
	clientRoots := x509.NewCertPool()
	clientRoots.AddCert(anchor)
	for name, tc := range map[string]struct {
		sent    Path
		public  bool // the server's machine trusts the root too
		lastDay int
	}{
		"valid":                 {Path{valid, anchor}, false, 70},
		"expired":               {Path{expired}, false, -1},
		"expired, public":       {Path{expired, anchor}, true, -1},
		"not valid yet":         {Path{root.Issue(ca, 1, 900)}, false, 80},
		"second level":          {Path{root.Issue(old, -90, -2), old.Issue(ca, -20, 70)}, false, -2},
		"reissued":              {Path{expired, valid, root.Issue(ca, 1, 900)}, false, 70},
		"unrelated":             {Path{valid, root.Issue(old, -90, -1)}, false, 70},
		"same name, other key":  {Path{expired, root.Issue(testcert.NewSubject(t, "ca"), -1, 900)}, false, -1},
		"cross-signed, public":  {Path{valid, old.Issue(root, -90, -1)}, true, 70},
		"cross-signed, private": {Path{valid, old.Issue(root, -90, -1), anchor}, false, 70},
		"old copy of the root":  {Path{valid, root.Issue(root, -900, -30)}, false, 70},
		"loop":                  {Path{valid, ca.Issue(root, -90, 900)}, false, 70},
	} {
		sent, intermediates := [][]byte{[]byte("junk")}, x509.NewCertPool()
		for _, cert := range tc.sent {
			sent = append(sent, cert.Raw)
			intermediates.AddCert(cert)
		}
		roots := x509.NewCertPool
		if tc.public {
			roots = clientRoots.Clone
		}
		now := time.Now()
		path := Find(leaf, sent, roots).Best(now)
		_, refusal := leaf.Verify(x509.VerifyOptions{Roots: clientRoots, Intermediates: intermediates})
		if err := path.Check(now); (err == nil) != (refusal == nil) {
			t.Errorf("%s: got %v, but a client gets %v", name, err, refusal)
		}
		if want := now.AddDate(0, 0, tc.lastDay); path.NotAfter().Sub(want).Abs() > time.Hour {
			t.Errorf("%s: ends at %v, want %v", name, path.NotAfter(), want)
		}
	}
}

func TestAChainOfAnotherCertificateIsNoticed(t *testing.T) {
	root, ca, other := testcert.NewSubject(t, "root"), testcert.NewSubject(t, "ca"), testcert.NewSubject(t, "ca")
	server := testcert.NewSubject(t, "server")
	right, wrong := root.Issue(ca, -10, 10), root.Issue(other, -10, 10)
	pool := x509.NewCertPool()
	pool.AddCert(root.Issue(root, -10, 10))
	for name, tc := range map[string]struct {
		leaf   *x509.Certificate
		others [][]byte
		want   error
	}{
		"its issuer":            {ca.Issue(server, -1, 1), [][]byte{wrong.Raw, right.Raw}, nil},
		"no chain":              {ca.Issue(server, -1, 1), nil, nil},
		"from a trusted root":   {root.Issue(server, -1, 1), [][]byte{wrong.Raw}, nil},
		"self-signed":           {server.Issue(server, -1, 1), [][]byte{wrong.Raw}, nil},
		"an issuer of its name": {ca.Issue(server, -1, 1), [][]byte{wrong.Raw}, ErrWrongIssuer},
	} {
		if err := CheckIssuer(tc.leaf, tc.others, func() *x509.CertPool { return pool }); !errors.Is(err, tc.want) {
			t.Errorf("%s: %v, want %v", name, err, tc.want)
		}
	}
}
