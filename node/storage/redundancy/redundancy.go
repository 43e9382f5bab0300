// Package redundancy decides whether a write is redundant enough to be acknowledged.
//
// An upload is placed when it begins, and the cluster may grow or change its scheme before the
// upload ends. The registry accepts such a part with the write quorum that it was placed with.
// This package makes sure that it has the current redundancy before the client gets its response.
package redundancy

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// lacksCopies reports whether a part has fewer durable chunks than its write quorum although
// drives for them exist. That happens if it was placed while slots of its group had no drive.
func lacksCopies(view *layout.View, l layout.Layout) bool {
	group, known := view.GroupOf(l)
	if !known || l.DurableCount() >= l.Scheme.WriteQuorum() {
		return false
	}
	drives := 0
	for _, slot := range l.Slots {
		if !group.Slots[slot].IsZero() {
			drives++
		}
	}
	return l.DurableCount() < drives
}

// hasWeakerScheme reports whether a part is in a group of an earlier scheme, and would survive
// more failures if it were placed now.
func hasWeakerScheme(view *layout.View, l layout.Layout) bool {
	group, known := view.GroupOf(l)
	if !known || !group.Old || len(l.Slots) == 0 {
		return false
	}
	today, err := layout.Place(view, l.Attempt, l.Size)
	return err == nil && (l.Scheme.Parity < today.Scheme.Parity || view.Spread(group) < view.Spread(today.Group))
}

// Exposed reports whether a part lacks copies although no slot of its group is still filling,
// so that the state of the group does not show it. An earlier release acknowledged such parts.
func Exposed(view *layout.View, l layout.Layout) bool {
	group, _ := view.GroupOf(l)
	return lacksCopies(view, l) && !slices.ContainsFunc(l.Slots, group.Filling)
}
