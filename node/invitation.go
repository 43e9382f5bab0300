package node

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

// A machine joins with one command: a token lets it ask any member for the secrets of the
// cluster and the way to the others. After that it is a node as any other, which was told
// all this by settings.

// invitationLifetime is how long the token holds that a new cluster shows.
const invitationLifetime = 24 * time.Hour

// Invite implements admin.Service.
func (o operator) Invite(_ context.Context, lifetime time.Duration) (admin.Invitation, error) {
	if err := o.registry.Require(metadata.Version3); err != nil {
		return admin.Invitation{}, err
	}
	i, err := o.invite(lifetime)
	if err != nil {
		return i, err
	}
	kept, _ := datadir.LoadSecrets(o.cfg.DataDir) // a damaged file must not prevent a join
	i.SealingKeysInSettings = o.cfg.SealingKeys != kept.SealingKeys
	return i, nil
}

func (n *Node) invite(lifetime time.Duration) (admin.Invitation, error) {
	if !n.cfg.peerTLS() && isLoopback(n.cfg.PeerListen) {
		return admin.Invitation{}, fmt.Errorf(`%w: joining with a token needs peer_tls and a peer_listen address that the new node can reach. `+
			`This node listens on loopback; restart it with "partd serve" and the defaults of both settings`, admin.ErrRefused)
	}
	if !n.cfg.peerTLS() {
		return admin.Invitation{}, fmt.Errorf("%w: joining with a token needs peer_tls, which is off on this node; set the seeds and secrets in the new node's configuration instead", admin.ErrRefused)
	}
	i, err := peer.NewInvitation(n.cfg.ClusterSecret, n.cfg.Now().Add(lifetime))
	self, _ := n.gossip.Member(n.id)
	return admin.Invitation{Address: strings.TrimSuffix(self.PeerAddr(), ":"+defaultPeerPort), Token: i.String(), Until: i.Until().UTC()}, err
}

// guest is what somebody says who was invited.
type guest struct {
	// Elsewhere says that the node is not where it tells others to reach it, as seen
	// from there.
	Elsewhere bool `json:"elsewhere,omitempty"`
}

// handout is what a guest gets.
type handout struct {
	datadir.Secrets // with the gossip addresses of the other nodes

	Cluster layout.ClusterID `json:"cluster,omitzero"` // older releases leave it out
	Node    layout.NodeID    `json:"node"`
	Peer    string           `json:"peer"`        // where others reach the node that answers
	Gossip  int              `json:"gossip_port"` // at the host at which the guest has reached it
}

// Codes of refusals.
const (
	refusalLate = "ended" // the invitation
	refusalWait = "wait"  // and ask again
)

// handleInvited answers a guest.
func (n *Node) handleInvited(ctx context.Context, until time.Time, b []byte) ([]byte, error) {
	var g guest
	if err := json.Unmarshal(b, &g); err != nil {
		return nil, fmt.Errorf("request: %w", err)
	}
	if n.cfg.Now().After(until) {
		return nil, &peer.RemoteError{Code: refusalLate, Text: fmt.Sprintf("the join token expired at %s UTC; create a new one with \"partctl node invite\"", until.UTC().Format(time.DateTime))}
	}
	err := n.starting()
	if err == nil {
		err = n.registry.Require(metadata.Version3)
	}
	if err == nil {
		_, err = n.registry.Members(ctx) // a remnant lets nobody in
	}
	if err == nil && g.Elsewhere {
		err = n.moveTo(ctx)
	}
	if err != nil {
		return nil, &peer.RemoteError{Code: refusalWait, Text: err.Error()}
	}
	self, _ := n.gossip.Member(n.id)
	h := handout{Secrets: n.cfg.secrets(), Cluster: n.formation.cluster(), Node: n.id, Peer: self.PeerAddr(), Gossip: n.gossip.Port()}
	for _, m := range n.gossip.Members() {
		if m.ID != n.id && m.Formed && m.Cluster == n.formation.cluster() {
			h.Seeds = append(h.Seeds, n.gossip.Addr(m.ID))
		}
	}
	return json.Marshal(h)
}

// moveTo has a node that is alone tell others the address at which a guest has reached
// it, if it took another for its own: it started before its network, or has several. For
// that it is opened again, and returns an error.
func (n *Node) moveTo(ctx context.Context) error {
	addr, _ := ctx.Value(http.LocalAddrContextKey).(*net.TCPAddr)
	self, _ := n.gossip.Member(n.id)
	if addr == nil || addr.IP.IsLoopback() || addr.IP.String() == self.Host || n.cfg.Advertise != "" || !n.isAlone() {
		return nil
	}
	if err := n.changeSecrets(func(s *datadir.Secrets) { s.Host = addr.IP.String() }); err != nil {
		return err
	}
	err := fmt.Errorf("%w: other nodes reach it at %s, not at %s", errMoved, addr.IP, self.Host)
	select {
	case n.moved <- err:
	default: // it is about to
	}
	return err
}

var errMoved = errors.New("the node's address has changed")
