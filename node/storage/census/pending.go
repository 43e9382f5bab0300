package census

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// The periodic census can be minutes old. This file counts on demand what new parts have left to the healers, so
// that the status is true right after a write.

// Pending is the work that the part records leave to the healers. The numbers are estimates, but they are not zero
// while there is work.
type Pending struct {
	// Skipped counts the chunks of each drive that are not recorded as durable, except in slots that are moving.
	Skipped map[layout.DriveID]int64
	// Narrow counts the parts that have a smaller scheme than usual.
	Narrow int64
}

// recount is the result of counting on demand.
type recount struct {
	Pending
	parts   layout.Census
	tallies []layout.Tally
	began   time.Time

	records, shortfalls, topology uint64 // the registry's counters when the count began
}

// recountTimeout limits a count, which reads all parts while the registry's index is unusable.
const recountTimeout = 2 * time.Second

// Pending returns the pending work according to this node's copy of the registry, and brings Tolerance up to date
// with it. It reads nothing while no work is pending and all new parts are complete.
func (ct *Counter) Pending(ctx context.Context) (Pending, error) {
	ctx, cancel := context.WithTimeout(ctx, recountTimeout)
	defer cancel()
	ct.recounting.Lock()
	defer ct.recounting.Unlock()
	registry, view := ct.cfg.Registry, ct.cfg.View.Current()
	now := recount{parts: layout.Census{}, began: time.Now(), records: registry.Changes(), shortfalls: registry.Shortfalls(), topology: view.Topology}
	if last := ct.recounted.Load(); last != nil && last.validAt(now) {
		return last.Pending, nil
	}
	tallies, err := registry.PartTallies(ctx)
	if err != nil {
		return Pending{}, err
	}
	now.tallies = tallies
	for _, t := range tallies {
		now.parts.Add(t)
	}
	if now.Pending, err = countPending(registry, view.Groups, tallies); err != nil {
		return Pending{}, err
	}
	ct.recounted.Store(&now)
	return now.Pending, nil
}

func (r *recount) validAt(now recount) bool {
	if r.topology != now.topology || r.shortfalls != now.shortfalls {
		return false
	}
	return r.records == now.records || len(r.Skipped) == 0 && r.Narrow == 0
}

// pendingRecords is the subset of the registry's methods that countPending uses.
type pendingRecords interface {
	object.GarbageLister
	PendingParts(group layout.GroupID, slot uint8, after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, bool, error)
}

// countPending takes the numbers from the tallies, and confirms them in the index. The tallies alone are not enough:
// they can include deleted parts, which nobody heals, and can count a narrow part together with smaller parts for
// which its scheme is the usual one.
func countPending(records pendingRecords, groups []layout.Group, tallies []layout.Tally) (Pending, error) {
	p := Pending{Skipped: map[layout.DriveID]int64{}}
	index := pendingIndex{records: records, budget: pendingBudget}
	for _, t := range tallies {
		recorded := t.Layout.Group
		t.Current(groups, func(g layout.Group, share layout.Tally) {
			for chunk, slot := range t.Layout.Slots {
				holder := g.Slots[slot]
				if t.Layout.IsDurable(chunk) || holder.IsZero() || g.Unsettled(slot) {
					continue
				}
				skipped := func(l layout.Layout) bool {
					return layout.Resolve(groups, l) == g.ID && !l.IsDurable(slices.Index(l.Slots, slot))
				}
				if p.Skipped[holder] > 0 || index.lists(recorded, slot, skipped) || index.unsure {
					p.Skipped[holder] += max(share.Parts, 1)
				}
			}
		})
	}
	p.Narrow = countNarrow(&index, groups, tallies)
	return p, index.err
}

func countNarrow(index *pendingIndex, groups []layout.Group, tallies []layout.Tally) int64 {
	var estimate int64
	found := false
	for _, t := range tallies {
		if int(t.Layout.Group) >= len(groups) || layout.AwaitsData(groups, t.Layout) {
			continue
		}
		g, typical := groups[t.Layout.Group], t.Layout
		narrow := func(l layout.Layout) bool { return l.NarrowIn(g.Purpose) }
		typical.Size = t.Bytes / t.Parts
		if narrow(typical) {
			estimate += t.Parts
		} else if typical.Scheme == g.Scheme || typical.Size <= layout.SmallPartSize {
			continue // small parts have tallies of their own, which hide no larger ones
		}
		found = found || slices.ContainsFunc(typical.Slots, func(slot uint8) bool { return index.lists(g.ID, slot, narrow) })
	}
	switch {
	case found:
		return max(estimate, 1)
	case index.unsure:
		return estimate
	}
	return 0
}

// pendingBudget limits how many part records one count reads, and pendingPage is how many it reads at a time.
const pendingBudget, pendingPage = 1 << 15, 32

// pendingIndex searches the parts that the registry's index lists as needing work.
type pendingIndex struct {
	records pendingRecords
	budget  int
	unsure  bool // the index is incomplete or the budget is spent, so searches find nothing any more
	err     error
}

// lists reports whether the index lists a matching part under a slot. It ignores deleted parts.
func (x *pendingIndex) lists(group layout.GroupID, slot uint8, matches func(layout.Layout) bool) bool {
	for after := (*metadata.OwnedPart)(nil); !x.unsure && x.err == nil; {
		page, indexed, err := x.records.PendingParts(group, slot, after, pendingPage)
		x.budget -= len(page)
		x.unsure, x.err = !indexed || x.budget < 0, err
		if err != nil || len(page) == 0 {
			break
		}
		after = &page[len(page)-1]
		page, x.err = object.NewDiscardFilter(x.records).Live(page)
		if slices.ContainsFunc(page, func(p metadata.OwnedPart) bool { return matches(p.Layout) }) {
			return true
		}
	}
	return false
}
