package control

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// This file chooses the next slot move, starting from Controller.move. A slot is one drive's position in a
// placement group. The file also assigns empty slots, which exist in a cluster that started with one drive, and
// updates the recorded fault tolerance of groups.

// fleet describes the drives of t for planning. Its Takers, the drives that may be given slots, are those that are
// not draining, out or dead, whose node responds, and that are neither missing nor fenced.
func (c *Controller) fleet(t metadata.Topology) *layout.Fleet {
	f := &layout.Fleet{Places: map[layout.StoreID]layout.Candidate{}, Offline: map[layout.StoreID]bool{}, Departures: t.Departures()}
	for _, s := range t.Stores {
		candidate := layout.Candidate{Store: s.ID, Node: s.Node, Zone: s.Zone, CapacityBytes: s.CapacityBytes}
		f.Places[s.ID] = candidate
		node := c.seen[s.Node]
		f.Offline[s.ID] = node != nil && (!node.answers || slices.Contains(node.report.Missing, s.ID))
		if _, departs := f.Departures[s.ID]; !departs && node != nil && node.answers && !node.lacks(s.ID) {
			candidate.FreeBytes, candidate.Space = node.report.Free[s.ID], node.report.Spaces[s.ID]
			_, candidate.Refuses = c.unwritable[s.ID] // more current than the node's report, which may be seconds old
			f.Takers = append(f.Takers, candidate)
		}
	}
	return f
}

// fillRetryInterval is how often fill checks again whether a drive has gained enough free space for an empty slot.
const fillRetryInterval = time.Minute

// fill returns a move that assigns an empty slot to a drive, or nil if there is none.
func (c *Controller) fill(ctx context.Context, t metadata.Topology, f *layout.Fleet, now fillState) (*metadata.MoveSlot, *announcement, error) {
	if layout.IsSingleCopy(t.Groups) { // the operator has chosen to keep only one copy
		return nil, nil, nil
	}
	if c.filled == now && c.since(c.fillCheckedAt) < fillRetryInterval || !slices.ContainsFunc(t.Groups, layout.Group.HasEmpty) {
		return nil, nil, nil
	}
	fleet := *f
	plan := fleet.Plan(t.Groups)
	change, ok := plan.Fill()
	if ok { // repeat with slot sizes, which were left out at first because they can take a scan of all records
		if err := c.measure(ctx, t, &fleet); err != nil {
			return nil, nil, err
		}
		plan = fleet.Plan(t.Groups)
		change, ok = plan.Fill()
	}
	if !ok {
		c.filled, c.fillCheckedAt = now, c.cfg.Now()
		return nil, nil, nil
	}
	move := moveOf(change, reasonFill)
	return move, c.announceSeries(t, reasonFill, func() (steps []layout.Step) {
		for ; ok; change, ok = plan.Fill() {
			steps = append(steps, layout.Step{To: change.To})
			plan.Apply(change)
		}
		return steps
	}), nil
}

func moveOf(c layout.Change, reason string) *metadata.MoveSlot {
	return &metadata.MoveSlot{Group: c.Group.ID, Slot: c.Slot, Epoch: c.Group.Epoch, To: c.To, Reason: reason}
}

// toleranceChanges returns a change for each group whose actual fault tolerance is higher than its recorded one
// (Group.Survives). It returns nil while any slot is moving.
func (c *Controller) toleranceChanges(t metadata.Topology, version uint64) (changes []metadata.GroupChange) {
	if c.measured == version || !c.cfg.Registry.Knows(metadata.Version3) {
		return nil
	}
	places := map[layout.StoreID]layout.Candidate{}
	for _, s := range t.Stores {
		places[s.ID] = layout.Candidate{Node: s.Node, Zone: s.Zone}
	}
	for _, g := range t.Groups {
		if g.AnyUnsettled() {
			return nil
		}
		if level := g.Level(func(id layout.StoreID) layout.Candidate { return places[id] }); level > g.Survives && !g.Ended {
			changes = append(changes, metadata.GroupChange{Group: g.ID, Epoch: g.Epoch, Survives: level})
		}
	}
	if len(changes) == 0 {
		c.measured = version
	}
	return changes
}

// move returns the next slot move, or nil. In order of priority, it undoes an unfinished move, assigns an empty
// slot, or takes the next step of the schedule. It may also return an announcement, an event that the caller must
// record before the move.
func (c *Controller) move(ctx context.Context, t metadata.Topology, version uint64) (*metadata.MoveSlot, *announcement, error) {
	f := c.fleet(t)
	now := fillState{topology: version}
	for _, taker := range f.Takers {
		if !taker.Refuses {
			now.takers++
		}
	}
	move, event, err := c.undo(ctx, t, *f)
	if move == nil && err == nil {
		move, event, err = c.fill(ctx, t, f, now)
	}
	if move == nil && err == nil {
		return c.scheduled(ctx, t, *f, version)
	}
	c.planned = nil
	return move, event, err
}
