package node

import (
	"cmp"
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer"
)

// A join token lets a new node join a cluster without being configured with the cluster's secrets. A member issues
// the token, which is derived from the cluster secret and has an expiry time. The new node presents the token to a
// member, and receives the secrets in return.

// Accept presents a join token to the node at address. It returns the secrets of that node's cluster, and the
// seeds, which are the gossip addresses through which to join. To join the cluster, set Config.JoinToken to the
// result. address is a host or a URL. Its port is optional, and defaults to 7071, the port for requests from other
// nodes.
func Accept(ctx context.Context, address, token string) (*datadir.Secrets, error) {
	return membership.Accept(ctx, address, token)
}

// InvitingCluster presents a join token to the node at address, and returns the ID of that node's cluster. The ID
// is zero if that node runs an older release that does not report the ID.
//
// Use InvitingCluster to find out whether a token is for the original cluster or for a cluster that was restored
// from its backup. Config.IssuedToken cannot tell them apart, because the two clusters have the same cluster
// secret. Their IDs differ.
func InvitingCluster(ctx context.Context, address, token string) (layout.ClusterID, error) {
	return membership.InvitingCluster(ctx, address, token)
}

// IssuedToken reports whether a join token was made with the cluster secret of the node that c configures. It
// ignores whether the token has expired, and contacts no node.
func (c Config) IssuedToken(token string) (bool, error) {
	given, err := peer.ParseJoinToken(token)
	if err != nil {
		return false, err
	}
	if c, _, err = c.withSecrets(); err != nil {
		return false, err
	}
	if c.ClusterSecret == "" {
		return false, cmp.Or(missingSecrets(c.DataDir), errors.New("cluster_secret is not set"))
	}
	own, err := peer.NewJoinToken(c.ClusterSecret, given.Until())
	return own == given, err
}
