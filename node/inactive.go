package node

import "github.com/partstore/partstore/node/admin"

// inactiveSettings names no setting if the registry is unusable, which other findings report.
func (n *Node) inactiveSettings() (all admin.InactiveSettings) {
	settings, _ := n.registry.InactiveSettings()
	all.Count = len(settings)
	for _, s := range settings[:min(len(settings), admin.NamedInactiveSettings)] {
		all.First = append(all.First, admin.InactiveSetting{Bucket: s.Bucket, Setting: string(s.Setting)})
	}
	return all
}
