package topology

import (
	"bytes"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// Topology is what the registry knows of nodes, stores and groups.
type Topology struct {
	Cluster layout.ClusterID
	Classes []layout.Class // by name
	Members []Member       // by ID
	Stores  []Store        // by ID
	Groups  []layout.Group
	Duties  []Duty // by store; of those without one the duty is to be in
}

// Scheme is that of new parts; zero until there are groups, or somebody chose it.
func (t Topology) Scheme() layout.Scheme {
	return t.Class(layout.StandardClass).Scheme
}

// Class returns a class; the zero Class if there is none of that name.
func (t Topology) Class(name string) layout.Class {
	for _, c := range t.Classes {
		if c.Name == name {
			return c
		}
	}
	return layout.Class{}
}

// TopologyVersion grows with every change of the topology.
func (m *Machine) TopologyVersion() uint64 { return m.Meta.TopologyVersion }

// Topology returns a copy of the topology in the rows.
func (m *Machine) Topology(cluster layout.ClusterID) Topology {
	groups := slices.Clone(m.Groups)
	for i, g := range groups {
		groups[i].Old = m.IsOld(g)
	}
	return Topology{
		Cluster: cluster,
		Classes: m.allClasses(),
		Members: slices.SortedFunc(maps.Values(m.Members), func(a, b Member) int { return bytes.Compare(a.ID[:], b.ID[:]) }),
		Stores:  slices.SortedFunc(maps.Values(m.Stores), func(a, b Store) int { return bytes.Compare(a.ID[:], b.ID[:]) }),
		Groups:  groups,
		Duties:  slices.SortedFunc(maps.Values(m.Duties), func(a, b Duty) int { return bytes.Compare(a.Store[:], b.Store[:]) }),
	}
}
