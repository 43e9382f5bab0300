package control

import (
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// arrivingShare limits what a store receives at a time: it gets no further slot while 1/32 of its
// capacity is on the way. A store settles all its arriving slots together, and only a settled slot
// frees space on its former holder.
const arrivingShare = 32

// transit is the moves that have begun. It decides which others may begin.
type transit struct {
	groups []layout.Group
	fleet  *layout.Fleet
	plan   func() *layout.Plan

	count, limit int                      // of slots that are coming from stores that still serve
	arriving     map[layout.StoreID]int64 // bytes
	undoable     bool                     // a store whose slots are being rebuilt may return
}

func (c *Controller) inTransit(t metadata.Topology, f *layout.Fleet) *transit {
	m := &transit{
		groups: t.Groups, fleet: f, plan: sync.OnceValue(func() *layout.Plan { return f.Plan(t.Groups) }),
		limit: layout.MaxMoves(c.cfg.Moves, len(f.Takers)), arriving: map[layout.StoreID]int64{},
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
			if f.Offline[holder] || c.isStuck(f.Places[holder]) { // it must not hold up the others
				continue
			}
			if m.undoable = m.undoable || origin.MayReturn; !origin.Lost {
				m.count++
			}
		}
	}
	return m
}

// next returns the index of the first step that may begin, or -1.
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

func (m *transit) mayBegin(s layout.Step) bool {
	g := m.groups[s.Group]
	switch {
	case s.Cause == layout.CauseLost:
		return true
	case s.Cause >= layout.CauseSpread && m.undoable: // the store's return would make it useless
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
