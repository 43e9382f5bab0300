package repair

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// This file completes the move of a slot, a position in a placement group, to this drive. After the slot is
// reassigned, it is "unsettled": its chunks may still be only on the drives that held it before, its former
// holders. The new drive's Healer scans all part records and heals the missing chunks as usual, copying them from
// a former holder where it can. It then records the slot as settled. The former holders delete their copies later;
// see movedchunks.go.

// slotID identifies a slot of a placement group.
type slotID struct {
	group layout.GroupID
	slot  uint8
}

// unsettled returns the slots that are moving to this drive. Each slot is mapped to the epoch of its move. The
// epoch is a counter of the group that increases with each reassignment, so it distinguishes this move from a
// later move of the same slot.
func (h *Healer) unsettled() map[slotID]uint32 {
	var slots map[slotID]uint32
	for _, g := range h.cfg.View().Groups {
		for slot := range g.Moves {
			if g.Unsettled(uint8(slot)) && g.Slots[slot] == h.cfg.Self {
				if slots == nil {
					slots = map[slotID]uint32{}
				}
				slots[slotID{g.ID, uint8(slot)}] = g.Moves[slot].Epoch
			}
		}
	}
	return slots
}

var errMovedAway = errors.New("the chunk's slot was assigned to another drive")

// hasMovedAway reports whether the slot of chunk i is now assigned to another drive.
func (h *Healer) hasMovedAway(l layout.Layout, i int) bool {
	group, known := h.cfg.View().GroupOf(l)
	return known && group.Slots[l.Slots[i]] != h.cfg.Self
}

// slotWriter fails with errMovedAway once the slot of its chunk is assigned to another drive.
type slotWriter struct {
	next         erasure.BlockWriter
	hasMovedAway func() bool
}

func (w slotWriter) WriteBlock(block []byte) error {
	if err := w.next.WriteBlock(block); err != nil {
		return err
	}
	if w.hasMovedAway() { // checked afterwards, because a write can wait long for bandwidth
		return errMovedAway
	}
	return nil
}

// arrivals is the state that one healing pass keeps about moved slots. It holds the slots that the pass may
// settle, and the strays: the chunks on this drive that now belong on other drives.
type arrivals struct {
	*Healer
	// slots that this pass may still settle, with their epochs; initially all that are moving to this drive
	waiting map[slotID]uint32
	strays  []stray
	made    causes
}

func (h *Healer) arriving() *arrivals { return &arrivals{Healer: h, waiting: h.unsettled()} }

// incomplete prevents this pass from settling a slot.
func (a *arrivals) incomplete(id slotID) { delete(a.waiting, id) }

// needsFormers reports whether a chunk that could not be healed must keep its slot unsettled. It returns false if
// all former holders confirm that they lack the chunk, or if the only copy is on a dead drive. Waiting would not
// help in those cases. Without these exceptions, a lost part would keep its slots unsettled forever.
func (a *arrivals) needsFormers(ctx context.Context, s healItem) bool {
	if a.onlyCopyIsDead(ctx, s.part.Layout) {
		return false
	}
	formers := a.cfg.Formers(s.part.Layout, s.index)
	return len(formers) == 0 || slices.ContainsFunc(formers, func(former chunkstore.Store) bool {
		_, err := former.Stat(ctx, s.part.Layout.Chunk(s.index))
		return !errors.Is(err, chunkstore.ErrNotFound)
	})
}

// onlyCopyIsDead reports whether a part was stored without redundancy, and its only copy was on a drive that is
// now dead. That is the case if the part's group has one data shard, all slots but the first are empty, and all
// former holders of the first slot are offline and have been marked dead by an operator.
//
// If such a drive returns after all, its Healer reports its chunks to the registry, and the slot becomes unsettled
// again (see reportStray).
func (a *arrivals) onlyCopyIsDead(ctx context.Context, l layout.Layout) bool {
	view := a.cfg.View()
	g, known := view.GroupOf(l)
	if !known || g.Scheme.Data != 1 || len(g.Formers(0)) == 0 {
		return false
	}
	for slot := 1; slot < len(g.Slots); slot++ {
		if !g.Slots[slot].IsZero() { // the group has, or is getting, a second copy
			return false
		}
	}
	t, err := a.cfg.Topology(ctx)
	return err == nil && !slices.ContainsFunc(g.Formers(0), func(s layout.DriveID) bool {
		return view.Drives[s].Alive || t.DriveState(s).State != metadata.DriveDead
	})
}

// settle records the slots in a.waiting as settled. This is safe for two reasons. The pass began after the slots
// were reassigned, so it has seen every record that existed at that time. And since the reassignment, the registry
// has accepted no record that references a chunk on a former holder.
func (a *arrivals) settle(ctx context.Context, healed *Healed) {
	for id, epoch := range a.waiting {
		err := a.cfg.Records.SettleSlot(ctx, metadata.SettledSlot{Group: id.group, Slot: id.slot, Epoch: epoch})
		switch {
		case err == nil:
			healed.Settled++
		case !errors.Is(err, metadata.ErrSlotChanged): // ErrSlotChanged: the slot has been reassigned since the pass began
			a.cfg.Logger.Log(ctx, levelOf(err), "cannot record that a slot has finished moving; will retry", "group", id.group, "slot", id.slot, "err", err)
		}
	}
}

// copy copies chunk i of a part from another drive to this one. It always reads the copy back, because the other
// drive will delete the original.
func (h *Healer) copy(ctx context.Context, t *turn, l layout.Layout, i int, from chunkstore.Store, start createFunc) error {
	r, err := h.open(func(first, count int64) (chunkstore.Reader, error) {
		return from.Open(ctx, l.Chunk(i), first, count)
	}, 0, -1)
	if err != nil {
		return err
	}
	defer r.Close()
	info, err := from.Stat(ctx, l.Chunk(i)) // called after Open, whose read-ahead may have cached the metadata that Stat reads
	if err != nil {
		return err
	}
	err = h.write(ctx, t, l, i, start, movedPerByte(l.Scheme, true), func(begin beginFunc) error {
		w, err := begin(info.Label)
		if err != nil {
			return err
		}
		return readWhole(r, l.Chunk(i), l.Scheme.ChunkSize(l.Size), w.WriteBlock)
	})
	if err != nil {
		return err
	}
	return h.readBack.note(h.verify(ctx, l, i))
}
