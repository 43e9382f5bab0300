package nodebackup

import (
	"slices"
	"time"
)

// describeNodes puts the settings of the nodes that responded into the manifest. A cluster is restored with the
// settings of its new machines, so it can do without those of the old ones.
func (b *creation) describeNodes() error {
	m := b.manifest
	m.Node = b.source.Node
	addUnitFiles(&m.Node, slices.ContainsFunc(m.Node.Drives, isLocal))
	if err := m.parseNode(); err != nil {
		return err
	}
	m.NodeName = m.identity.Name
	b.result.Warnings = append(b.result.Warnings, b.source.Warnings...)
	if !b.source.Cluster {
		for _, why := range m.Node.Unreadable {
			m.Omissions = append(m.Omissions, "the settings in the backup are incomplete: "+why)
		}
		return nil
	}
	m.Nodes = 1 + len(b.source.Others) + len(b.source.Offline)
	for _, other := range b.source.Others {
		m.Others = append(m.Others, OtherNode{Name: other.Name, AsOf: time.Now().UTC(), Node: other.Node})
	}
	for _, n := range m.members() {
		for _, why := range n.Node.Unreadable {
			b.warn("the settings of %s in the backup are incomplete: %s", n.Name, why)
		}
	}
	return nil
}

// keepOfflineSettings takes the settings of the nodes that did not respond from the last backup.
func (b *creation) keepOfflineSettings() {
	if b.last == nil {
		return
	}
	earlier := b.last.members()
	for _, offline := range b.source.Offline {
		if i := slices.IndexFunc(earlier, func(n OtherNode) bool { return n.Name == offline.Name }); i >= 0 {
			b.manifest.Others = append(b.manifest.Others, earlier[i])
			b.warn("the backup keeps the settings that %s had at %s", offline.Name, earlier[i].AsOf.Format(time.RFC3339))
		}
	}
}

// members returns all nodes whose settings the backup has.
func (m *Manifest) members() []OtherNode {
	return append([]OtherNode{{Name: m.NodeName, AsOf: m.Created, Node: m.Node}}, m.Others...)
}

// checkDestination also considers the other nodes, because partctl may run on the machine of one.
func (s *source) checkDestination(path string) (Destination, error) {
	var dirs []string
	for _, drive := range s.Node.Drives {
		dirs = append(dirs, drive.Dir)
	}
	for _, other := range s.Others {
		for _, drive := range other.Node.Drives {
			if isLocal(drive) {
				dirs = append(dirs, drive.Dir, other.Node.DataDir)
			}
		}
	}
	return CheckDestination(path, s.Node.DataDir, dirs)
}
