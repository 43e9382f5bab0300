package plan

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/partstore/partstore/internal/layout"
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
	err = p.Registry.SetDriveState(ctx, metadata.DriveState{Drive: d.Store, State: state, Version: d.Version, Reason: d.Reason})
	plan.Done = err == nil
	return plan, err
}

var driveStates = map[string]metadata.DriveStateRecord{
	"in": metadata.DriveIn, "draining": metadata.DriveDraining, "out": metadata.DriveOut, "dead": metadata.DriveDead,
}

// planDrive says what follows if a store gives up its slots, and others with it.
func (p *Planner) planDrive(ctx context.Context, t metadata.Topology, nodes []admin.Node, d admin.StoreDecision, state metadata.DriveStateRecord) (admin.StorePlan, error) {
	s, err := p.safety(ctx, t, nodes, CounterFor(p.Registry, t, d.Store, state))
	if err != nil {
		return admin.StorePlan{}, err
	}
	if state == metadata.DriveOut || state == metadata.DriveDead {
		s.Unresponsive = p.testDrives(ctx, s, append([]layout.DriveID{d.Store}, d.Besides...))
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

// EvaluateDriveChange is like planStore, but does not estimate the duration. fleet describes the drives after the
// change, for a forecast.
func EvaluateDriveChange(ctx context.Context, s Safety, t metadata.Topology, d admin.StoreDecision, state metadata.DriveStateRecord) (plan admin.StorePlan, fleet *layout.Fleet, err error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	gone := append([]layout.DriveID{d.Store}, d.Besides...)
	fleet = Fleet(t, s.Nodes, s.Tallies)
	t.Groups = NeededGroups(t, gone...)
	s.Groups = t.Groups

	drives, drains := s.drives(), state == metadata.DriveDraining
	offline := slices.DeleteFunc(slices.Clone(gone), func(id layout.DriveID) bool { return !drives[id].offline() })
	loss := Loss{Drives: gone, Permanent: true}
	if drains && drives[d.Store].offline() {
		loss.Drives = offline // the others serve until their data has moved
	}
	outlook, err := s.Without(ctx, loss)
	plan.Margin = outlook.Spare
	stores, homeless, narrow := planSlots(&plan, t.Groups, fleet, gone, SlotBytes(s.Tallies, t.Groups), drains)
	plan.Waiting = homeless + narrow
	if state == metadata.DriveIn {
		plan.Waiting, plan.Narrowed = 0, 0
	}
	slots := CountSlots(t)[d.Store]
	switch copied := drains && !drives[d.Store].offline(); {
	case state == metadata.DriveIn || slots.Held+slots.Leaving == 0 || t.DriveState(d.Store).State == metadata.DriveDead: // nothing is given up
	case outlook.Problem != "" && !copied:
		plan.Problem, plan.Unchecked = adviseOnLoss(outlook, drives[d.Store], t.Scheme()), outlook.Unchecked
	case !drains && len(offline) == len(gone): // no fault tolerance is lost
	case homeless+narrow > 0 && stores < widest(t.Groups):
		plan.Problem = fmt.Sprintf("a placement group needs %d drives, and %d would be left", widest(t.Groups), stores)
		switch {
		case stores < t.Scheme().Total():
		case drives[d.Store].offline(): // its garbage is never freed
			plan.Problem += `; the group uses a previous scheme and waits for this drive, so mark it dead with "partctl drive replace"`
		default:
			plan.Problem += "; the group uses a previous scheme and is retired once it is empty and gc_grace has passed"
		}
	case narrow > 0:
		plan.Problem = fmt.Sprintf("%d placement groups would lose fault tolerance: the remaining drives are on too few disks or nodes, or in too few zones", narrow)
		plan.Problem += unknownSpaceAdvice(s.Nodes)
	case homeless > 0:
		plan.Problem = fmt.Sprintf("no drive has enough free space for %d of the slots", homeless) +
			"; a drive that is fenced, or already in a slot's placement group, cannot take it" + unknownSpaceAdvice(s.Nodes)
	case !drains:
		plan.Problem, plan.Unchecked = s.checkRedundancy(loss)
	}
	return plan, fleet, err
}

// adviseOnLoss adds what the operator can do to the problem of giving up a drive.
func adviseOnLoss(o Outlook, d drive, scheme layout.Scheme) string {
	switch {
	case o.Unchecked:
		return o.Problem
	case scheme == layout.SingleCopy:
		return "scheme 1+0 keeps no other copy, so the objects on this drive would be lost; if the drive works, drain it instead"
	case d.offline():
		return "without this drive, " + o.Problem + "; bring a drive back first, if you can"
	}
	return "without this drive, " + o.Problem + "; drain it instead"
}

// checkRedundancy returns a problem unless all that is on the drives survives another failure without them (safety
// rule 9).
func (s Safety) checkRedundancy(loss Loss) (problem string, unchecked bool) {
	online := s.leastSpare(ViewWithout(s.Groups, s.Nodes, loss.Drives), loss.affects)
	switch {
	case online.groups < 1:
		return "a placement group would have no redundancy until it is rebuilt", false
	case online.parts < 1:
		return "some parts would have no redundancy until they are rebuilt, because some of their chunks are not healed yet", false
	case s.leastSpare(s.proven(loss), loss.affects).least() < 1:
		return notChecked + `some parts may be left without redundancy, because other drives may lack chunks; see "partctl health"`, true
	}
	return "", false
}

// widest is how many stores the group with the most has.
func widest(groups []layout.Group) (drives int) {
	for _, g := range groups {
		drives = max(drives, len(slices.DeleteFunc(slices.Clone(g.Slots), layout.DriveID.IsZero)))
	}
	return drives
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
