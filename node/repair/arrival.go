package repair

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// A slot that changed hands is settled by a pass of its holder over all records:
// what the pass heals anyway is what the slot lacks. The former holder lets go of
// its chunks afterwards, in a pass of its own.

// slotID names a slot of a group.
type slotID struct {
	group layout.GroupID
	slot  uint8
}

// arrivalCheck is how often a healer looks, at most, whether a slot waits for its store.
const arrivalCheck = 250 * time.Millisecond

// await returns when the next pass is due: after wait, or, if a slot
// waits for this store or there are new notes, as soon as the pause is over.
func (h *Healer) await(ctx context.Context, pause, wait time.Duration) error {
	due, done := context.WithTimeout(ctx, wait)
	defer done()
	for pause = max(pause, arrivalCheck); tick.Sleep(due, pause) == nil; pause = arrivalCheck {
		view := h.cfg.View()
		if len(h.unsettled()) > 0 {
			break
		}
		select {
		case <-due.Done():
		case <-h.notes.wake:
			return ctx.Err()
		case <-h.cfg.Changed(view.Topology):
		}
	}
	return ctx.Err()
}

// unsettled are the slots this store holds without being known to have all their
// chunks, with the epoch at which it got them.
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

// arrivals is what one pass over the records does for slots that changed hands.
type arrivals struct {
	*Healer
	waiting map[slotID]uint32 // had moved when the pass began, and lack nothing yet found
	strays  []stray
	made    causes
}

func (h *Healer) arriving() *arrivals { return &arrivals{Healer: h, waiting: h.unsettled()} }

// incomplete keeps a slot from being settled by this pass.
func (a *arrivals) incomplete(id slotID) { delete(a.waiting, id) }

// needsFormers reports whether a chunk that could not be healed may be with a former
// holder of its slot. Where none has got it, nothing is gained by asking on: a
// part that is lost would keep its slots unsettled for ever.
func (a *arrivals) needsFormers(ctx context.Context, s sick) bool {
	if a.onlyCopyIsDead(ctx, s.part.Layout) {
		return false
	}
	formers := a.cfg.Formers(s.part.Layout, s.index)
	return len(formers) == 0 || slices.ContainsFunc(formers, func(former chunkstore.Store) bool {
		_, err := former.Stat(ctx, s.part.Layout.Chunk(s.index))
		return !errors.Is(err, chunkstore.ErrNotFound)
	})
}

// onlyCopyIsDead reports whether a part with one copy was on drives that are offline and that an
// operator has marked dead. Nothing is left to wait for. If such a drive returns after all, its
// healer reports the chunks that it finds.
func (a *arrivals) onlyCopyIsDead(ctx context.Context, l layout.Layout) bool {
	view := a.cfg.View()
	g, known := view.GroupOf(l)
	if !known || g.Scheme.Data != 1 || len(g.Formers(0)) == 0 {
		return false
	}
	for slot := 1; slot < len(g.Slots); slot++ {
		if !g.Slots[slot].IsZero() { // there is, or is to be, another copy
			return false
		}
	}
	t, err := a.cfg.Topology(ctx)
	return err == nil && !slices.ContainsFunc(g.Formers(0), func(s layout.StoreID) bool {
		return view.Stores[s].Alive || t.Duty(s).State != metadata.DutyDead
	})
}

// settle records the slots that lack nothing. The pass has seen every record
// there was when they moved; later ones name no chunk that was placed before.
func (a *arrivals) settle(ctx context.Context, healed *Healed) {
	for id, epoch := range a.waiting {
		err := a.cfg.Records.SettleSlot(ctx, metadata.SettledSlot{Group: id.group, Slot: id.slot, Epoch: epoch})
		switch {
		case err == nil:
			healed.Settled++
		case !errors.Is(err, metadata.ErrSlotChanged): // else it is another store's by now, or anew
			a.cfg.Logger.Log(ctx, levelOf(err), "cannot record that a slot has finished moving; will retry", "group", id.group, "slot", id.slot, "err", err)
		}
	}
}

// copy makes a chunk from the one of another store. It reads the chunk back, because that store will delete its own.
func (h *Healer) copy(ctx context.Context, t *turn, l layout.Layout, i int, from chunkstore.Store, start starter) error {
	r, err := h.open(func(first, count int64) (chunkstore.Reader, error) {
		return from.Open(ctx, l.Chunk(i), first, count)
	}, 0, -1)
	if err != nil {
		return err
	}
	defer r.Close()
	info, err := from.Stat(ctx, l.Chunk(i)) // after Open, whose read-ahead saves a seek for the label
	if err != nil {
		return err
	}
	err = h.write(ctx, t, l, i, start, movedPerByte(l.Scheme, true), func(begin beginner) error {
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
