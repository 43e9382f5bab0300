package health

import (
	"path"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func nodesOnDisks(s *admin.Sharing) (nodes []admin.NodeRef) {
	for _, disk := range s.Disks {
		for _, d := range disk.Drives {
			if !slices.Contains(nodes, d.Node) {
				nodes = append(nodes, d.Node)
			}
		}
	}
	return nodes
}

// hardware is what the fault tolerance needs to know of the nodes. In the zero value, nothing is shared.
type hardware struct {
	layout.Hardware
	dataDisks        map[layout.NodeID]string
	mirrorOnDataDisk bool
	hostSpansZones   bool
}

func hardwareOf(nodes []admin.Node) hardware {
	h := hardware{Hardware: layout.Hardware{Disks: map[layout.DriveID]string{}, Hosts: map[layout.NodeID]string{}}, dataDisks: map[layout.NodeID]string{}}
	for _, n := range nodes {
		h.Hosts[n.ID], h.dataDisks[n.ID] = n.Host, n.DataVolume.Disk
		for _, s := range n.Stores {
			h.Disks[s.ID] = s.Volume.Disk
			if n.Mirror != "" && path.Dir(n.Mirror) == path.Clean(s.Dir) && s.Volume.Disk != "" && s.Volume.Disk == n.DataVolume.Disk {
				h.mirrorOnDataDisk = true
			}
		}
	}
	for _, same := range admin.WithSameKey(nodes, admin.HostInUse) {
		h.hostSpansZones = h.hostSpansZones || slices.ContainsFunc(same, func(n admin.Node) bool { return n.Zone != same[0].Zone })
	}
	return h
}
