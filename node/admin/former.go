package admin

import (
	"cmp"
	"slices"
)

// IsFormer reports whether n is the former identity of a node that has joined again under the same name.
func (n Node) IsFormer() bool { return !n.Successor.IsZero() }

func SplitFormer(nodes []Node) NodeList {
	l := NodeList{Nodes: make([]Node, 0, len(nodes))}
	for _, n := range nodes {
		if n.IsFormer() {
			l.Former = append(l.Former, n)
		} else {
			l.Nodes = append(l.Nodes, n)
		}
	}
	return l
}

// Machines is like Present, but shows the drives that a former identity still needs as those of its successor. The result is
// only for display.
func Machines(all []Node) []Node {
	l := SplitFormer(Present(all))
	for _, former := range l.Former {
		if i := slices.IndexFunc(l.Nodes, func(n Node) bool { return n.ID == former.Successor }); i >= 0 {
			l.Nodes[i].Stores = append(l.Nodes[i].Stores, slices.DeleteFunc(former.Stores, Store.Retired)...)
		}
	}
	return l.Nodes
}

// Label returns the name of a node, and says so if it is a former identity.
func (s *Status) Label(n NodeRef) string {
	return n.Name + when(slices.Contains(s.Former, n), " (former identity)")
}

func (s *Status) labels(nodes []NodeRef) string {
	labelled := slices.Clone(nodes)
	for i, n := range nodes {
		labelled[i].Name = s.Label(n)
	}
	return names(labelled)
}

func (s *Status) isOffline(n NodeRef) bool {
	return slices.Contains(s.Down, n) || slices.Contains(s.Former, n)
}

// cannotVote reports whether a voter has no working copy of the registry.
func (s *Status) cannotVote(n NodeRef) bool {
	return slices.Contains(s.Faulty, n) || slices.Contains(s.Former, n)
}

// toRemove names a node in a command that removes it.
func (s *Status) toRemove(ref NodeRef) string {
	shared := slices.ContainsFunc(s.evidence.Nodes, func(n Node) bool { return n.ID == ref.ID && n.NameShared }) ||
		slices.ContainsFunc(s.Former, func(n NodeRef) bool { return n.Name == ref.Name })
	return cmp.Or(when(shared, ref.ID.String()), ref.Name)
}
