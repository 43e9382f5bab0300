package fleetsim

import (
	"maps"
	"math/bits"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// slotSet has one bit for each slot of a group.
type slotSet uint64

// tolerance returns the widest failure that a group with these holders survives, and of how many nodes.
// A failure loses a slot if it takes its holder, or all copies of some of its data.
func (c *cluster) tolerance(holders []layout.DriveID, data []slot, scheme layout.Scheme) (level layout.Level, nodes int) {
	if data == nil {
		data = make([]slot, len(holders))
	}
	losses := func(domain func(*drive) any) []slotSet {
		lost := map[any]slotSet{}
		for i, id := range holders {
			lost[domain(c.byID[id])] |= 1 << i
			for _, p := range data[i] {
				if len(p.on) > 0 && !slices.ContainsFunc(p.on, func(d *drive) bool { return domain(d) != domain(p.on[0]) }) {
					lost[domain(p.on[0])] |= 1 << i
				}
			}
		}
		return slices.Collect(maps.Values(lost))
	}
	byNode, byZone, parity := losses(func(d *drive) any { return d.node }), losses(func(d *drive) any { return d.node.zone }), int(scheme.Parity)
	for nodes < len(byNode) && survives(byNode, nodes+1, 0, parity) {
		nodes++
	}
	switch {
	case nodes == 0:
		return layout.LevelDrive, 0
	case !survives(byZone, 1, 0, parity):
		return layout.LevelNode, nodes
	}
	return layout.LevelZone, nodes
}

// survives reports whether at most parity slots are lost after any n more of the domains have failed. A slot
// that is moving between two failed domains is lost once.
func survives(domains []slotSet, n int, lost slotSet, parity int) bool {
	if bits.OnesCount64(uint64(lost)) > parity {
		return false
	}
	for i := 0; n > 0 && i < len(domains); i++ {
		if !survives(domains[i+1:], n-1, lost|domains[i], parity) {
			return false
		}
	}
	return true
}
