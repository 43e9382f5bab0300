package control

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// This file restores uploads when no placement group has enough writable drives to accept an upload. That can
// happen although the cluster has enough writable drives in total, because a drive that is down keeps its slots
// (its positions in placement groups) until the grace period, Config.Grace, has passed. In that situation, the
// controller does not wait for the grace period. It moves slots of one group from drives that are down or full to
// writable drives. Such a move is called a rescue.
//
// A rescue does not mark the drive out. If the drive was down and returns before the slot has finished moving, the
// drive gets the slot back (see undo.go).

// unwritableDelay is how long a drive on a responsive node must refuse chunks before the controller treats it as
// down or full. The delay keeps a single slow write from causing a move.
const unwritableDelay = 2 * time.Second

// noteUnwritable updates c.unwritable. For each drive that is not writable according to this node's view of the
// cluster, that map records when the controller first saw the drive refuse chunks.
func (c *Controller) noteUnwritable(t metadata.Topology, now time.Time) {
	if c.cfg.View == nil {
		return
	}
	view := c.cfg.View()
	for _, s := range t.Stores {
		state, known := view.Drives[s.ID]
		if !known || state.Writable {
			delete(c.unwritable, s.ID)
			continue
		}
		r, noted := c.unwritable[s.ID]
		if !noted {
			r.since = now
		}
		r.full = state.Full
		c.unwritable[s.ID] = r
	}
}

// refusal describes a drive that is not writable in this node's view.
type refusal struct {
	since time.Time
	full  bool
}

// Controller.use returns whether a drive is writable, full or down, as far as this leader knows.
func (c *Controller) use(s metadata.Drive) layout.DriveUse {
	node := c.seen[s.Node]
	r, refuses := c.unwritable[s.ID]
	switch {
	case node == nil: // the node has just joined and has not been polled yet
		return layout.UseWritable
	case !node.answers || node.lacks(s.ID):
		return layout.UseDown
	case !refuses || c.since(r.since) < unwritableDelay:
		return layout.UseWritable
	case r.full:
		return layout.UseFull
	}
	return layout.UseDown
}

// failedSearch records that no rescue was possible. A cluster can stay full for days, so the search is repeated
// only when a drive's use changes, or after cacheFactor times its duration, but at most maxRescuePause.
type failedSearch struct {
	uses  map[layout.DriveID]layout.DriveUse
	until time.Time
}

const maxRescuePause = 30 * time.Second

// rescue returns the next move towards making a group accept uploads again. The move is nil if some group accepts
// uploads, or if no move would help. The announcement is an event for operators, which the caller must record
// before the move. It is nil if that event has already been recorded. version is the version of the topology t.
func (c *Controller) rescue(ctx context.Context, t metadata.Topology, fleet layout.Fleet, version uint64) (*metadata.MoveSlot, *announcement, error) {
	uses := make(map[layout.DriveID]layout.DriveUse, len(t.Stores))
	for _, s := range t.Stores {
		uses[s.ID] = c.use(s)
	}
	use := func(s layout.DriveID) layout.DriveUse { return uses[s] }
	began := c.cfg.Now()
	if !layout.Blocked(t.Groups, use) || began.Before(c.noRescue.until) && maps.Equal(uses, c.noRescue.uses) {
		return nil, nil, nil
	}
	fleet.Bytes = layout.NewSlotBytes(t.Groups)
	change, ok := fleet.Plan(t.Groups).Rescue(use)
	// Plan again with the real slot sizes. They were left out at first because getting them can take a scan of all
	// part records.
	if ok {
		if err := c.measure(ctx, t, &fleet); err != nil {
			return nil, nil, err
		}
		change, ok = fleet.Plan(t.Groups).Rescue(use)
	}
	if ok {
		if from := change.Group.Slots[change.Slot]; !c.mayMove(t, &fleet, from, change.To, use(from) == layout.UseDown) {
			change, ok = c.safeTakers(t, fleet).Plan(t.Groups).Rescue(use)
		}
	}
	if !ok {
		c.noRescue = failedSearch{uses, c.cfg.Now().Add(min(cacheFactor*c.since(began), maxRescuePause))}
		return nil, nil, nil
	}
	if use(change.Group.Slots[change.Slot]) == layout.UseDown {
		c.rescued[slotID{change.Group.ID, change.Slot}] = change.Group.Epoch + 1
	}
	b := &announcement{
		subject: subject{drive: change.Group.Slots[change.Slot], kind: metadata.EventSlotsMove, reason: reasonRescue},
		trigger: trigger{decisions: version},
	}
	if c.announced[b.subject] == b.trigger {
		return moveOf(change, reasonRescue), nil, nil
	}
	b.setEvent(t, fmt.Sprintf("%s: 1 slot to %s", reasonRescue, change.To))
	return moveOf(change, reasonRescue), b, nil
}
