package plan

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// DecideStore records an operator's change to the state of a drive. A dry run only returns the plan. If the
// change is not safe, the error wraps admin.ErrMargin.
func (p *Planner) DecideStore(ctx context.Context, d admin.StoreDecision) (admin.StorePlan, error) {
	state, ok := driveStates[d.Duty]
	if !ok {
		return admin.StorePlan{}, fmt.Errorf("%w: unknown drive state %q", admin.ErrInvalid, d.Duty)
	}
	if !d.Successor.IsZero() && (state != metadata.DriveDead || d.Successor == d.Store) {
		return admin.StorePlan{}, fmt.Errorf("%w: a successor must be another drive, and needs the state dead", admin.ErrInvalid)
	}
	t, err := p.Registry.Topology(ctx)
	if err != nil {
		return admin.StorePlan{}, err
	}
	if _, known := t.Store(d.Store); !known {
		return admin.StorePlan{}, fmt.Errorf("%w: drive %s", admin.ErrNotFound, d.Store)
	}
	plan, err := p.planDrive(ctx, t, p.Nodes(ctx), d, state)
	if err != nil {
		return plan, err
	}
	if d.DryRun {
		return plan, nil
	}
	if plan.Problem != "" && !d.NoRoom {
		return plan, fmt.Errorf("%w: %s", admin.ErrMargin, plan.Problem)
	}
	change := metadata.DriveState{Drive: d.Store, State: state, Version: d.Version, Reason: d.Reason}
	if !d.Successor.IsZero() {
		change.Retirement = metadata.Retirement{Retires: true, Successor: d.Successor}
		change.Reason = change.Describe(d.Reason)
	}
	err = p.Registry.SetDriveState(ctx, change)
	plan.Done = err == nil
	return plan, err
}

var driveStates = map[string]metadata.DriveStateRecord{
	"in": metadata.DriveIn, "draining": metadata.DriveDraining, "out": metadata.DriveOut, "dead": metadata.DriveDead,
}

// planDrive says what follows if a store gives up its slots, and others with it.
func (p *Planner) planDrive(ctx context.Context, t metadata.Topology, nodes []admin.Node, d admin.StoreDecision, state metadata.DriveStateRecord) (admin.StorePlan, error) {
	s, err := p.facts(ctx, t, nodes, CounterFor(p.Registry, t, d.Store, state))
	if err != nil {
		return admin.StorePlan{}, err
	}
	if state == metadata.DriveOut || state == metadata.DriveDead {
		s.Unresponsive = p.testDrives(ctx, nodes, append([]layout.DriveID{d.Store}, d.Besides...))
	}
	plan, fleet, err := EvaluateDriveChange(ctx, s, t, d, state)
	if err != nil {
		return plan, err
	}
	plan.SharedHardware = admin.SharingOf(nodes) != nil
	policy, err := p.Registry.RepairPolicy()
	if err != nil {
		return plan, err
	}
	plan.Seconds = int64(math.Round(fleet.Forecast(t.Groups, false).Seconds(p.Speed(ctx, policy, max(plan.Targets, 1)))))
	return plan, nil
}

// PartRecords counts parts, from the index or from the primary rows.
type PartRecords interface {
	PartTallies(context.Context) ([]layout.Tally, error)
	ScanPartTallies(context.Context) ([]layout.Tally, error)
}

// CounterFor returns how to count parts for a change of a drive's state. Marking a drive dead gives
// up the chunks that it still has, so that decision does not rely on the index.
func CounterFor(records PartRecords, t metadata.Topology, id layout.DriveID, state metadata.DriveStateRecord) PartCounter {
	if slots := CountSlots(t)[id]; state == metadata.DriveDead && slots.Held+slots.Leaving > 0 {
		return records.ScanPartTallies
	}
	return records.PartTallies
}

// EvaluateDriveChange is like planDrive, but does not estimate the duration. fleet describes the drives after the
// change, for a forecast.
func EvaluateDriveChange(
	ctx context.Context, f Facts, t metadata.Topology, d admin.StoreDecision, state metadata.DriveStateRecord,
) (plan admin.StorePlan, fleet *layout.Fleet, err error) {
	gone := append([]layout.DriveID{d.Store}, d.Besides...)
	fleet = Fleet(t, f.Nodes, f.Tallies)
	t.Groups = NeededGroups(t, gone...)
	f.Groups = t.Groups
	slots := CountSlots(t)[d.Store]
	x := safety.DriveChange{
		Drive: d.Store, Besides: d.Besides, To: state.Duty(), Scheme: t.Scheme(), UnknownSpace: withUnknownSpace(f.Nodes),
		Needed: slots.Held+slots.Leaving > 0 && t.DriveState(d.Store).State != metadata.DriveDead,
	}
	x.Takers, x.Homeless, x.Narrow = planSlots(&plan, t.Groups, fleet, gone, SlotBytes(f.Tallies, t.Groups), x.To == safety.Draining)
	plan.Waiting = x.Homeless + x.Narrow
	if state == metadata.DriveIn {
		plan.Waiting, plan.Narrowed = 0, 0
	}
	v, err := f.Judge(ctx, x)
	plan.Margin, plan.Problem, plan.Unchecked = v.Outlook.Spare, v.Problem(), v.Unchecked
	return plan, fleet, err
}

// planSlots removes the drives in gone from a fleet, and reassigns their slots as the controller would. The plan
// describes gone[0]. planSlots returns the number of drives that can receive slots, the number of slots for which
// no drive has space (homeless), and the number of slots that stay on a draining drive because moving them would
// lower their group's fault tolerance (narrow).
func planSlots(plan *admin.StorePlan, groups []layout.Group, f *layout.Fleet, gone []layout.DriveID, bytes layout.SlotBytes, drains bool) (drives, homeless, narrow int) {
	f.Takers = slices.DeleteFunc(f.Takers, func(c layout.Candidate) bool { return slices.Contains(gone, c.Drive) || f.Offline[c.Drive] })
	takers := map[layout.NodeID]bool{}
	for _, c := range f.Takers {
		takers[c.Node] = true
	}
	for _, id := range gone {
		f.Departures[id] = layout.Departure{Lost: !drains, Since: cmp.Or(f.Departures[id].Since, math.MaxUint64), Successor: f.Departures[id].Successor}
		delete(f.Pending, id)
	}
	for _, g := range groups {
		if slot := slices.Index(g.Slots, gone[0]); slot >= 0 {
			plan.Slots++
			plan.Bytes += bytes[g.ID][slot]
		}
	}
	p := f.Plan(groups)
	plan.Targets, plan.Room = len(takers), p.AvailableBytes()
	schedule := p.ScheduleDepartures()
	plan.Narrowed = countNarrowed(f, groups, p.Groups, gone[0])
	for _, w := range schedule.Waiting {
		switch _, fits := p.NextHolder(w.Group, w.Slot); {
		case !slices.Contains(gone, w.From):
		case fits:
			narrow++
		default:
			homeless++
		}
	}
	return len(f.Takers), homeless, narrow
}

// countNarrowed returns how many of a drive's groups tolerate a node failure before its slots move, but not afterwards.
func countNarrowed(f *layout.Fleet, before, after []layout.Group, drive layout.DriveID) (narrowed int) {
	toleratesNode := func(g layout.Group) bool {
		g.Moves = nil // assume that the moves in progress finish
		return g.Level(func(s layout.DriveID) layout.Candidate { return f.Places[s] }) >= layout.LevelNode
	}
	for i, g := range before {
		if slices.Contains(g.Slots, drive) && toleratesNode(g) && !toleratesNode(after[i]) {
			narrowed++
		}
	}
	return narrowed
}

// onlineFleet is the stores of nodes, and those that may be given slots now.
func onlineFleet(nodes []admin.Node) *layout.Fleet {
	f := &layout.Fleet{Places: map[layout.DriveID]layout.Candidate{}, Offline: map[layout.DriveID]bool{}}
	for _, node := range nodes {
		for _, s := range node.Stores {
			c := layout.Candidate{Drive: s.ID, Node: node.ID, Zone: node.Zone, CapacityBytes: s.CapacityBytes, FreeBytes: s.FreeBytes, Space: s.Volume.Space, Disk: s.Volume.Disk}
			f.Places[s.ID], f.Offline[s.ID] = c, s.State == admin.StoreDown
			if s.State == admin.StoreUp && s.Duty == "in" {
				f.Takers = append(f.Takers, c)
			}
		}
	}
	return f
}

// SlotCount is the slots of a store: those it holds, those of them that have not
// settled, and those it held before that have not.
type SlotCount struct{ Held, Arriving, Leaving int }

// CountSlots returns the slots of each drive.
func CountSlots(t metadata.Topology) map[layout.DriveID]SlotCount {
	counts := make(map[layout.DriveID]SlotCount, len(t.Stores))
	add := func(s layout.DriveID, more SlotCount) {
		c := counts[s]
		counts[s] = SlotCount{c.Held + more.Held, c.Arriving + more.Arriving, c.Leaving + more.Leaving}
	}
	for _, g := range NeededGroups(t) {
		for slot, holder := range g.Slots {
			if holder.IsZero() {
				continue
			}
			add(holder, SlotCount{Held: 1})
			if g.Unsettled(uint8(slot)) {
				add(holder, SlotCount{Arriving: 1})
			}
			for _, former := range g.Formers(uint8(slot)) {
				add(former, SlotCount{Leaving: 1})
			}
		}
	}
	return counts
}
