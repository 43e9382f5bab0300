package maintenance

import (
	"context"
	"math"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// Awaiting counts the parts whose data has yet to be restored from a backup; see layout.AwaitsData.
type Awaiting struct {
	Parts   int64
	Bytes   int64 // as stored, without parity
	Tallies []layout.Tally
}

// AwaitingData counts the parts that await their data in this node's copy of the registry. The count never rises.
//
// It leaves out all deleted parts, because a restore could otherwise never be complete while a hold keeps them in the
// garbage queue. Unless the tallies show that no part is left, it therefore reads that whole queue.
func (r *Catalog) AwaitingData(ctx context.Context) (Awaiting, error) {
	t, _ := r.source.LocalTopology()
	if !layout.RestoredElsewhere(t.Groups) {
		return Awaiting{}, nil
	}
	if a, err := r.countAwaiting(ctx, t.Groups, 0); err != nil || a.Parts == 0 {
		return a, err
	}
	return r.countAwaiting(ctx, t.Groups, math.MaxInt)
}

func (r *Catalog) countAwaiting(ctx context.Context, groups []layout.Group, garbageLimit int) (Awaiting, error) {
	tallies, err := r.partTallies(ctx, garbageLimit)
	a := Awaiting{Tallies: slices.DeleteFunc(tallies, func(t layout.Tally) bool { return !layout.AwaitsData(groups, t.Layout) })}
	for _, t := range a.Tallies {
		a.Parts += t.Parts
		a.Bytes += t.Bytes
	}
	return a, err
}
