package status

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clusterconfig"
)

// noteSettings keeps the settings from a node's Report. A node that is starting reports none, and serves no clients.
func (cl *Cluster) noteSettings(ctx context.Context, node layout.NodeID, r *Report) {
	profile := r.Settings
	if r.Knows < metadata.Version11 {
		profile = cl.open.ClusterConfig.ReleasedProfile(ctx, node)
	}
	cl.profiles.Store(node, profile)
}

// settingDifferences compares the settings of the nodes that are up.
func (cl *Cluster) settingDifferences(nodes []admin.Node) admin.SettingDifferences {
	var members []clusterconfig.Member
	for _, node := range nodes {
		reported, _ := cl.profiles.Load(node.ID)
		if profile, _ := reported.(*clusterconfig.Profile); profile != nil && node.Alive {
			members = append(members, clusterconfig.Member{NodeRef: node.Ref(), Profile: *profile})
		}
	}
	return cl.open.ClusterConfig.Differences(members)
}
