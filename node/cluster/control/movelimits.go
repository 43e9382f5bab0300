package control

import (
	"slices"
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata"
)

// This file limits how many slots move at the same time, and decides which planned move, or "step", may start
// next. A slot is one drive's position in a placement group. A moving slot is "unsettled" until its new drive has
// all its chunks, and is then "settled". A drive is "lost" if it is marked out or dead.

// arrivingShare limits how much data a drive receives at a time. While the data on its way to a drive exceeds 1/32
// of the drive's capacity, no further slot starts to move there. mayBegin makes some exceptions, such as for the
// slots of lost drives.
//
// The limit is needed because a drive settles its arriving slots together, only after it has received the data of
// all of them. The drives that the slots came from cannot free that data until then, so without the limit they
// could wait a long time for free space.
const arrivingShare = 32

// transit summarizes the moves in progress, and decides which other moves may start.
type transit struct {
	groups []layout.Group
	fleet  *layout.Fleet
	plan   func() *layout.Plan

	isSafe func(from, to layout.DriveID) bool

	count, limit int                      // current and maximum number of slots moving off drives that are not lost
	arriving     map[layout.DriveID]int64 // bytes on the way to each drive
	undoable     bool                     // true if a slot is moving off a drive that is marked out, a move that is undone if the drive returns
	awaits       bool                     // true if a drive is awaited; see newdrives.go
}

func (c *Controller) inTransit(t metadata.Topology, f *layout.Fleet) *transit {
	m := &transit{
		groups: t.Groups, fleet: f, plan: sync.OnceValue(func() *layout.Plan { return f.Plan(t.Groups) }),
		limit: layout.MaxMoves(c.cfg.Moves, len(f.Takers)), arriving: map[layout.DriveID]int64{},
		awaits: c.awaitsAny(),
		isSafe: func(from, to layout.DriveID) bool { return c.mayMove(t, f, from, to, false) },
	}
	for _, g := range t.Groups {
		for slot := range uint8(len(g.Moves)) {
			if !g.Unsettled(slot) {
				continue
			}
			holder, origin := g.Slots[slot], f.Departures[g.Origin(slot)]
			if f.Bytes != nil {
				m.arriving[holder] += f.Bytes[g.ID][slot]
			}
			// a move to an offline or full drive cannot progress, so do not count it, or it could block other
			// moves
			if f.Offline[holder] || c.isStuck(f.Places[holder]) {
				continue
			}
			if m.undoable = m.undoable || origin.MayReturn; !origin.Lost {
				m.count++
			}
		}
	}
	return m
}

// next returns the index of the first step that may start, or -1. Steps of the same group start in order.
func (m *transit) next(steps []layout.Step) int {
	waits := map[layout.GroupID]bool{}
	for i, s := range steps {
		if !waits[s.Group] && m.mayBegin(s) {
			return i
		}
		waits[s.Group] = true
	}
	return -1
}

// isUrgent reports whether a step starts whatever else is moving. A lost slot does, to restore redundancy. So does
// a slot that goes to its drive's successor, because a node keeps space only for the slots that it has been given.
func (m *transit) isUrgent(s layout.Step) bool {
	return s.Cause == layout.CauseLost || m.fleet.Departures[s.From].Successor == s.To && m.plan().HandsOver(s)
}

// mayMove asks whether a slot may go from one drive to another now. lost says that the first drive cannot supply the slot.
func (c *Controller) mayMove(t metadata.Topology, f *layout.Fleet, from, to layout.DriveID, lost bool) bool {
	node := f.Places[to].Node
	move := safety.Move{From: f.Places[from].Node, To: node, Lost: lost, InMaintenance: inMaintenance(t, node, c.cfg.Now())}
	return safety.Judge(safety.Cluster{}, move).Answer == safety.Safe
}

func (m *transit) mayBegin(s layout.Step) bool {
	g := m.groups[s.Group]
	switch {
	case m.isUrgent(s):
		return true
	case m.awaits, !m.isSafe(s.From, s.To):
		return false
	// a step that only spreads or balances data waits while slots move off an out drive, because the step may be
	// unnecessary if that drive returns
	case s.Cause >= layout.CauseSpread && m.undoable:
		return false
	case s.Cause >= layout.CauseSpread && m.fleet.Redirects(g, s.Slot, s.To):
		return true
	case m.count >= m.limit || m.arriving[s.To] > m.fleet.Places[s.To].CapacityBytes/arrivingShare:
		return false
	}
	for slot := range uint8(len(g.Moves)) {
		if g.Unsettled(slot) && (slot != s.Slot || s.Cause != layout.CauseDrain) {
			return false
		}
	}
	return !g.Unsettled(s.Slot) || m.plan().Keeps(s.Group, s.Slot, s.To)
}

// safeTakers returns the fleet without the takers that may not get a slot of a working drive on another node.
func (c *Controller) safeTakers(t metadata.Topology, f layout.Fleet) *layout.Fleet {
	f.Takers = slices.DeleteFunc(slices.Clone(f.Takers), func(to layout.Candidate) bool {
		return !c.mayMove(t, &f, layout.DriveID{}, to.Drive, false)
	})
	return &f
}
