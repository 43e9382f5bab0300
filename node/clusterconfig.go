package node

import (
	"context"

	"github.com/partstore/partstore/node/internal/ops/clusterconfig"
)

func (c *core) newClusterConfig() *clusterconfig.Service {
	return clusterconfig.New(clusterconfig.Config{
		Follower: c.follower, Calls: c.calls, Nodes: c.view.Nodes, IsAlone: c.member.IsAlone,
		SettingsFile: c.cfg.SettingsFile, Installation: c.cfg.installation(), Preview: c.newPreviewer().Preview,
	})
}

// catchUpSettings implements servers.Config.CatchUp. A node that serves clients has a core.
func (n *Node) catchUpSettings(ctx context.Context) error { return n.core.Load().follower.CatchUp(ctx) }

// promoteSettings implements membership.Config.BeforeJoin. The token that a new cluster prints comes from no invite.
func (n *Node) promoteSettings(ctx context.Context) error {
	_, err := n.core.Load().clusterConfig.Promote(ctx, "join token, from a new node")
	return err
}
