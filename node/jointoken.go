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

// Accept uses a join token to get the cluster's secrets and seeds from the node at an address, which may
// be a URL. The result is for Config.Invitation.
func Accept(ctx context.Context, address, token string) (*datadir.Secrets, error) {
	return membership.Accept(ctx, address, token)
}

// InvitingCluster asks the node at an address which cluster a join token is for. A restored cluster
// has the secret of the original, so IssuedToken cannot tell the two apart. The ID is zero if that
// node runs an older release.
func InvitingCluster(ctx context.Context, address, token string) (layout.ClusterID, error) {
	return membership.InvitingCluster(ctx, address, token)
}

// IssuedToken reports whether a join token, expired or not, is from the cluster of the node that c
// configures. It contacts no node.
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
