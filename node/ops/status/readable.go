package status

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
)

// confirmTimeout limits how long a status looks for an unreadable part.
const confirmTimeout = 500 * time.Millisecond

// confirmUnreadable corrects what s says about unreadable data. The counts in s assume that a moving slot needs all
// its drives, and that an online drive has all its chunks. They stay as they are if there is no answer in time.
func (cl *Cluster) confirmUnreadable(ctx context.Context, s *admin.Status, view *layout.View, nodes []admin.Node) {
	at := slices.IndexFunc(s.Margins.BySpare, func(c admin.SpareCount) bool { return c.Spare < 0 })
	unreadable, unprotected := &s.Margins.BySpare[at], &s.Margins.BySpare[at+1]
	if unreadable.Parts == 0 && !damageMeetsOutage(view, nodes) && plan.WithoutIncomplete(view, nodes).GroupsBySpare()[-1] == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	facts, err := cl.facts(ctx, view, nodes)
	if err != nil || len(facts.Tallies) == 0 {
		return
	}
	switch outlook, err := facts.Without(ctx, safety.Loss{}); {
	case err != nil:
	case outlook.AllReadable && !s.PartsUncounted:
		s.Groups.WithoutMargin, s.Groups.Unreadable = s.Groups.WithoutMargin+s.Groups.Unreadable, 0
		unprotected.Groups, unreadable.Groups = unprotected.Groups+unreadable.Groups, 0
		unprotected.Parts, unreadable.Parts = unprotected.Parts+unreadable.Parts, 0
	case outlook.Recoverable > unreadable.Parts: // the others are reported as lost objects
		unprotected.Parts = max(unprotected.Parts-(outlook.Recoverable-unreadable.Parts), 0)
		unreadable.Parts = outlook.Recoverable
	}
}

func damageMeetsOutage(view *layout.View, nodes []admin.Node) bool {
	damaged := slices.ContainsFunc(nodes, func(n admin.Node) bool {
		return slices.ContainsFunc(n.Stores, func(d admin.Store) bool { return d.DamagedChunks > 0 })
	})
	return damaged && view.Unreached() > 0
}
