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

// A machine joins with one command: a token lets it ask any member for the secrets of the
// cluster and the way to the others. After that it is a node as any other, which was told
// all this by settings.

// InvitationLifetime is how long the token holds that a new cluster shows.
const InvitationLifetime = 24 * time.Hour

// Invite implements admin.Service.
func (mb *Member) Invite(_ context.Context, lifetime time.Duration) (admin.Invitation, error) {
	if err := mb.registry.Require(metadata.Version3); err != nil {
		return admin.Invitation{}, err
	}
	i, err := mb.NewInvitation(lifetime)
	if err != nil {
		return i, err
	}
	kept, _ := datadir.LoadSecrets(mb.cfg.Dir.cfg.Path) // a damaged file must not prevent a join
	i.SealingKeysInSettings = mb.cfg.Secrets.SealingKeys != kept.SealingKeys
	return i, nil
}

func (a *Agent) NewInvitation(lifetime time.Duration) (admin.Invitation, error) {
	if !a.cfg.PeerTLS && a.cfg.PeerOnLoopback {
		return admin.Invitation{}, fmt.Errorf(`%w: joining with a token needs peer_tls and a peer_listen address that the new node can reach. `+
			`This node listens on loopback; restart it with "partd serve" and the defaults of both settings`, admin.ErrRefused)
	}
	if !a.cfg.PeerTLS {
		return admin.Invitation{}, fmt.Errorf("%w: joining with a token needs peer_tls, which is off on this node; set the seeds and secrets in the new node's configuration instead", admin.ErrRefused)
	}
	i, err := peer.NewInvitation(a.cfg.Secrets.ClusterSecret, a.cfg.Now().Add(lifetime))
	self, _ := a.cfg.Calls.Gossip.Member(a.cfg.Dir.self)
	return admin.Invitation{Address: strings.TrimSuffix(self.PeerAddr(), ":"+defaultPeerPort), Token: i.String(), Until: i.Until().UTC()}, err
}

// tokenRequest is what somebody says who was invited.
type tokenRequest struct {
	// Elsewhere says that the node is not where it tells others to reach it, as seen
	// from there.
	Elsewhere bool `json:"elsewhere,omitempty"`
}

// joinDetails is what a guest gets.
type joinDetails struct {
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

// HandleInvited answers a guest.
func (a *Agent) HandleInvited(ctx context.Context, until time.Time, b []byte) ([]byte, error) {
	var g tokenRequest
	if err := json.Unmarshal(b, &g); err != nil {
		return nil, fmt.Errorf("request: %w", err)
	}
	if a.cfg.Now().After(until) {
		return nil, &peer.RemoteError{Code: refusalLate, Text: fmt.Sprintf("the join token expired at %s UTC; create a new one with \"partctl node invite\"", until.UTC().Format(time.DateTime))}
	}
	member := a.member.Load()
	if member == nil {
		return nil, &peer.RemoteError{Code: refusalWait, Text: a.WhyStarting().Error()}
	}
	err := member.registry.Require(metadata.Version3)
	if err == nil {
		_, err = member.registry.Members(ctx) // a remnant lets nobody in
	}
	if err == nil && g.Elsewhere {
		err = member.moveTo(ctx)
	}
	if err != nil {
		return nil, &peer.RemoteError{Code: refusalWait, Text: err.Error()}
	}
	self, _ := a.cfg.Calls.Gossip.Member(a.cfg.Dir.self)
	h := joinDetails{Secrets: a.cfg.Secrets, Cluster: a.cfg.Dir.Cluster(), Node: a.cfg.Dir.self, Peer: self.PeerAddr(), Gossip: a.cfg.Calls.Gossip.Port()}
	for _, m := range a.cfg.Calls.Gossip.Members() {
		if m.ID != a.cfg.Dir.self && m.Formed && m.Cluster == a.cfg.Dir.Cluster() {
			h.Seeds = append(h.Seeds, a.cfg.Calls.Gossip.Addr(m.ID))
		}
	}
	return json.Marshal(h)
}

// moveTo has a node that is alone tell others the address at which a guest has reached
// it, if it took another for its own: it started before its network, or has several. For
// that it is opened again, and returns an error.
func (mb *Member) moveTo(ctx context.Context) error {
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

var ErrMoved = errors.New("the node's address has changed")
