package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// A node that joins again with an empty data directory shares its name with its former identity. The name then means the
// current node, except in commands that remove something: those ask for the ID.

// nodePicker returns the one of all nodes that a name or an ID means.
type nodePicker func(all []admin.Node, name string) (admin.Node, error)

func pickNode(ctx context.Context, c *admin.Client, name string, pick nodePicker) (admin.Node, error) {
	list, err := c.AllNodes(ctx)
	if err != nil {
		return admin.Node{}, err
	}
	return pick(list.Nodes, name)
}

// findNodeOf returns the current node of a name, or the node with an ID.
func findNodeOf(ctx context.Context, c *admin.Client, name string) (admin.Node, error) {
	return pickNode(ctx, c, name, currentNode)
}

// unshared returns the ID of the picked node if several have the name, and otherwise the name.
func unshared(ctx context.Context, c *admin.Client, name string, pick nodePicker) (string, error) {
	if name == "" {
		return "", nil
	}
	list, err := c.AllNodes(ctx)
	if err != nil || len(nodesNamed(list.Nodes, name)) < 2 {
		return name, err
	}
	node, err := pick(list.Nodes, name)
	return node.ID.String(), err
}

func nodesNamed(all []admin.Node, name string) (named []admin.Node) {
	for _, n := range all {
		if n.ID.String() == name {
			return []admin.Node{n}
		}
		if n.Name == name {
			named = append(named, n)
		}
	}
	return named
}

// currentNode is the nodePicker that passes over former identities.
func currentNode(all []admin.Node, name string) (admin.Node, error) {
	named := nodesNamed(all, name)
	if present := admin.Present(named); len(present) > 0 {
		named = present
	}
	return onlyNode(preferring(named, isCurrent), name)
}

// isCurrent tells a node from its former identities. An earlier release does not mark them, but they are offline.
func isCurrent(n admin.Node) bool { return n.Alive || n.NameShared && !n.IsFormer() }

// hasLeft reports whether a node is offline and out of the registry, and none of its data is needed.
func hasLeft(n admin.Node) bool { return n.Retired() && n.Role == admin.RoleUnknown }

// preferring returns the items that are preferred, or all if none is.
func preferring[T any](items []T, preferred func(T) bool) []T {
	if !slices.ContainsFunc(items, preferred) {
		return items
	}
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !preferred(item) })
}

// onlyNode is the nodePicker that refuses a name that several nodes have had.
func onlyNode(all []admin.Node, name string) (admin.Node, error) {
	named := nodesNamed(all, name)
	switch len(named) {
	case 0:
		return admin.Node{}, unknownNode(name, "node of the cluster")
	case 1:
		return named[0], nil
	}
	var ids []string
	for _, n := range named {
		ids = append(ids, fmt.Sprintf("%s (%s)", n.ID, describeIdentity(n)))
	}
	return admin.Node{}, ambiguousNode(name, ids)
}

// drainedNode is like onlyNode, but accepts the name of a node that an operator has drained, once the others have left.
func drainedNode(all []admin.Node, name string) (admin.Node, error) {
	left := slices.DeleteFunc(nodesNamed(all, name), hasLeft)
	if len(left) == 1 && isDrained(left[0]) {
		return left[0], nil
	}
	return onlyNode(all, name)
}

func isDrained(n admin.Node) bool {
	states := map[string]bool{}
	for _, d := range n.Stores {
		states[d.Duty] = true
	}
	return n.Needed() == 0 && states["draining"] && !states["in"] && !states["out"]
}

func describeIdentity(n admin.Node) string {
	switch {
	case n.Alive:
		return "running node"
	case hasLeft(n):
		return "removed node"
	case n.IsFormer():
		return "former identity"
	}
	return "offline node"
}

func unknownNode(name, what string) error {
	return fmt.Errorf("%w: %q is not a %s; see \"partctl node list\"", admin.ErrNotFound, name, what)
}

func ambiguousNode(name string, ids []string) error {
	return fmt.Errorf("%w: %d nodes are named %q; use the ID: %s", errUsage, len(ids), name, strings.Join(ids, ", "))
}

// findNode returns the one of the nodes that has a name or an ID. A name may be
// that of several: the nodes that lived in one place after another.
func findNode(nodes []admin.NodeRef, want, what string) (found layout.NodeID, err error) {
	var ids []string
	for _, m := range nodes {
		if m.ID.String() == want {
			return m.ID, nil
		}
		if m.Name == want {
			found = m.ID
			ids = append(ids, m.ID.String())
		}
	}
	switch len(ids) {
	case 1:
		return found, nil
	case 0:
		return found, unknownNode(want, what)
	}
	return found, ambiguousNode(want, ids)
}
