package plan

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
)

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
