package repair

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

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
		s := sick{part: p, index: i, group: group.ID, epoch: group.Epoch, moved: group.Unsettled(slot)}
		for j, slot := range l.Slots {
			if j != i && l.IsDurable(j) && view.Stores[group.Slots[slot]].Alive {
				s.good++
			}
		}
		list = append(list, s)
	}
	return list
}

// healAll heals chunks, those first whose part has the fewest others left. Then it follows the
// order in which the parts were written, which is also their order on the drives.
func (h *Healer) healAll(ctx context.Context, list []sick, a *arrivals, healed *Healed) error {
	if len(list) > 0 {
		h.healing.Add(1)
		defer h.healing.Add(-1)
	}
	slices.SortStableFunc(list, func(a, b sick) int {
		return cmp.Or(
			cmp.Compare(a.good-int(a.part.Layout.Scheme.Data), b.good-int(b.part.Layout.Scheme.Data)),
			a.part.Modified.Compare(b.part.Modified),
		)
	})
	var mu sync.Mutex // of a and healed
	workers, work := errgroup.WithContext(ctx)
	room := semaphore.NewWeighted(int64(h.cfg.AtOnce) * wholeTurn)
	for _, s := range list {
		y := yielding{weight: h.weight(s, false)}
		if h.canWait(s) {
			y = h.yieldingFor(work, s)
		}
		if room.Acquire(work, y.weight) != nil {
			break // the reason is a worker's, or the caller's
		}
		workers.Go(func() error {
			defer room.Release(y.weight)
			if err := h.whilePaused(work); err != nil {
				return err
			}
			began := time.Now()
			how, err := h.heal(work, s)
			if how == copied && err == nil {
				err = h.yieldAfterCopy(work, y, s.part.Layout, time.Since(began))
			}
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

// wholeTurn is one of the AtOnce chunks.
const wholeTurn = 4

// weight is how much of all turns a chunk takes: all of them if it is to be alone, or while
// clients wait for the node, unless its part would not survive another loss.
func (h *Healer) weight(s sick, alone bool) int64 {
	switch urgent := s.good <= int(s.part.Layout.Scheme.Data); {
	case alone:
	case h.cfg.Quiet():
		return turnShare(s)
	case urgent:
		return wholeTurn
	}
	return int64(h.cfg.AtOnce) * wholeTurn
}

// turnShare is the weight of a chunk if nobody is kept waiting. A small one takes less than a
// whole turn, because it spends its time waiting itself.
func turnShare(s sick) int64 {
	return min(max(1, s.part.Layout.Scheme.ChunkSize(s.part.Layout.Size)>>18), wholeTurn)
}
