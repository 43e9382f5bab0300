package repair

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// sick is a chunk of this store that is not what its record wants, or of which
// the record does not know that it is.
type sick struct {
	part  metadata.OwnedPart
	index int
	group layout.GroupID // that has the part, after any splits
	epoch uint32
	good  int  // other chunks of the part that seem to be there
	moved bool // its slot is new on this store
}

// newSick describes chunk i of a part. A chunk whose slot is still being rebuilt does not count as good.
func newSick(view *layout.View, group layout.Group, p metadata.OwnedPart, i int) sick {
	l := p.Layout
	s := sick{part: p, index: i, group: group.ID, epoch: group.Epoch, moved: group.Unsettled(l.Slots[i])}
	for j, slot := range l.Slots {
		if j != i && l.IsDurable(j) && view.Stores[group.Slots[slot]].Alive && view.Stores[group.Origin(slot)].Alive {
			s.good++
		}
	}
	return s
}

// spare is how many further failures the part survives without the chunk.
func (s sick) spare() int { return s.good - int(s.part.Layout.Scheme.Data) }

func (s sick) size() int64 { return s.part.Layout.Scheme.ChunkSize(s.part.Layout.Size) }

func (s sick) slot() slotID { return slotID{s.group, s.part.Layout.Slots[s.index]} }

// examine adds the chunks of a part that belong on this store and are not there,
// not recorded, or in doubt. It costs the drive nothing: damage is for the scrub to
// find.
func (h *Healer) examine(list []sick, p metadata.OwnedPart, healed *Healed) []sick {
	view, l := h.cfg.View(), p.Layout
	group, known := view.GroupOf(l)
	for i, slot := range l.Slots {
		if !known || group.Slots[slot] != h.cfg.Self {
			continue
		}
		healed.Chunks++
		size, found := h.cfg.Store.Size(l.Chunk(i))
		if found && size == l.Scheme.ChunkSize(l.Size) && l.IsDurable(i) && !h.doubts(l.Chunk(i)) {
			continue
		}
		list = append(list, newSick(view, group, p, i))
	}
	return list
}

// healAll heals chunks, those first whose part has the fewest others left. Then it follows the
// order in which the parts were written, which is also their order on the drives.
func (h *Healer) healAll(ctx context.Context, list []sick, a *arrivals, healed *Healed) error {
	if len(list) > 0 {
		h.healing.Add(1)
		defer h.healing.Add(-1)
		h.cfg.Pacer.passes.Add(1)
		defer h.cfg.Pacer.passes.Add(-1)
	}
	slices.SortStableFunc(list, func(a, b sick) int {
		return cmp.Or(
			cmp.Compare(a.spare(), b.spare()),
			a.part.Modified.Compare(b.part.Modified),
		)
	})
	var mu sync.Mutex // of a and healed
	workers, work := errgroup.WithContext(ctx)
	room := semaphore.NewWeighted(int64(h.cfg.AtOnce) * wholeWeight)
	ahead := prefetcher{Healer: h, list: list}
	defer ahead.wait()
	for position, s := range list {
		weight := weightOf(s.part.Layout)
		if room.Acquire(work, weight) != nil {
			break // the reason is a worker's, or the caller's
		}
		t, err := h.takeTurn(work, h.urgency(s), s.part.Layout)
		if err != nil {
			return cmp.Or(workers.Wait(), err)
		}
		ahead.reach(ctx, position)
		workers.Go(func() error {
			defer room.Release(weight)
			how, err := h.heal(work, t, s)
			t.end()
			if work.Err() != nil {
				return work.Err()
			}
			wanted := err != nil && a.needsFormers(work, s)
			mu.Lock()
			defer mu.Unlock()
			if err == nil && how == copied {
				healed.Copied++
			}
			switch {
			case errors.Is(err, errRecordChanged): // somebody replaced or deleted the part
			case err != nil:
				healed.Left++
				if wanted {
					a.incomplete(s.slot())
				}
				h.cfg.Logger.Log(ctx, levelOf(err), "chunk not healed", "chunk", s.part.Layout.Chunk(s.index), "err", err)
			case how == foundWhole:
				healed.Recorded++
			default:
				healed.Rebuilt++
				a.made.count(s, how)
			}
			return nil
		})
	}
	return cmp.Or(workers.Wait(), ctx.Err())
}

// wholeWeight is the weight of one of the AtOnce chunks.
const wholeWeight = 16

// weightOf returns the weight of a part's chunk. Smaller chunks weigh less, so that a sync
// of a spinning drive still covers many megabytes.
func weightOf(l layout.Layout) int64 {
	return min(max(1, l.Scheme.ChunkSize(l.Size)>>18), wholeWeight)
}
