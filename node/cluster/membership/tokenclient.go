package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/peer/calls"
)

// Accept runs on a machine that joins a cluster with a join token, a temporary secret that an operator has created
// for that purpose. tokenserver.go has the cluster's side. Accept presents token to the member at address, which may be
// a URL. It returns the cluster's secrets and seeds (the addresses of its nodes), for use as
// node.Config.JoinToken.
//
// Accept retries for up to acceptTimeout if the member asks it to wait. Accept also checks that the member is
// reachable at the address that the member advertises to other nodes. If that check fails, Accept tells the
// member, which may then restart with a corrected address.
func Accept(ctx context.Context, address, token string) (*datadir.Secrets, error) {
	addr, err := parsePeer(address)
	if err != nil {
		return nil, err
	}
	i, err := peer.ParseJoinToken(token)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, acceptTimeout)
	defer cancel()
	var lastRefusal error // the most recent error with which the member asked this machine to try again later, or nil
	for elsewhere := false; ; {
		details, err := presentToken(ctx, i, addr, tokenRequest{Elsewhere: elsewhere})
		remote := (*peer.RemoteError)(nil)
		switch {
		case err == nil:
			if err = details.checkAdvertisedAddress(ctx, addr); err == nil {
				details.Seeds = append([]string{calls.WithPort(addr, details.Gossip)}, details.Seeds...)
				return &details.Secrets, nil
			}
			if elsewhere || lastRefusal != nil {
				return nil, err
			}
			elsewhere = true
			continue
		case errors.As(err, &remote) && remote.Code == refusalWait:
			lastRefusal, elsewhere = err, false
		case lastRefusal == nil || !errors.Is(err, peer.ErrUnreachable) && ctx.Err() == nil:
			return nil, fmt.Errorf("contact the node at %s: %w", addr, explainRefusal(err))
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return nil, fmt.Errorf("contact the node at %s: %w", addr, explainRefusal(lastRefusal))
		}
	}
}

// InvitingCluster presents a join token to the node at address, and returns the ID of that node's cluster. The ID
// is zero if the node runs an older release. The token alone does not identify the cluster, because a cluster that
// was restored from a backup has the same secret as the original.
func InvitingCluster(ctx context.Context, address, token string) (layout.ClusterID, error) {
	addr, errAddr := parsePeer(address)
	i, errToken := peer.ParseJoinToken(token)
	if err := cmp.Or(errAddr, errToken); err != nil {
		return layout.ClusterID{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, acceptTimeout)
	defer cancel()
	details, err := presentToken(ctx, i, addr, tokenRequest{})
	if err != nil {
		return layout.ClusterID{}, fmt.Errorf("contact the node at %s: %w", addr, explainRefusal(err))
	}
	return details.Cluster, nil
}

func presentToken(ctx context.Context, i peer.JoinToken, addr string, req tokenRequest) (joinDetails, error) {
	req.Knows = metadata.Known
	return calls.JSON[tokenRequest, joinDetails](ctx, req, func(ctx context.Context, b []byte) ([]byte, error) {
		return i.Accept(ctx, addr, b)
	})
}

// acceptTimeout is the timeout for a call to Accept or InvitingCluster, including retries.
const acceptTimeout = 20 * time.Second

// explainRefusal converts an error from presenting a join token into a message for the operator.
func explainRefusal(err error) error {
	var remote *peer.RemoteError
	switch {
	case errors.As(err, &remote):
		return errors.New(remote.Text)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("no response within %s; check the address and the firewall rules", acceptTimeout)
	case errors.Is(err, peer.ErrUnauthorized):
		return errors.New("the join token was rejected: it belongs to another cluster, or that node runs an older release; create a new one with \"partctl node invite\"")
	}
	return err
}

// checkAdvertisedAddress checks that the node that responded at addr is also reachable at details.Peer, the
// address that the node advertises to other nodes. It sends a formDuplicate request to details.Peer. That kind of
// request is meant for detecting duplicate nodes, and is used here because its reply contains the responder's node
// ID.
func (details joinDetails) checkAdvertisedAddress(ctx context.Context, addr string) error {
	if details.Peer == addr {
		return nil
	}
	self := layout.NewNodeID()
	peers, err := peer.NewClient(peer.ClientConfig{
		Self: self, Cluster: func() layout.ClusterID { return layout.ClusterID{} }, Secret: details.ClusterSecret, TLS: true,
		Resolve: func(layout.NodeID) (string, bool) { return details.Peer, true },
	})
	if err != nil {
		return err
	}
	defer func() { _ = peers.Close() }() // Close never fails
	reply, err := calls.JSON[formRequest, formReply](ctx, formRequest{Kind: formDuplicate, Node: self}, func(ctx context.Context, b []byte) ([]byte, error) {
		return peers.CallAddr(ctx, details.Peer, calls.Form, b)
	})
	if err == nil && reply.Process != nil && reply.Process.Node == details.Node {
		return nil
	}
	if err == nil {
		err = errors.New("a different node responds at that address")
	}
	host, _, _ := net.SplitHostPort(addr) // addr is valid, because it has been dialed
	return fmt.Errorf("the node at %s advertises the address %s, which does not reach it from this machine (%w); restart that node with --advertise %s", addr, details.Peer, err, host)
}

// parsePeer converts the address of a node's peer listener to host:port form. The address may omit the port, and
// may be written as a URL.
func parsePeer(address string) (string, error) {
	if _, rest, ok := strings.Cut(address, "://"); ok {
		address = strings.TrimSuffix(rest, "/")
	}
	u, err := url.Parse("//" + address)
	if err != nil || u.Hostname() == "" || u.Host != address {
		return "", fmt.Errorf("invalid address %q; use a host such as 10.0.0.1 or node1.example.com:%s", address, defaultPeerPort)
	}
	port := cmp.Or(u.Port(), defaultPeerPort)
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", fmt.Errorf("port of %q: %w", address, err)
	}
	return net.JoinHostPort(u.Hostname(), port), nil
}

// defaultPeerPort is the port in the default value of the peer_listen setting.
const defaultPeerPort = "7071"
