package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/repair"
)

// What operators ask, and what they decide, is judged by what is left: a View in
// which the stores that would go are not alive.

// margin is how many more stores the worst group could lose and still be read, and
// how many groups cannot be read any more.
func margin(left *layout.View) (worst, unreadable int) {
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
func spareChunks(left *layout.View, l layout.Layout) int {
	group, _ := left.GroupOf(l)
	if len(l.Slots) == 0 || l.DurableCount()-int(l.Scheme.Data) >= int(group.Scheme.Parity) {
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

// unhealed names the nodes that are left and lack chunks, whatever the records say.
func unhealed(left *layout.View, nodes []admin.Node) (problems []string) {
	for _, node := range nodes {
		stays := slices.ContainsFunc(node.Stores, func(s admin.Store) bool { return left.Stores[s.ID].Alive })
		if stays && node.Heal != nil && node.Heal.Left > 0 {
			problems = append(problems, fmt.Sprintf("%d chunks on node %s are missing and not healed yet", node.Heal.Left, node.Name))
		}
	}
	return problems
}

// partRecords is what the operator's questions about parts need of the registry.
type partRecords interface {
	AllParts(after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, error)
	Garbage(after *metadata.Garbage, limit int) ([]metadata.Garbage, error)
}

// planPage is how many part rows a plan looks at together.
const planPage = 1024

// eachPart calls do with every part whose chunks are not garbage.
func eachPart(ctx context.Context, records partRecords, do func(metadata.OwnedPart)) error {
	discarded, err := repair.ReadDiscards(records.Garbage)
	if err != nil {
		return err
	}
	for last := (*metadata.OwnedPart)(nil); ; {
		page, err := records.AllParts(last, planPage)
		if err = errors.Join(err, ctx.Err()); err != nil || len(page) == 0 {
			return err
		}
		for _, p := range page {
			if !discarded.Has(p) {
				do(p)
			}
		}
		last = &page[len(page)-1]
	}
}
