package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// The functions in this file evaluate an operator's question or decision by what would remain. Their parameter
// left is a layout.View in which the drives that would be removed or stopped are not alive.

// faultTolerance returns how many more drives the worst group could lose and still be readable, and how many
// groups are unreadable.
func faultTolerance(left *layout.View) (worst, unreadable int) {
	counted := false
	for _, g := range left.Groups {
		if g.Ended {
			continue
		}
		spare := settledSpare(left, g)
		if !counted || spare < worst {
			worst, counted = spare, true
		}
		if spare < 0 {
			unreadable++
		}
	}
	return worst, unreadable
}

// settledSpare is how many more stores a group could lose, not counting slots on their way.
func settledSpare(left *layout.View, g layout.Group) int {
	spare := -int(g.Scheme.Data)
	for slot, store := range g.Slots {
		if left.Stores[store].Alive && !g.Unsettled(uint8(slot)) {
			spare++
		}
	}
	return spare
}

// endangers reports whether a group would survive no further loss. A store that drains
// serves until others have its chunks, so a whole group stays whole, whatever its parity.
func endangers(now, left *layout.View, drains bool) bool {
	return slices.ContainsFunc(left.Groups, func(g layout.Group) bool {
		staysWhole := drains && (now.Spare(g) == int(g.Scheme.Parity) || g.Old && g.HasEmpty() && now.Spare(g) == 0)
		return !g.Ended && !staysWhole && settledSpare(left, g) < 1
	})
}

// spareChunks is how many more chunks of a part than it takes to read it are
// durable, and on stores that are left; negative: it cannot be read. It looks only at
// parts that lack a chunk by their records: it was not durable when the part was
// committed, and has not been healed. All others survive as much as their groups.
func spareChunks(left *layout.View, group layout.Group, l layout.Layout) int {
	if l.DurableCount()-int(l.Scheme.Data) >= int(group.Scheme.Parity) {
		return int(group.Scheme.Parity)
	}
	spare := -int(l.Scheme.Data)
	for i, slot := range l.Slots {
		if l.IsDurable(i) && int(slot) < len(group.Slots) && left.Stores[group.Slots[slot]].Alive && !group.Unsettled(slot) {
			spare++
		}
	}
	return spare
}

// unhealed names the nodes that are left and lack chunks, or may lack them, whatever the records say.
func unhealed(left *layout.View, nodes []admin.Node) (problems []string) {
	for _, node := range nodes {
		stays, unchecked, missing := false, false, 0
		for _, s := range node.Stores {
			if !left.Stores[s.ID].Alive {
				continue
			}
			s.Unchecked = s.Unchecked || s.State == admin.StoreDown // the view is older or newer than nodes
			stays, unchecked = true, unchecked || s.AwaitsCheck()
			if s.LacksChunks() {
				missing += s.MissingChunks
			}
		}
		if stays && node.Heal != nil {
			missing = max(missing, node.Heal.Left)
		}
		switch {
		case missing > 0:
			problems = append(problems, fmt.Sprintf("%d chunks on node %s are missing and not healed yet", missing, node.Name))
		case unchecked && node.AppliedIndex == nil:
			problems = append(problems, fmt.Sprintf("node %s is not responding, so the state of its drives is unknown", node.Name))
		case unchecked:
			problems = append(problems, fmt.Sprintf("drives of node %s have not been compared with the registry since they came back", node.Name))
		}
	}
	return problems
}

// PartCounter counts the parts that are not garbage: PartTallies or ScanPartTallies of the registry.
type PartCounter func(context.Context) ([]layout.Tally, error)

// EachTally calls do with the parts of each current group. After a split, the numbers are shares
// and may be zero for a group that does have such a part.
func EachTally(tallies []layout.Tally, groups []layout.Group, do func(layout.Group, layout.Tally)) {
	for _, t := range tallies {
		t.Current(groups, do)
	}
}

// SlotBytes returns what the chunks in each slot take up.
func SlotBytes(tallies []layout.Tally, groups []layout.Group) layout.SlotBytes {
	bytes := layout.NewSlotBytes(groups)
	for _, t := range tallies {
		bytes.Add(groups, t)
	}
	return bytes
}

// ThinParts returns the fewest spare chunks of any part, or limit if that is less, and how many
// parts have fewer than least. The parts of a split group are as safe as its worst half.
func ThinParts(left *layout.View, tallies []layout.Tally, limit, least int) (fewest int, thin int64) {
	fewest = limit
	for _, t := range tallies {
		found, parts := false, int64(0)
		t.Current(left.Groups, func(g layout.Group, share layout.Tally) {
			spare := spareChunks(left, g, share.Layout)
			if fewest = min(fewest, spare); spare < least {
				found, parts = true, parts+share.Parts
			}
		})
		if found {
			thin += max(parts, 1)
		}
	}
	return fewest, thin
}

// AsReported returns a view in which the drives that nodes lists as down are down too. A drive can come
// back between the two, and nothing is known then about whether it has its chunks.
func AsReported(view *layout.View, nodes []admin.Node) *layout.View {
	v := *view
	v.Stores = maps.Clone(view.Stores)
	for _, node := range nodes {
		for _, s := range node.Stores {
			if s.State == admin.StoreDown {
				v.Stores[s.ID] = layout.StoreState{ID: s.ID, Node: node.ID}
			}
		}
	}
	return &v
}
