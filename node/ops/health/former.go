package health

import (
	"cmp"
	"slices"

	"github.com/partstore/partstore/node/admin"
)

// Label returns the name of a node, and says so if it is a former identity.
func Label(s *admin.Status, n admin.NodeRef) string {
	return n.Name + when(slices.Contains(s.Former, n), " (former identity)")
}

func labelsOf(s *admin.Status, nodes []admin.NodeRef) string {
	labelled := slices.Clone(nodes)
	for i, n := range nodes {
		labelled[i].Name = Label(s, n)
	}
	return names(labelled)
}

func isOffline(s *admin.Status, n admin.NodeRef) bool {
	return slices.Contains(s.Down, n) || slices.Contains(s.Former, n)
}

// toRemove names a node in a command that removes it.
func toRemove(s *admin.Status, ref admin.NodeRef) string {
	shared := slices.ContainsFunc(s.Evidence.Nodes, func(n admin.Node) bool { return n.ID == ref.ID && n.NameShared }) ||
		slices.ContainsFunc(s.Former, func(n admin.NodeRef) bool { return n.Name == ref.Name })
	return cmp.Or(when(shared, ref.ID.String()), ref.Name)
}
