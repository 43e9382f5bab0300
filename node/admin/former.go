package admin

import "slices"

// IsFormer reports whether n is the former identity of a node that has joined again under the same name.
func (n Node) IsFormer() bool { return !n.Successor.IsZero() }

// SplitFormer lists former identities apart from the other nodes.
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
