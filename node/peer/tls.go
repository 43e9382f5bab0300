package peer

import (
	"context"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tlsbatch"
)

// tlsName is the DNS name in the certificates of all nodes, and the server name that every client requests. All
// nodes deliberately use the same name. The TLS handshake sends the server name unencrypted, so a name with a node
// ID would reveal that ID to an eavesdropper.
const tlsName = "peer.partstore"

// issuer creates this node's certificates and verifies the certificates of other nodes.
//
// There are no certificate files. The CA key is derived from the cluster secret, so every node has it and signs
// its own certificate. A certificate proves that its holder knows the secret, and states the holder's node ID and
// cluster ID. The certificate's private key is generated at startup and stays in memory. See "TLS" in DESIGN.md.
type issuer struct {
	self     layout.NodeID
	name     string // the DNS name in every certificate
	signer   *x509.Certificate
	signKey  ed25519.PrivateKey
	accepted *x509.CertPool
	key      ed25519.PrivateKey

	mu      sync.Mutex
	cluster layout.ClusterID // the cluster ID in the certificate `current`
	current *tls.Certificate // nil until the first certificate is created
}

func newIssuer(self layout.NodeID, name, secret string) (*issuer, error) {
	seed, err := hkdf.Key(sha256.New, []byte(secret), nil, "partstore peer certificates 1", ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	i := &issuer{self: self, name: name, signKey: ed25519.NewKeyFromSeed(seed), accepted: x509.NewCertPool()}
	template := neverExpiring(pkix.Name{CommonName: "partstore cluster secret"})
	template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign
	if i.signer, err = sign(template, template, i.signKey.Public(), i.signKey); err != nil {
		return nil, err
	}
	i.accepted.AddCert(i.signer)
	_, i.key, err = ed25519.GenerateKey(rand.Reader)
	return i, err
}

// neverExpiring returns a certificate template that is valid at any time. Expiry would protect nothing, because an
// attacker who can steal a node's key can also steal the cluster secret from the same memory. Expiry would also
// lock a node out of its cluster if the node's clock is wrong.
func neverExpiring(subject pkix.Name) *x509.Certificate {
	return &x509.Certificate{
		Subject:   subject,
		NotBefore: time.Unix(0, 0),
		NotAfter:  time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // means no expiry; RFC 5280, 4.1.2.5
	}
}

func sign(template, parent *x509.Certificate, key any, signKey ed25519.PrivateKey) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key, signKey)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// certificate returns a certificate that identifies this node as a member of the given cluster. It creates a new
// one if the cluster ID has changed since the last call.
func (i *issuer) certificate(cluster layout.ClusterID) (tls.Certificate, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.current != nil && i.cluster == cluster {
		return *i.current, nil
	}
	template := neverExpiring(pkix.Name{CommonName: i.self.String(), Organization: []string{cluster.String()}})
	template.DNSNames = []string{i.name}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	leaf, err := sign(template, i.signer, i.key.Public(), i.signKey)
	if err != nil {
		return tls.Certificate{}, err
	}
	i.cluster = cluster
	i.current = &tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: i.key, Leaf: leaf}
	return *i.current, nil
}

// config returns a TLS configuration, for a client or a server, that presents this node as a member of the given
// cluster. crypto/tls verifies the signature on the other end's certificate, and the function `check` validates
// the IDs in that certificate.
func (i *issuer) config(cluster layout.ClusterID, check func(node layout.NodeID, cluster layout.ClusterID) error) (*tls.Config, error) {
	cert, err := i.certificate(cluster)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{cert},
		RootCAs:      i.accepted, ServerName: i.name,
		ClientCAs: i.accepted, ClientAuth: tls.RequireAndVerifyClientCert,
		// Every connection does a full handshake. That costs little, because connections are few and long-lived.
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			node, cluster, err := certificateIDs(state)
			if err != nil {
				return err
			}
			return check(node, cluster)
		},
	}, nil
}

// certificateIDs returns the node ID and cluster ID in the other end's certificate.
func certificateIDs(state tls.ConnectionState) (node layout.NodeID, cluster layout.ClusterID, err error) {
	subject := state.PeerCertificates[0].Subject
	if node, err = layout.ParseNodeID(subject.CommonName); err == nil {
		cluster, err = layout.ParseClusterID(strings.Join(subject.Organization, ","))
	}
	if err != nil {
		err = fmt.Errorf("%w: names in certificate: %w", ErrUnauthorized, err)
	}
	return node, cluster, err
}

// tlsConfig returns the server's TLS configuration. Other nodes are authenticated with certs, whose CA key is
// derived from the cluster secret.
//
// A machine that wants to join the cluster has no cluster secret yet, but only a join token (see JoinToken). It
// requests a TLS server name that contains the token's expiry. From that expiry and the cluster secret,
// Server.invited derives the same token. Both ends of that connection then use a CA key that is derived from the
// token.
func (s *Server) tlsConfig(certs *issuer) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (_ *tls.Config, err error) {
			certs, own := certs, s.cfg.Cluster()
			if i, ok := s.invited(hello.ServerName); ok {
				if certs, err = i.issuer(s.cfg.Self); err != nil {
					return nil, err
				}
			}
			return certs.config(own, func(_ layout.NodeID, caller layout.ClusterID) error { return checkCluster(caller, own) })
		},
	}
}

// matchCertificate returns nil if the client's certificate has the same node ID and cluster ID as c, the
// credentials in the request's Authorization header.
func (c credentials) matchCertificate(state tls.ConnectionState) error {
	node, cluster, err := certificateIDs(state)
	switch {
	case err != nil:
		return err
	case node != c.from:
		return fmt.Errorf("%w: node %s presented the certificate of node %s", ErrUnauthorized, c.from, node)
	case cluster != c.cluster:
		return fmt.Errorf("%w: a node of cluster %s presented a certificate of cluster %s", ErrWrongCluster, c.cluster, cluster)
	}
	return nil
}

// poolName returns the host for the URL of a request: NODE.CLUSTER.HOST:PORT. http.Transport pools connections by
// that host. Including the IDs ensures that a request never uses a connection that was opened to another node at
// the same address, or that was opened before this node joined its cluster.
func poolName(to target, own layout.ClusterID) string {
	host, port, err := net.SplitHostPort(to.addr)
	if err != nil {
		return to.addr // dialPooled will report the malformed address
	}
	return net.JoinHostPort(to.node.String()+"."+own.String()+"."+host, port)
}

func parsePoolName(name string) (to target, own layout.ClusterID, err error) {
	host, port, err := net.SplitHostPort(name)
	if err != nil {
		return to, own, err
	}
	node, host, _ := strings.Cut(host, ".")
	cluster, host, _ := strings.Cut(host, ".")
	if to.node, err = layout.ParseNodeID(node); err == nil {
		own, err = layout.ParseClusterID(cluster)
	}
	to.addr = net.JoinHostPort(host, port)
	return to, own, err
}

// dialPooled opens a TLS connection for http.Transport. name is a result of poolName.
func (c *Client) dialPooled(ctx context.Context, network, name string) (net.Conn, error) {
	to, own, err := parsePoolName(name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	conn, err := c.cfg.Dial(ctx, network, to.addr)
	if err != nil {
		return nil, err
	}
	secured, err := c.certs.secure(ctx, conn, own, to.node)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return secured, nil
}

// secure performs the client's TLS handshake on conn. The server must have the node ID `want`, and must belong to
// the client's cluster, `own`. If either ID is zero, that ID is not checked. secure converts known handshake
// failures to the errors of this package.
func (i *issuer) secure(ctx context.Context, conn net.Conn, own layout.ClusterID, want layout.NodeID) (*tls.Conn, error) {
	config, err := i.config(own, func(node layout.NodeID, callee layout.ClusterID) error {
		if !want.IsZero() && node != want {
			return fmt.Errorf("%w: the certificate belongs to node %s", ErrWrongNode, node)
		}
		return checkCluster(own, callee)
	})
	if err != nil {
		return nil, err
	}
	secured := tls.Client(&tlsbatch.Conn{Conn: conn}, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, explainHandshake(err)
	}
	return secured, nil
}

func explainHandshake(err error) error {
	var refused *tls.CertificateVerificationError
	var plain tls.RecordHeaderError
	switch {
	case errors.As(err, &refused):
		return &peerError{text: "the node's certificate was not issued with this cluster secret: " + err.Error(), err: ErrUnauthorized}
	case errors.As(err, &plain):
		return &peerError{text: "the address does not accept TLS; check that it is the peer port and that peer_tls is the same on both nodes", err: ErrUnreachable}
	}
	for _, own := range []error{ErrWrongNode, ErrWrongCluster, ErrUnauthorized} {
		if errors.Is(err, own) {
			return &peerError{text: err.Error(), err: own}
		}
	}
	return err
}
