package control

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Until a slot is settled, its origin keeps all its chunks. Moving the slot back therefore costs only
// what was written to it in the meantime. It is an ordinary move: the interim holder stays a former
// holder until the origin has those chunks too.

// stuckAfter is how long a store must have had no free space at all before its arriving slots leave it.
const stuckAfter = 10 * time.Second

// undo returns the next unsettled slot that should not go to its holder after all.
func (c *Controller) undo(ctx context.Context, t metadata.Topology, f layout.Fleet) (*metadata.MoveSlot, *burst, error) {
	var plan *layout.Plan
	for _, g := range t.Groups {
		for slot := range uint8(len(g.Moves)) {
			if !g.Unsettled(slot) {
				continue
			}
			holder, origin := g.Slots[slot], g.Origin(slot)
			_, departs := f.Departures[holder]
			stuck, back := c.isStuck(f.Places[holder]), c.isBack(t, &f, g, slot)
			if !stuck && !back && (!departs || origin == holder) {
				continue
			}
			if plan == nil {
				if err := c.measure(ctx, t, &f); err != nil {
					return nil, nil, err
				}
				plan = f.Plan(t.Groups)
			}
			if plan.MayReturn(g.ID, slot) {
				return c.undoing(t, layout.Change{Group: g, Slot: slot, To: origin}, stuck)
			}
			if !stuck || f.Bytes[g.ID][slot] == 0 || origin == holder && !plan.Lacks(holder) {
				continue
			}
			if to, ok := plan.Replacement(g.ID, slot, f.Departures[origin].Lost); ok {
				return c.undoing(t, layout.Change{Group: g, Slot: slot, To: to}, stuck)
			}
		}
	}
	return nil, nil, nil
}

// isStuck reports whether a store cannot take the chunks of its arriving slots.
func (c *Controller) isStuck(s layout.Candidate) bool {
	node := c.seen[s.Node]
	if node == nil {
		return false
	}
	since, full := node.full[s.Store]
	return full && node.at.Sub(since) >= stuckAfter
}

// isBack reports whether the reason for a slot's move is gone: its origin has been marked in since, or
// was only down and is writable again.
func (c *Controller) isBack(t metadata.Topology, f *layout.Fleet, g layout.Group, slot uint8) bool {
	origin, move := g.Origin(slot), g.Move(slot)
	if _, departs := f.Departures[origin]; departs || origin == g.Slots[slot] || move.Epoch == 0 {
		return false
	}
	if c.rescued[slotID{g.ID, slot}] == move.Epoch {
		_, refuses := c.unwritable[origin]
		return !refuses
	}
	return t.Duty(origin).Since > move.At
}

// undoing returns the move, and an event unless one has told of the same drive for the same reason.
func (c *Controller) undoing(t metadata.Topology, change layout.Change, stuck bool) (*metadata.MoveSlot, *burst, error) {
	store, reason, text := change.To, reasonReturn, "the slots that have not finished moving return to this drive"
	at := occasion{stores: 1, decisions: t.Duty(store).Version + t.Duty(change.Group.Slots[change.Slot]).Version}
	if stuck {
		store, reason, text = change.Group.Slots[change.Slot], reasonStuck, "the drive is full, so the slots that have not finished moving leave it"
		s, _ := t.Store(store)
		at.decisions = uint64(c.seen[s.Node].full[store].Unix())
	}
	b := &burst{subject: subject{store: store, kind: metadata.EventSlotsMove, reason: reason}, occasion: at}
	if c.told[b.subject] == b.occasion {
		return moveOf(change, reason), nil, nil
	}
	b.say(t, text)
	return moveOf(change, reason), b, nil
}
