package node

import (
	"cmp"
	"context"
	"errors"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/membership"
	"github.com/partstore/partstore/node/peer"
)

// Accept presents a join token to the node at address, and returns the secrets and seeds of that node's cluster.
// To join the cluster, set Config.Invitation to the result. address is a host or a URL, with an optional port that
// defaults to the peer port, 7071.
func Accept(ctx context.Context, address, token string) (*datadir.Secrets, error) {
	return membership.Accept(ctx, address, token)
}

// InvitingCluster presents a join token to the node at address, and returns the ID of that node's cluster. The ID
// is zero if that node runs an older release that does not report it.
//
// Use it to tell a cluster that was restored from a backup from the original cluster. They have different IDs but
// the same cluster secret, so Config.IssuedToken accepts the tokens of both.
func InvitingCluster(ctx context.Context, address, token string) (layout.ClusterID, error) {
	return membership.InvitingCluster(ctx, address, token)
}

// IssuedToken reports whether a join token was made with the cluster secret of the node that c configures. It
// ignores whether the token has expired, and contacts no node.
func (c Config) IssuedToken(token string) (bool, error) {
	given, err := peer.ParseInvitation(token)
	if err != nil {
		return false, err
	}
	if c, _, err = c.withSecrets(); err != nil {
		return false, err
	}
	if c.ClusterSecret == "" {
		return false, cmp.Or(missingSecrets(c.DataDir), errors.New("cluster_secret is not set"))
	}
	own, err := peer.NewInvitation(c.ClusterSecret, given.Until())
	return own == given, err
}
