package layout

import (
	"maps"
	"slices"
)

// Tolerance returns how many more drives, or else nodes, can fail without making a group
// unreadable, whichever they are, if no group may lose more than limit chunks. As in Survives,
// a slot that is offline or unsettled counts as lost.
func (v *View) Tolerance(limit int) (drives, nodes int) {
	counted := false
	for _, g := range v.Groups {
		if g.Ended {
			continue
		}
		up, byNode := 0, map[NodeID]int{}
		for slot, s := range g.Slots {
			if v.Stores[s].Alive && !g.Unsettled(uint8(slot)) {
				up++
				byNode[v.Stores[s].Node]++
			}
		}
		spare := max(0, min(up-int(g.Scheme.Data), limit))
		failed := nodesTolerated(slices.Collect(maps.Values(byNode)), spare)
		if !counted {
			drives, nodes, counted = spare, failed, true
		}
		drives, nodes = min(drives, spare), min(nodes, failed)
	}
	return drives, nodes
}

// nodesTolerated returns how many nodes can fail, whichever they are, if so many slots may be lost.
// It sorts slotsByNode.
func nodesTolerated(slotsByNode []int, spare int) (nodes int) {
	slices.Sort(slotsByNode)
	for _, slots := range slices.Backward(slotsByNode) {
		if spare -= slots; spare < 0 {
			break
		}
		nodes++
	}
	return nodes
}
