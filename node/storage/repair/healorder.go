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

// This file finds the chunks that a drive has to heal, and heals them concurrently in order of urgency.

// healItem is a chunk that belongs on this drive and needs healing. It is missing, may be damaged, or is not
// recorded as durable.
type healItem struct {
	part  metadata.OwnedPart
	index int
	group layout.GroupID // the part's current placement group, after any splits
	epoch uint32
	good  int  // number of other chunks of the part that appear to be available
	moved bool // the chunk's slot is still moving to this drive
}

// newHealItem returns the healItem for chunk i of a part. Each other chunk of the part counts toward healItem.good
// if it is recorded as durable and its drive is alive. If that chunk's slot is moving, the drive that the slot
// came from must be alive too.
func newHealItem(view *layout.View, group layout.Group, p metadata.OwnedPart, i int) healItem {
	l := p.Layout
	s := healItem{part: p, index: i, group: group.ID, epoch: group.Epoch, moved: group.Unsettled(l.Slots[i])}
	for j, slot := range l.Slots {
		if j != i && l.IsDurable(j) && view.Drives[group.Slots[slot]].Alive && view.Drives[group.Origin(slot)].Alive {
			s.good++
		}
	}
	return s
}

// spare returns how many further failures the part can survive without this chunk.
func (s healItem) spare() int { return s.good - int(s.part.Layout.Scheme.Data) }

func (s healItem) size() int64 { return s.part.Layout.Scheme.ChunkSize(s.part.Layout.Size) }

func (s healItem) slot() slotID { return slotID{s.group, s.part.Layout.Slots[s.index]} }

// examine appends to list the chunks of a part that belong on this drive and are missing, have the wrong size, are
// not recorded as durable, or are marked as possibly damaged (see Doubt). It does no disk I/O. Finding other
// damage is the job of the scrub.
func (h *Healer) examine(list []healItem, p metadata.OwnedPart, healed *Healed) []healItem {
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
		list = append(list, newHealItem(view, group, p, i))
	}
	return list
}

// healAll heals the listed chunks, and adds the results to the counts in `healed`. It starts with the parts that
// have the least redundancy left. Parts with equal redundancy are healed in the order in which they were written,
// which is usually also their order on the drives.
//
// `a` tracks the slots that are moving to this drive. If a chunk cannot be healed but a former holder of its slot
// may still have it, healAll notes in `a` that this pass must not settle the slot.
func (h *Healer) healAll(ctx context.Context, list []healItem, a *arrivals, healed *Healed) error {
	if len(list) > 0 {
		h.healing.Add(1)
		defer h.healing.Add(-1)
		h.cfg.Pacer.passes.Add(1)
		defer h.cfg.Pacer.passes.Add(-1)
	}
	slices.SortStableFunc(list, func(a, b healItem) int {
		return cmp.Or(
			cmp.Compare(a.spare(), b.spare()),
			a.part.Modified.Compare(b.part.Modified),
		)
	})
	var mu sync.Mutex // guards `a` and `healed`
	workers, work := errgroup.WithContext(ctx)
	running := semaphore.NewWeighted(int64(h.cfg.AtOnce) * largeChunkWeight)
	ahead := prefetcher{Healer: h, list: list}
	defer ahead.wait()
	for position, s := range list {
		if h.hasMovedAway(s.part.Layout, s.index) {
			mu.Lock()
			a.incomplete(s.slot())
			mu.Unlock()
			continue
		}
		weight := weightOf(s.part.Layout)
		if running.Acquire(work, weight) != nil {
			break // a worker failed or ctx is done; the error is returned below
		}
		t, err := h.takeTurn(work, h.urgency(s), s.part.Layout)
		if err != nil {
			return cmp.Or(workers.Wait(), err)
		}
		ahead.reach(ctx, position)
		workers.Go(func() error {
			defer running.Release(weight)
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
			case errors.Is(err, errRecordChanged): // the part was replaced or deleted
			case errors.Is(err, errMovedAway):
				a.incomplete(s.slot())
			case err != nil:
				healed.Left++
				h.countLost(healed, s, err)
				if wanted {
					a.incomplete(s.slot())
				}
				h.cfg.Logger.Log(ctx, levelOf(err), "chunk not healed", "chunk", s.part.Layout.Chunk(s.index), "err", err)
			case how == foundIntact:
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

// largeChunkWeight is the weight of a large chunk in the semaphore that limits how many chunks are healed at once.
// That semaphore admits HealerConfig.AtOnce large chunks.
const largeChunkWeight = 16

// weightOf returns the semaphore weight of a part's chunk: 1 per 256 KiB, but at least 1 and at most
// largeChunkWeight. More small chunks than large ones can thus be healed at once. This helps because concurrent
// writes share one sync of the drive. Even with small chunks, each sync then covers many megabytes, which matters
// on a spinning drive, where syncs are slow.
func weightOf(l layout.Layout) int64 {
	return min(max(1, l.Scheme.ChunkSize(l.Size)>>18), largeChunkWeight)
}

// countLost counts a chunk that could not be healed, if that is because its part is lost.
func (h *Healer) countLost(healed *Healed, s healItem, err error) {
	if !errors.Is(err, errPartLost) {
		return
	}
	healed.Lost++
	if _, exists := h.cfg.Store.Size(s.part.Layout.Chunk(s.index)); exists {
		healed.LostDamaged++
	}
}
