package control

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// This file chooses the next slot move; the entry point is Controller.move. A slot is one drive's position in a
// placement group. The file also assigns empty slots, which exist in a cluster that started with one drive, and
// updates the fault tolerance that the registry records for each group.

// fleet returns the description of the drives in t that the planner (layout.Plan) needs. Its field Takers lists
// the drives that may be given slots. Such a drive is in the state "in", its node responded to the leader's last
// poll, and the node reported it as neither missing nor fenced (refusing writes after an I/O failure). It is
// not awaited either; see newdrives.go.
func (c *Controller) fleet(t metadata.Topology) *layout.Fleet {
	f := &layout.Fleet{Places: map[layout.DriveID]layout.Candidate{}, Offline: map[layout.DriveID]bool{}, Departures: t.Departures()}
	for _, s := range t.Stores {
		candidate := layout.Candidate{Drive: s.ID, Node: s.Node, Zone: s.Zone, CapacityBytes: s.CapacityBytes}
		node := c.seen[s.Node]
		if node != nil {
			candidate.FreeBytes = node.report.Free[s.ID]
			candidate.Space = node.report.Spaces[s.ID]
			candidate.Disk = node.report.Disks[s.ID]
		}
		f.Places[s.ID] = candidate
		f.Offline[s.ID] = node != nil && (!node.answers || slices.Contains(node.report.Missing, s.ID))
		if _, departs := f.Departures[s.ID]; !departs && node != nil && node.answers && !node.lacks(s.ID) && !c.awaits(s.ID) {
			_, candidate.Refuses = c.unwritable[s.ID] // c.unwritable is more current than the node's report, which may be seconds old
			f.Takers = append(f.Takers, candidate)
		}
	}
	return f
}

// fillRetryInterval is how often fill checks again whether a drive has gained enough free space for an empty slot.
const fillRetryInterval = time.Minute

// fill returns a move that assigns an empty slot to a drive, or nil if no such move is possible. The argument
// `now` holds the current topology version and the number of drives that can be given slots. After an unsuccessful
// search, fill does not search again until one of those two values has changed or fillRetryInterval has passed.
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
	// Plan again with the slot sizes. They were left out at first because getting them can take a scan of all part
	// records.
	if ok {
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

// toleranceChanges returns a change for each group whose actual fault tolerance is higher than the one recorded in
// Group.Survives. Fault tolerance here means the largest kind of failure domain, such as a drive, node or zone,
// that can fail without the group losing data. toleranceChanges returns nil while any slot is moving. version is
// the version of the topology t.
func (c *Controller) toleranceChanges(t metadata.Topology, version uint64) (changes []metadata.GroupChange) {
	if c.measured == version || !c.cfg.Registry.Knows(metadata.Version3) {
		return nil
	}
	places := map[layout.DriveID]layout.Candidate{}
	for _, s := range t.Stores {
		places[s.ID] = layout.Candidate{Node: s.Node, Zone: s.Zone}
	}
	for _, g := range t.Groups {
		if g.AnyUnsettled() {
			return nil
		}
		if level := g.Level(func(id layout.DriveID) layout.Candidate { return places[id] }); level > g.Survives && !g.Ended {
			changes = append(changes, metadata.GroupChange{Group: g.ID, Epoch: g.Epoch, Survives: level})
		}
	}
	if len(changes) == 0 {
		c.measured = version
	}
	return changes
}

// move returns the next slot move, or nil. In order of priority, it undoes an unfinished move (undo.go), assigns
// an empty slot, or takes the next of the planned moves (schedule.go). It may also return an announcement, an
// event for operators that the caller must record before the move.
func (c *Controller) move(ctx context.Context, t metadata.Topology, version uint64) (*metadata.MoveSlot, *announcement, error) {
	f := c.fleet(t)
	now := fillState{topology: version}
	for _, taker := range f.Takers {
		if !taker.Refuses {
			now.takers++
		}
	}
	move, event, err := c.undo(ctx, t, *f)
	if move == nil && err == nil && !c.awaitsAny() {
		move, event, err = c.fill(ctx, t, f, now)
	}
	if move == nil && err == nil {
		return c.scheduled(ctx, t, *f, version)
	}
	c.planned = nil
	return move, event, err
}
