package peer

import (
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"

	"github.com/partstore/partstore/internal/layout"
)

// authScheme is the first word of the Authorization header. Its number is the version of the header's format.
const authScheme = "Partstore-1"

// deriveToken derives a token from the cluster secret. Requests carry this token, so that the secret itself, which
// also encrypts gossip, is not sent with them.
func deriveToken(secret string) (string, error) {
	key, err := hkdf.Key(sha256.New, []byte(secret), nil, "partstore peer token 1", 32)
	return hex.EncodeToString(key), err
}

// credentials are the contents of the Authorization header of every request: the caller's cluster, the calling
// node, the intended node, and the token that proves knowledge of the cluster secret.
type credentials struct {
	cluster  layout.ClusterID // zero if the caller has not joined a cluster yet
	from, to layout.NodeID    // the calling node and the intended node; `to` is zero if the caller knows only an address
	token    string
}

func (c credentials) header() string {
	return strings.Join([]string{authScheme, c.cluster.String(), c.from.String(), c.to.String(), c.token}, " ")
}

func parseCredentials(header string) (c credentials, err error) {
	fields := strings.Split(header, " ")
	if len(fields) != 5 || fields[0] != authScheme {
		return c, fmt.Errorf("%w: expected credentials of scheme %s", ErrUnauthorized, authScheme)
	}
	c.token = fields[4]
	if c.cluster, err = layout.ParseClusterID(fields[1]); err != nil {
		return c, fmt.Errorf("%w: %w", ErrUnauthorized, err)
	}
	if c.from, err = layout.ParseNodeID(fields[2]); err != nil {
		return c, fmt.Errorf("%w: %w", ErrUnauthorized, err)
	}
	if c.to, err = layout.ParseNodeID(fields[3]); err != nil {
		return c, fmt.Errorf("%w: %w", ErrUnauthorized, err)
	}
	return c, nil
}

// accessRule relaxes the checks of Server.admit for one HTTP route. With the zero value, admit makes all checks.
type accessRule struct {
	anyNode   bool // the caller may omit the ID of the intended node
	formation bool // the caller need not have joined a cluster yet
}

// admit checks the credentials of an incoming request, and returns the ID of the calling node.
func (s *Server) admit(r *http.Request, access accessRule) (layout.NodeID, error) {
	c, err := parseCredentials(r.Header.Get("Authorization"))
	if err != nil {
		return layout.NodeID{}, err
	}
	if r.TLS != nil {
		if err := c.matchCertificate(*r.TLS); err != nil {
			return layout.NodeID{}, err
		}
	}
	if subtle.ConstantTimeCompare([]byte(c.token), []byte(s.token)) != 1 {
		return layout.NodeID{}, ErrUnauthorized
	}
	if c.from.IsZero() {
		return layout.NodeID{}, fmt.Errorf("%w: the caller has no node ID", ErrUnauthorized)
	}
	if c.to != s.cfg.Self && (!c.to.IsZero() || !access.anyNode) {
		return layout.NodeID{}, fmt.Errorf("%w: this is node %s, not %s", ErrWrongNode, s.cfg.Self, c.to)
	}
	own := s.cfg.Cluster()
	if c.cluster.IsZero() && !access.formation {
		return layout.NodeID{}, fmt.Errorf("%w: the caller has not joined a cluster yet", ErrWrongCluster)
	}
	return c.from, checkCluster(c.cluster, own)
}

// checkCluster returns nil if the caller is in the same cluster as the callee, or has not joined a cluster yet.
func checkCluster(caller, callee layout.ClusterID) error {
	if caller.IsZero() || caller == callee {
		return nil
	}
	return fmt.Errorf("%w: the caller is in cluster %s and this node in cluster %s (zero means none)", ErrWrongCluster, caller, callee)
}
