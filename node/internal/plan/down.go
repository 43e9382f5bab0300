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

// rebuildable reports whether every part can be read from the remaining drives. Unlike faultTolerance, it counts a
// slot that is moving between two such drives, because one of them has each chunk.
func rebuildable(left *layout.View, tallies []layout.Tally) bool {
	lost := func(id layout.StoreID) bool { return !left.Stores[id].Alive }
	v := &layout.View{Stores: left.Stores}
	for _, g := range left.Groups {
		moves := slices.Clone(g.Moves)
		for slot := range moves {
			if formers := g.Formers(uint8(slot)); len(formers) > 0 && !slices.ContainsFunc(formers, lost) {
				moves[slot].Former = layout.StoreID{}
			}
		}
		g.Moves = moves
		v.Groups = append(v.Groups, g)
	}
	spare, _ := faultTolerance(v)
	spare, _ = ThinParts(v, tallies, spare, 0)
	return spare >= 0
}
