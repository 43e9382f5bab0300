package front

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/authorities"
	"github.com/partstore/partstore/internal/certchain"
	"github.com/partstore/partstore/internal/textfile"
)

// Certificate is the certificate and key that a node presents to TLS clients. Reload picks up changes to their PEM
// files. While the files do not contain a usable pair, the previous pair stays in use.
type Certificate struct {
	certFile, keyFile string
	config            *tls.Config
	roots             *x509.CertPool // see trustedRoots
	state             atomic.Pointer[certificateState]

	inUse, seen pemPair // the pair being served, and the pair last read; only Reload uses them
}

// keyPair is a certificate with its key, and the paths by which clients can verify it.
type keyPair struct {
	tls.Certificate
	paths       certchain.Paths
	wrongIssuer error
}

type certificateState struct {
	pair  *keyPair
	fault error
}

// pemPair holds the contents of the certificate file and the key file.
type pemPair struct{ cert, key string }

// LoadCertificate reads a certificate chain and its key. One file may contain both. An expired certificate is
// accepted, because the node must still start: the rest of the cluster depends on it.
func LoadCertificate(certFile, keyFile string) (*Certificate, error) {
	if strings.Contains(certFile+keyFile, "-----BEGIN") { // PEM text was passed as a path; trying to open it would put the private key into the error message
		return nil, errors.New("expected file paths, not the contents of the files")
	}
	c := &Certificate{certFile: certFile, keyFile: keyFile}
	files, err := c.read()
	if err != nil {
		return nil, err
	}
	pair, err := c.parse(files)
	if err != nil {
		return nil, err
	}
	c.inUse, c.seen = files, files
	c.state.Store(&certificateState{pair: pair})
	c.config = &tls.Config{
		MinVersion:     tls.VersionTLS12,
		NextProtos:     []string{"http/1.1", "http/1.0"}, // no HTTP/2, because it transfers objects more slowly
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &c.state.Load().pair.Certificate, nil },
	}
	return c, nil
}

// Leaf returns the certificate that is presented on new connections.
func (c *Certificate) Leaf() *x509.Certificate { return c.state.Load().pair.Leaf }

// Chain returns Leaf and those of its issuers that clients need at the given time.
func (c *Certificate) Chain(now time.Time) certchain.Path { return c.state.Load().pair.paths.Best(now) }

// WrongIssuer returns the result of certchain.CheckIssuer for Leaf.
func (c *Certificate) WrongIssuer() error { return c.state.Load().pair.wrongIssuer }

// Fault returns the reason why Reload rejected the current files, or nil if they are in use.
func (c *Certificate) Fault() error { return c.state.Load().fault }

// Reload reads the files and reports whether it switched to a new pair. The two files cannot be replaced
// atomically, so a single read might see a new certificate with the old key. Reload therefore considers new
// contents only once two consecutive calls have read the same contents. It must not be called concurrently.
func (c *Certificate) Reload(now time.Time) (renewed bool) {
	files, err := c.read()
	if files != c.seen {
		c.seen = files
		return false
	}
	pair := c.state.Load().pair
	if err == nil && files != c.inUse {
		var next *keyPair
		if next, err = c.parseValid(files, now); err == nil {
			c.inUse, pair, renewed = files, next, true
		}
	}
	c.state.Store(&certificateState{pair, err})
	return renewed
}

// parseValid parses files, and returns an error unless the certificate is valid at the time now.
func (c *Certificate) parseValid(files pemPair, now time.Time) (*keyPair, error) {
	pair, err := c.parse(files)
	switch {
	case err != nil:
		return nil, err
	case now.Before(pair.Leaf.NotBefore):
		return nil, fmt.Errorf("%s is not valid before %s", c.certFile, pair.Leaf.NotBefore.Format(time.RFC3339))
	case now.After(pair.Leaf.NotAfter):
		return nil, fmt.Errorf("%s expired at %s", c.certFile, pair.Leaf.NotAfter.Format(time.RFC3339))
	}
	// An invalid chain must not replace a valid one. Otherwise it is accepted, because clients may trust a CA in it directly.
	if err := pair.paths.Best(now).Check(now); err != nil && c.Chain(now).Check(now) == nil {
		return nil, fmt.Errorf("%s: %w", c.certFile, err)
	}
	return pair, nil
}

func (c *Certificate) read() (pemPair, error) {
	cert, err := textfile.Read(c.certFile)
	if err != nil {
		return pemPair{}, err
	}
	key, err := textfile.Read(c.keyFile)
	return pemPair{cert, key}, err
}

func (c *Certificate) parse(files pemPair) (*keyPair, error) {
	if strings.Count(files.cert, "-----BEGIN") != strings.Count(files.cert, "-----END") { // X509KeyPair would silently skip a truncated certificate
		return nil, fmt.Errorf("%s is truncated", c.certFile)
	}
	pair, err := tls.X509KeyPair([]byte(files.cert), []byte(files.key))
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", c.certFile, c.keyFile, err)
	}
	others := pair.Certificate[1:]
	return &keyPair{pair, certchain.Find(pair.Leaf, others, c.trustedRoots), certchain.CheckIssuer(pair.Leaf, others, c.trustedRoots)}, nil
}

// trustedRoots caches authorities.Public, because Reload parses rejected files again at each call.
func (c *Certificate) trustedRoots() *x509.CertPool {
	if c.roots == nil {
		c.roots = authorities.Public()
	}
	return c.roots
}
