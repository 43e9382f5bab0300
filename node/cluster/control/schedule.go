package control

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// This file keeps the list of planned slot moves, the schedule, and picks the next move from it. A slot is one
// drive's position in a placement group. layout.Plan.Schedule computes the schedule, which has two lists: Steps
// are the moves to make, and Waiting are the slots that must move but for which no drive is available. Planning is
// expensive, so the controller reuses a schedule until the cluster changes.

// schedule holds the planned moves that have not started, and the inputs from which they were planned.
type schedule struct {
	layout.Schedule
	fleet  layout.Fleet // the drives, with the free space that their nodes reported
	groups int
	scheme layout.Scheme

	topology uint64
	arrivals int // the number of slots that were moving or had just moved at the time of planning; see freespace.go
	// bytes is the size of each slot. It is nil if Controller.plan found that no slot needs to move, and so did
	// not fetch the sizes. The field `available` is the total free space that would be left for further moves once
	// all planned steps have finished.
	bytes     layout.SlotBytes
	available int64
	keepUntil time.Time // before this time, a change in free space does not cause replanning
}

// outdated reports whether the schedule must be planned again. That is necessary if there is no schedule, and in
// these cases:
//
//   - The drives, the number of groups or the erasure coding scheme have changed.
//   - No steps are left, and the topology has changed in some other way. `version` is the topology's current
//     version.
//   - Free space has changed, keepUntil has passed, and either no steps are left or slots are waiting for a drive.
func (c *Controller) outdated(t metadata.Topology, f layout.Fleet, version uint64) bool {
	s := c.planned
	sameDrive := func(a, b layout.Candidate) bool {
		a.FreeBytes = b.FreeBytes
		return a == b
	}
	if s == nil || s.groups != len(t.Groups) || s.scheme != t.Scheme() || !slices.EqualFunc(s.fleet.Takers, f.Takers, sameDrive) ||
		!maps.EqualFunc(s.fleet.Places, f.Places, sameDrive) || !maps.Equal(s.fleet.Offline, f.Offline) || !maps.Equal(s.fleet.Departures, f.Departures) {
		return true
	}
	if len(s.Steps) > 0 && len(s.Waiting) == 0 {
		return false
	}
	spaceMatters := s.bytes != nil || c.cfg.Rebalance && f.Uneven()
	spaceChanged := s.arrivals != len(c.arrivals) || !slices.Equal(s.fleet.Takers, f.Takers)
	return len(s.Steps) == 0 && s.topology != version || spaceMatters && spaceChanged && c.since(s.keepUntil) >= 0
}

// plan computes a new schedule. It fetches the sizes of the slots, which can be expensive, only if some slot needs
// to move, or the drives are unevenly filled.
func (c *Controller) plan(ctx context.Context, t metadata.Topology, f layout.Fleet, version uint64) error {
	began := c.cfg.Now()
	s := &schedule{fleet: f, groups: len(t.Groups), scheme: t.Scheme(), topology: version, arrivals: len(c.arrivals)}
	uneven := c.cfg.Rebalance && f.Uneven()
	if !uneven {
		s.Schedule = f.Plan(t.Groups).Schedule(c.cfg.Rebalance)
	}
	if uneven || len(s.Steps)+len(s.Waiting) > 0 {
		if err := c.measure(ctx, t, &f); err != nil {
			return err
		}
		p := f.Plan(t.Groups)
		s.Schedule, s.bytes = p.Schedule(c.cfg.Rebalance), f.Bytes
		s.available = p.AvailableBytes()
	}
	s.keepUntil = c.cfg.Now().Add(min(cacheFactor*c.since(began), maxCountAge))
	c.planned = s
	return nil
}

// scheduled returns the first move of the schedule that may start now, or nil. It may also return an event for
// operators, which the caller must record first. Two other actions can take priority over the schedule:
//
//   - If no group accepts uploads, a rescue (see blockedgroups.go) comes before any step, except a step that
//     rebuilds a slot of an out or dead drive, or hands it to a successor. The reason for the exception is that the
//     rescue could use up the space that the step needs.
//   - If there are too few groups to load the drives evenly, the groups are split. The split comes before any step
//     that only spreads a group over more failure domains or balances drive usage.
func (c *Controller) scheduled(ctx context.Context, t metadata.Topology, f layout.Fleet, version uint64) (*metadata.MoveSlot, *announcement, error) {
	fresh := c.outdated(t, f, version)
	if fresh {
		if err := c.plan(ctx, t, f, version); err != nil {
			return nil, nil, err
		}
	}
	s, measured := c.planned, f
	if len(s.Steps) > 0 {
		if err := c.measure(ctx, t, &measured); err != nil {
			return nil, nil, err
		}
	}
	moving := c.inTransit(t, &measured)
	next := moving.next(s.Steps)
	if next < 0 || !moving.isUrgent(s.Steps[next]) {
		if move, event, err := c.rescue(ctx, t, f, version); move != nil || err != nil {
			c.planned = nil
			return move, event, err
		}
	}
	if next < 0 && moving.awaits {
		return nil, nil, nil
	}
	if next < 0 || s.Steps[next].Cause >= layout.CauseSpread {
		if b := c.announceWaiting(t, s); b != nil {
			return nil, b, nil
		}
		if moving.count < moving.limit && c.maySplit() && f.NeedsSplit(t.Groups) { // split before balancing, because smaller slots let the drives be balanced by moving less data
			return nil, nil, c.split(ctx, t, len(f.Takers))
		}
	}
	if next < 0 {
		if len(s.Steps) == 0 && moving.count == 0 {
			delete(c.announced, subject{kind: metadata.EventSlotsMove, reason: reasonSpread})
			delete(c.announced, subject{kind: metadata.EventSlotsMove, reason: reasonRebalance})
		}
		return nil, nil, nil
	}
	step := s.Steps[next]
	if !moving.plan().Allows(step) {
		if step.Cause != layout.CauseLost && c.awaitsReport(step.To) {
			return nil, nil, nil
		}
		if c.planned = nil; fresh {
			return nil, nil, nil
		}
		return c.scheduled(ctx, t, f, version)
	}
	reason, event := c.announce(t, step, s.Steps)
	s.Steps = slices.Delete(s.Steps, next, next+1)
	return moveOf(layout.Change{Group: t.Groups[step.Group], Slot: step.Slot, To: step.To}, reason), event, nil
}

// announce returns the reason to record for a step. It also returns an announcement of all steps with that reason,
// or nil if they have already been announced.
func (c *Controller) announce(t metadata.Topology, step layout.Step, all []layout.Step) (reason string, event *announcement) {
	switch step.Cause {
	case layout.CauseSpread:
		reason = reasonSpread
	case layout.CauseBalance:
		reason = reasonRebalance
	default:
		return t.DriveState(step.From).State.String(), c.announceDeparture(t, step.From, all)
	}
	return reason, c.announceSeries(t, reason, func() []layout.Step {
		return slices.DeleteFunc(slices.Clone(all), func(s layout.Step) bool { return s.Cause != step.Cause })
	})
}
