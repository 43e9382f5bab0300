package topology

import (
	"bytes"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// Topology is a snapshot of the cluster's nodes, drives and placement groups.
type Topology struct {
	Cluster     layout.ClusterID
	Classes     []layout.Class // sorted by name; a class selects the erasure coding scheme for new parts
	Members     []Member       // the nodes, sorted by ID
	Stores      []Drive        // the drives, sorted by ID
	Groups      []layout.Group
	DriveStates []DriveState // drive states, sorted by drive ID; a drive without an entry is in service (DriveIn)
}

// Scheme returns the erasure coding scheme for new parts. It is zero until the placement groups have been created.
func (t Topology) Scheme() layout.Scheme {
	return t.Class(layout.StandardClass).Scheme
}

// Class returns the class with the given name, or the zero Class if there is none.
func (t Topology) Class(name string) layout.Class {
	for _, c := range t.Classes {
		if c.Name == name {
			return c
		}
	}
	return layout.Class{}
}

// TopologyVersion returns a counter that increases with every change of the topology.
func (m *Machine) TopologyVersion() uint64 { return m.Meta.TopologyVersion }

// Topology returns a copy of the current topology.
func (m *Machine) Topology(cluster layout.ClusterID) Topology {
	groups := slices.Clone(m.Groups)
	for i, g := range groups {
		groups[i].Old = m.IsOld(g)
	}
	return Topology{
		Cluster:     cluster,
		Classes:     m.allClasses(),
		Members:     slices.SortedFunc(maps.Values(m.Members), func(a, b Member) int { return bytes.Compare(a.ID[:], b.ID[:]) }),
		Stores:      slices.SortedFunc(maps.Values(m.Drives), func(a, b Drive) int { return bytes.Compare(a.ID[:], b.ID[:]) }),
		Groups:      groups,
		DriveStates: slices.SortedFunc(maps.Values(m.DriveStates), func(a, b DriveState) int { return bytes.Compare(a.Drive[:], b.Drive[:]) }),
	}
}
