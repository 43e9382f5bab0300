package control

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// This file reverses or redirects slot moves that have not finished. A slot is one drive's position in a placement
// group. A slot moves from one drive, its origin, to another, its holder. The slot is "unsettled" until the holder
// has all its chunks.
//
// The origin keeps its chunks until the slot is settled. To take the slot back, the origin therefore has to copy
// only the chunks that were written to the holder since the move began. Moving back is an ordinary move, so the
// drive that gives the slot back keeps those newer chunks until the origin has copied them.

// stuckAfter is how long a drive must have had no free space at all before the slots that are moving to it are
// sent elsewhere.
const stuckAfter = 10 * time.Second

// undo returns a move that takes an unsettled slot away from its holder, or nil. A slot returns to its origin if
// the reason for the move is gone, or if the holder is full, draining, out or dead. If the holder is full and the
// origin cannot take the slot, it goes to a third drive. Only a lost slot goes to a node in maintenance.
func (c *Controller) undo(ctx context.Context, t metadata.Topology, f layout.Fleet) (*metadata.MoveSlot, *announcement, error) {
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
			holderLost := f.Departures[holder].Lost || c.isGoneSinceRestore(f.Places[holder])
			if plan.MayReturn(g.ID, slot) && c.mayMove(t, &f, holder, origin, holderLost) {
				return c.undoing(t, layout.Change{Group: g, Slot: slot, To: origin}, stuck)
			}
			if !stuck || f.Bytes[g.ID][slot] == 0 || origin == holder && !plan.Lacks(holder) {
				continue
			}
			lost := f.Departures[origin].Lost
			to, ok := plan.Replacement(g.ID, slot, lost)
			if ok && !c.mayMove(t, &f, holder, to, lost) {
				to, ok = c.safeTakers(t, f).Plan(t.Groups).Replacement(g.ID, slot, lost)
			}
			if ok {
				return c.undoing(t, layout.Change{Group: g, Slot: slot, To: to}, stuck)
			}
		}
	}
	return nil, nil, nil
}

// isStuck reports whether a drive has been completely full for stuckAfter, so that it cannot receive the chunks of
// the slots that are moving to it.
func (c *Controller) isStuck(s layout.Candidate) bool {
	node := c.seen[s.Node]
	if node == nil {
		return false
	}
	since, full := node.full[s.Drive]
	return full && node.at.Sub(since) >= stuckAfter
}

// isBack reports whether the reason for a slot's move is gone. That is so in three cases:
//
//   - The origin was draining, out or dead, and has been marked in since the move.
//   - Controller.rescue moved the slot because the origin was offline and no group accepted uploads, and the
//     origin is now writable again.
//   - The registry was restored, and the holder is gone. It was probably replaced by the origin after the backup.
func (c *Controller) isBack(t metadata.Topology, f *layout.Fleet, g layout.Group, slot uint8) bool {
	origin, move := g.Origin(slot), g.Move(slot)
	if _, departs := f.Departures[origin]; departs || origin == g.Slots[slot] {
		return false
	}
	if c.isGoneSinceRestore(f.Places[g.Slots[slot]]) {
		return true
	}
	if move.Epoch == 0 {
		return false
	}
	if c.rescued[slotID{g.ID, slot}] == move.Epoch {
		_, refuses := c.unwritable[origin]
		return !refuses
	}
	return t.DriveState(origin).Since > move.At
}

// startDelay is how long the controller waits for the nodes of a restored cluster to start.
const startDelay = 30 * time.Second

func (c *Controller) isGoneSinceRestore(drive layout.Candidate) bool {
	node := c.seen[drive.Node]
	if node == nil || c.cfg.RestoreHold == nil {
		return false
	}
	gone := slices.Contains(node.report.Missing, drive.Drive) || !node.answers && c.since(node.asked) >= startDelay
	return gone && c.cfg.RestoreHold()
}

// undoing converts `change`, a planned slot move, into a registry command. It also returns an event for operators,
// which the caller must record first. The event is nil if it has already been recorded for the same drive and
// reason. `stuck` is true if the slot moves because its holder is full.
func (c *Controller) undoing(t metadata.Topology, change layout.Change, stuck bool) (*metadata.MoveSlot, *announcement, error) {
	drive, reason, text := change.To, reasonReturn, "the slots that have not finished moving return to this drive"
	at := trigger{drives: 1, decisions: t.DriveState(drive).Version + t.DriveState(change.Group.Slots[change.Slot]).Version}
	if stuck {
		drive, reason, text = change.Group.Slots[change.Slot], reasonStuck, "the drive is full, so the slots that have not finished moving leave it"
		s, _ := t.Store(drive)
		at.decisions = uint64(c.seen[s.Node].full[drive].Unix())
	}
	b := &announcement{subject: subject{drive: drive, kind: metadata.EventSlotsMove, reason: reason}, trigger: at}
	if c.announced[b.subject] == b.trigger {
		return moveOf(change, reason), nil, nil
	}
	b.setEvent(t, text)
	return moveOf(change, reason), b, nil
}
