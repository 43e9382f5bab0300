package node

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/internal/clustersettings"
	"github.com/partstore/partstore/node/internal/ops/clusterconfig"
)

func (c *core) newClusterConfig() *clusterconfig.Service {
	return clusterconfig.New(clusterconfig.Config{
		Follower: c.follower, Calls: c.calls, Nodes: c.view.Nodes, IsAlone: c.member.IsAlone,
		SettingsFile: c.cfg.SettingsFile, Installation: c.cfg.installation(), Preview: c.previewSetting,
	})
}

// previewSetting implements clusterconfig.Config.Preview.
func (c *core) previewSetting(_ context.Context, key string, from, to *clustersettings.Values) (string, error) {
	setting, err := clustersettings.Lookup(key)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("Changing %s from %s to %s can delete data.", key, setting.Show(from), setting.Show(to)), nil
}

// catchUpSettings implements servers.Config.CatchUp. A node that serves clients has a core.
func (n *Node) catchUpSettings(ctx context.Context) error { return n.core.Load().follower.CatchUp(ctx) }

// promoteSettings implements membership.Config.BeforeJoin. The token that a new cluster prints comes from no invite.
func (n *Node) promoteSettings(ctx context.Context) error {
	_, err := n.core.Load().clusterConfig.Promote(ctx, "join token, from a new node")
	return err
}
