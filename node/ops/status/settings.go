package status

import (
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clusterconfig"
)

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
