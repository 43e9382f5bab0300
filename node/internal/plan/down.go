package plan

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// allDown reports whether none of the drives can be read. A fenced drive still can.
func allDown(nodes []admin.Node, drives []layout.StoreID) bool {
	return !slices.ContainsFunc(nodes, func(n admin.Node) bool {
		return slices.ContainsFunc(n.Stores, func(s admin.Store) bool {
			return s.State != admin.StoreDown && slices.Contains(drives, s.ID)
		})
	})
}
