package membership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer"
)

// A join token, called an invitation in the code, is a temporary secret that lets a machine join the cluster with
// one command. The machine presents the token to any member, and receives the cluster's secrets and the addresses
// of the other nodes. The machine then starts like a node that has those values in its configuration.
//
// This file creates tokens and serves the requests that present them. The joining machine's side is in
// tokenclient.go.

// JoinTokenLifetime is the lifetime of the join token that a node prints when it starts a new cluster.
const JoinTokenLifetime = 24 * time.Hour

// Invite creates a join token for an operator who has requested one through the admin API. The result also says
// whether this node's key-encryption keys, which encrypt the secrets in the registry, come from its settings
// rather than from its data directory.
func (mb *Member) Invite(_ context.Context, lifetime time.Duration) (admin.Invitation, error) {
	if err := mb.registry.Require(metadata.Version3); err != nil {
		return admin.Invitation{}, err
	}
	i, err := mb.NewJoinToken(lifetime)
	if err != nil {
		return i, err
	}
	kept, _ := datadir.LoadSecrets(mb.cfg.Dir.cfg.Path) // ignore the error, because a damaged secrets file must not prevent a join
	i.SealingKeysInSettings = mb.cfg.Secrets.SealingKeys != kept.SealingKeys
	return i, nil
}

// NewJoinToken creates a join token that expires after lifetime. It fails unless the setting peer_tls, which
// encrypts the connections between nodes, is on.
func (a *Agent) NewJoinToken(lifetime time.Duration) (admin.Invitation, error) {
	if !a.cfg.PeerTLS && a.cfg.PeerOnLoopback {
		return admin.Invitation{}, fmt.Errorf(`%w: joining with a token needs peer_tls and a peer_listen address that the new node can reach. `+
			`This node listens on loopback; restart it with "partd serve" and the defaults of both settings`, admin.ErrRefused)
	}
	if !a.cfg.PeerTLS {
		return admin.Invitation{}, fmt.Errorf("%w: joining with a token needs peer_tls, which is off on this node; set the seeds and secrets in the new node's configuration instead", admin.ErrRefused)
	}
	i, err := peer.NewJoinToken(a.cfg.Secrets.ClusterSecret, a.cfg.Now().Add(lifetime))
	self, _ := a.cfg.Calls.Gossip.Member(a.cfg.Dir.self)
	return admin.Invitation{Address: strings.TrimSuffix(self.PeerAddr(), ":"+defaultPeerPort), Token: i.String(), Until: i.Until().UTC()}, err
}

// tokenRequest is the request that a joining machine sends with its token.
type tokenRequest struct {
	// Elsewhere is true if the joining machine has reached this node, but has found that the address which this
	// node advertises to other nodes does not work. See adoptContactedAddress.
	Elsewhere bool `json:"elsewhere,omitempty"`
	// Knows is as in formRequest.
	Knows metadata.Version `json:"knows,omitempty"`
}

// joinDetails is the response to a tokenRequest.
type joinDetails struct {
	datadir.Secrets // the embedded field Secrets.Seeds holds the gossip addresses of the other members

	Cluster layout.ClusterID `json:"cluster,omitzero"` // zero if the responding node runs an older release
	Node    layout.NodeID    `json:"node"`
	Peer    string           `json:"peer"`        // the peer address that the responding node advertises
	Gossip  int              `json:"gossip_port"` // the responding node's gossip port
}

// These are the error codes with which HandleInvited refuses a request.
const (
	refusalExpired = "ended" // the token has expired
	refusalWait    = "wait"  // the caller should try again
	refusalTooOld  = "old"   // the caller must be upgraded
)

// HandleInvited serves a machine that has presented a valid join token, which expires at the time `until`. b is a
// tokenRequest, and the result is a joinDetails, both encoded as JSON.
func (a *Agent) HandleInvited(ctx context.Context, until time.Time, b []byte) ([]byte, error) {
	var req tokenRequest
	if err := json.Unmarshal(b, &req); err != nil {
		return nil, fmt.Errorf("request: %w", err)
	}
	if a.cfg.Now().After(until) {
		return nil, &peer.RemoteError{Code: refusalExpired, Text: fmt.Sprintf("the join token expired at %s UTC; create a new one with \"partctl node invite\"", until.UTC().Format(time.DateTime))}
	}
	member := a.member.Load()
	if member == nil {
		return nil, &peer.RemoteError{Code: refusalWait, Text: a.WhyStarting().Error()}
	}
	if err := checkRelease(req.Knows, member.registry.Version()); err != nil {
		return nil, &peer.RemoteError{Code: refusalTooOld, Text: err.Error()}
	}
	err := member.registry.Require(metadata.Version3)
	if err == nil {
		_, err = member.registry.Members(ctx) // this linearizable read fails without a quorum, and the request is then refused
	}
	if err == nil {
		err = a.cfg.BeforeJoin(ctx)
	}
	if err == nil && req.Elsewhere {
		err = member.adoptContactedAddress(ctx)
	}
	if err != nil {
		return nil, &peer.RemoteError{Code: refusalWait, Text: err.Error()}
	}
	self, _ := a.cfg.Calls.Gossip.Member(a.cfg.Dir.self)
	details := joinDetails{Secrets: a.cfg.Secrets, Cluster: a.cfg.Dir.Cluster(), Node: a.cfg.Dir.self, Peer: self.PeerAddr(), Gossip: a.cfg.Calls.Gossip.Port()}
	for _, m := range a.cfg.Calls.Gossip.Members() {
		if m.ID != a.cfg.Dir.self && m.Formed && m.Cluster == a.cfg.Dir.Cluster() {
			details.Seeds = append(details.Seeds, a.cfg.Calls.Gossip.Addr(m.ID))
		}
	}
	return json.Marshal(details)
}

// adoptContactedAddress changes the node's advertised address to the local address on which the current request
// arrived. The node may have detected the wrong address if it started before its network was up, or if it has
// several networks.
//
// It does nothing unless the node is the only member and the advertise setting is empty. If it changes the
// address, it restarts the node within its process, and returns an error that wraps ErrMoved. The joining machine
// then tries again.
func (mb *Member) adoptContactedAddress(ctx context.Context) error {
	addr, _ := ctx.Value(http.LocalAddrContextKey).(*net.TCPAddr)
	self, _ := mb.cfg.Calls.Gossip.Member(mb.cfg.Dir.self)
	if addr == nil || addr.IP.IsLoopback() || addr.IP.String() == self.Host || mb.cfg.Advertise != "" || !mb.IsAlone() {
		return nil
	}
	if err := mb.cfg.Dir.ChangeSecrets(func(s *datadir.Secrets) { s.Host = addr.IP.String() }); err != nil {
		return err
	}
	err := fmt.Errorf("%w: other nodes reach it at %s, not at %s", ErrMoved, addr.IP, self.Host)
	mb.cfg.Reopen(err)
	return err
}

// ErrMoved reports that the node has saved a new address, and must restart to advertise that address.
var ErrMoved = errors.New("the node's address has changed")
