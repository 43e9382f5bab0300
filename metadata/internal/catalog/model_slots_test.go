package catalog

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// slotsModel models which drive holds each slot, the drive states, the repair policy, and the events that their
// changes record. It is part of the reference model in model_test.go. Unlike the registry, it never drops old
// events.
type slotsModel struct {
	now         layout.RegistryTime // the registry time of the current command
	knows       txn.Version
	drives      map[layout.DriveID]topology.Drive
	zones       map[layout.NodeID]string // the zone of each member
	holder      map[modelSlot]layout.DriveID
	moves       map[modelSlot]layout.Move      // the last move of each slot
	past        map[modelSlot][]layout.DriveID // for a slot whose move is unfinished, its drives before Move.Former
	epoch       map[layout.GroupID]uint32
	driveStates map[layout.DriveID]topology.DriveState
	until       map[layout.NodeID]time.Time // the end of each member's maintenance
	growthModel
	policy topology.RepairPolicy
	events []topology.Event
}

type modelSlot struct {
	group layout.GroupID
	slot  uint8
}

// newSlotsModel returns a model of the current state of a bench. No slot of the bench may have moved yet.
func newSlotsModel(b *bench) *slotsModel {
	s := &slotsModel{
		drives: maps.Clone(b.Drives), zones: map[layout.NodeID]string{},
		holder: map[modelSlot]layout.DriveID{}, moves: map[modelSlot]layout.Move{}, past: map[modelSlot][]layout.DriveID{},
		epoch: map[layout.GroupID]uint32{}, driveStates: map[layout.DriveID]topology.DriveState{}, growthModel: newGrowthModel(b),
	}
	s.until = map[layout.NodeID]time.Time{}
	for id, member := range b.Members {
		s.zones[id] = member.Zone
		s.until[id] = time.Time{}
	}
	for _, g := range b.Groups {
		s.epoch[g.ID] = g.Epoch
		for i, holder := range g.Slots {
			s.holder[modelSlot{g.ID, uint8(i)}] = holder
		}
	}
	return s
}

// forget marks a chunk of l as not durable if its slot was reassigned after the upload began.
func (s *slotsModel) forget(l layout.Layout) layout.Layout {
	group := s.resolved(l).Group
	if len(l.Slots) > 0 && s.purposes[l.Group].Scheme != s.class.Scheme && l.Attempt.Began() > s.class.Since {
		l.Durable = 0
	}
	for i, slot := range l.Slots {
		if move := s.moves[modelSlot{group, slot}]; move.Epoch > 0 && l.Attempt.Began() <= move.At {
			l.Durable &^= 1 << i
		}
	}
	return l
}

func (s *slotsModel) note(e topology.Event) {
	e.Sequence, e.Time = uint64(len(s.events)+1), s.now
	s.events = append(s.events, e)
}

func (m *model) applySlots(cmd txn.Command) error {
	s := m.slots
	s.knows = m.version
	switch x := cmd.(type) {
	case *topology.AddDrive:
		return m.addDrive(x.Store)
	case *topology.ResizeDrive:
		return m.resizeDrive(x)
	case *topology.SetDriveState:
		return m.once(x.Request, func() error { return s.setDriveState(x.DriveState) })
	case *topology.SetMaintenance:
		return m.once(x.Request, func() error { return s.setMaintenance(x.Maintenance) })
	case *topology.MoveSlotCommand:
		return m.once(x.Request, func() error { return s.move(x.MoveSlot) })
	case *topology.SettleSlot:
		return s.settle(x.SettledSlot)
	case *topology.UnsettleSlot:
		return m.once(x.Request, func() error { return s.unsettle(x.UnsettledSlot) })
	case *maintenance.RecordDurable:
		for _, d := range x.Chunks {
			m.recordDurable(d)
		}
		return nil
	case *topology.ChangeRepair:
		return m.once(x.Request, func() error {
			s.change(x.Change)
			return nil
		})
	case *topology.AddGroups:
		return m.once(x.Request, func() error { return s.add(x.Groups) })
	case *topology.SplitGroups:
		return m.once(x.Request, func() error { return s.split(x) })
	case *topology.SetClass:
		return m.once(x.Request, func() error { return s.setClass(x.Class) })
	case *topology.ChangeGroups:
		return m.once(x.Request, func() error { return s.changeGroups(x.Changes) })
	case *topology.RecordEvents:
		return m.once(x.Request, func() error {
			for _, e := range x.Events {
				s.note(e)
			}
			return nil
		})
	}
	return m.applyAccess(cmd)
}

func (s *slotsModel) setMaintenance(x topology.Maintenance) error {
	if _, known := s.until[x.Node]; !known || !x.Until.IsZero() && !x.Until.After(x.Now) {
		return txn.ErrInvalid
	}
	for id, until := range s.until {
		if !x.Until.IsZero() && id != x.Node && until.After(x.Now) && !slices.Contains(x.Others, id) {
			return txn.ErrMembersChanged
		}
	}
	s.until[x.Node] = x.Until
	return nil
}

func (s *slotsModel) setDriveState(d topology.DriveState) error {
	store, known := s.drives[d.Drive]
	switch {
	case !known:
		return txn.ErrInvalid
	case s.driveStates[d.Drive].Version != d.Version:
		return txn.ErrDriveStateChanged
	}
	d.Version++
	d.Since = s.now
	s.driveStates[d.Drive] = d
	s.note(topology.Event{Kind: topology.EventDriveState, Node: store.Node, Drive: d.Drive, Reason: d.State.String() + ": " + d.Reason})
	return nil
}

func (s *slotsModel) move(x topology.MoveSlot) error {
	if s.isSplit(x.Group) {
		return txn.ErrSlotChanged
	}
	at := modelSlot{x.Group, x.Slot}
	holder, known := s.holder[at]
	if _, exists := s.drives[x.To]; !exists || !known {
		return txn.ErrInvalid
	}
	if s.epoch[x.Group] != x.Epoch {
		return txn.ErrSlotChanged
	}
	for other, h := range s.holder {
		if other.group == x.Group && h == x.To {
			return txn.ErrSlotChanged
		}
	}
	if s.driveStates[x.To].State != topology.DriveIn {
		return txn.ErrDriveStateChanged
	}
	s.epoch[x.Group]++
	if holder.IsZero() {
		s.holder[at], s.moves[at] = x.To, layout.Move{Former: x.To, Epoch: s.epoch[x.Group], At: s.now}
		s.filled(x.Group)
		return nil
	}
	s.remember(at, x.To)
	s.holder[at], s.moves[at] = x.To, layout.Move{Former: holder, Epoch: s.epoch[x.Group], At: s.now}
	return nil
}

// remember updates the past drives of a slot that is being reassigned to the drive now. It adds the previous
// Move.Former, and removes dead drives and now itself. From cluster version 9 on, the first drive is never
// removed.
func (s *slotsModel) remember(at modelSlot, now layout.DriveID) {
	if former := s.moves[at].Former; !former.IsZero() && former != s.holder[at] {
		s.past[at] = append(s.past[at], former)
	}
	var first []layout.DriveID
	if s.knows >= txn.Version9 && len(s.past[at]) > 0 {
		first = []layout.DriveID{s.past[at][0]}
	}
	s.past[at] = append(first, slices.DeleteFunc(s.past[at], func(drive layout.DriveID) bool {
		return drive == now || s.driveStates[drive].State == topology.DriveDead || slices.Contains(first, drive)
	})...)
}

func (s *slotsModel) settle(x topology.SettledSlot) error {
	if s.isSplit(x.Group) {
		return txn.ErrSlotChanged
	}
	at := modelSlot{x.Group, x.Slot}
	move := s.moves[at]
	switch _, known := s.holder[at]; {
	case !known:
		return txn.ErrInvalid
	case move.Epoch != x.Epoch:
		return txn.ErrSlotChanged
	case !move.Former.IsZero():
		move.Former, move.Settled = layout.DriveID{}, s.now
		s.moves[at] = move
		delete(s.past, at)
	}
	return nil
}

func (s *slotsModel) unsettle(x topology.UnsettledSlot) error {
	if s.isSplit(x.Group) {
		return txn.ErrSlotChanged
	}
	at := modelSlot{x.Group, x.Slot}
	holder, known := s.holder[at]
	if _, exists := s.drives[x.With]; !exists || !known {
		return txn.ErrInvalid
	}
	move := s.moves[at]
	if s.epoch[x.Group] != x.Epoch || holder == x.With || holder.IsZero() || move.Former == holder {
		return txn.ErrSlotChanged
	}
	formers := append(slices.Clone(s.past[at]), move.Former)
	joins := s.knows >= txn.Version10 && !slices.Contains(formers, x.With)
	for _, former := range formers {
		if state := s.driveStates[former].State; !joins && !former.IsZero() && former != holder && state < topology.DriveOut {
			return txn.ErrSlotChanged
		}
	}
	s.remember(at, x.With)
	move.Former, move.Settled = x.With, 0
	s.moves[at] = move
	return nil
}

func (s *slotsModel) change(c topology.RepairChange) {
	before := s.policy
	switch c.Verb {
	case topology.RepairPause, topology.RepairResume:
		s.policy.Paused = c.Verb == topology.RepairPause
	case topology.RepairHurry, topology.RepairYield:
		s.policy.Hurries = c.Verb == topology.RepairHurry
	case topology.RepairThrottle:
		s.policy.Bandwidth = c.Limit
	case topology.RepairThrottleTotal:
		s.policy.Total = c.Limit
	case topology.RepairAtOnce:
		s.policy.AtOnce = c.Limit
	}
	if s.policy != before {
		s.note(topology.Event{Kind: topology.EventRepairChanged, Node: c.Node})
	}
}

// recordDurable marks a chunk as durable in its part record, if the record still describes the same attempt and
// the slot has not been reassigned since.
func (m *model) recordDurable(d maintenance.DurableChunk) {
	u := m.every[d.Upload]
	if u == nil {
		return
	}
	for _, parts := range []map[layout.PartNumber]objects.Part{u.parts, u.rest} {
		p, found := parts[d.Number]
		l := m.slots.resolved(p.Layout)
		if found && l.Attempt == d.Attempt && int(d.Index) < len(l.Slots) && m.slots.moves[modelSlot{l.Group, l.Slots[d.Index]}].Epoch <= d.Epoch && d.Epoch <= m.slots.epoch[l.Group] && d.Epoch > 0 {
			p.Layout.Durable |= 1 << d.Index
			parts[d.Number] = p
		}
	}
}

func (s *slotsModel) compare(t *testing.T, b *bench) {
	t.Helper()
	fresh, err := OpenMachine(b.DB) // compare the stored rows, not the machine's in-memory copy
	if err != nil {
		t.Fatal(err)
	}
	for at, holder := range s.holder {
		if g := fresh.Groups[at.group]; g.Slots[at.slot] != holder || g.Move(at.slot) != s.moves[at] || g.Epoch != s.epoch[at.group] {
			t.Fatalf("slot %+v = %+v; want %s since %+v, epoch %d", at, g, holder, s.moves[at], s.epoch[at.group])
		}
		earlier := slices.DeleteFunc(slices.Clone(s.past[at]), func(id layout.DriveID) bool { return id == holder || id == s.moves[at].Former })
		if formers := fresh.Groups[at.group].Formers(at.slot); len(formers) > 0 && !slices.Equal(formers[1:], earlier) {
			t.Fatalf("slot %+v was held by %v; want %v before the last", at, formers, earlier)
		}
	}
	s.compareGrowth(t, b, fresh)
	for id, until := range s.until {
		if got := fresh.Members[id].MaintenanceUntil; !got.Equal(until) {
			t.Fatalf("maintenance of %s until %v, want %v", id, got, until)
		}
	}
	if !maps.Equal(fresh.Drives, s.drives) {
		t.Fatalf("drives %+v, want %+v", fresh.Drives, s.drives)
	}
	if !maps.Equal(fresh.DriveStates, s.driveStates) {
		t.Fatalf("drive states %+v, want %+v", fresh.DriveStates, s.driveStates)
	}
	var p topology.RepairPolicy
	if _, err := txn.GetRow(b.DB, topology.RepairKey(), p.Code); err != nil || p != s.policy {
		t.Fatalf("policy %+v, %v; want %+v", p, err, s.policy)
	}
	events, _, err := topology.LastEvents(b.DB, topology.MaxEvents)
	for i, e := range events {
		if e.Kind == topology.EventRepairChanged || e.Kind == topology.EventBucketClock || e.Kind == transfer.EventBucketRestore || e.Kind == feeds.EventFeedOverflow {
			events[i].Reason, events[i].At = "", time.Time{} // the model does not predict these fields
		}
	}
	if want := s.events[max(0, len(s.events)-topology.MaxEvents):]; err != nil || !slices.Equal(events, want) {
		t.Fatalf("events %+v, %v; want %+v", events, err, want)
	}
}

// slotChange returns a random command on slots, drive states or the repair policy.
func (g *generator) slotChange(id uint64) txn.Command {
	request := testRequest(id)
	drive := layout.DriveID{1, byte(1 + g.IntN(9))} // the last of these drives does not exist until driveChange adds it
	group := g.groups[g.IntN(len(g.groups))]
	slot := uint8(g.IntN(group.Scheme.Total()))
	late := uint32(max(0, g.IntN(6)-4))
	switch g.IntN(9) {
	case 0:
		d := topology.DriveState{Drive: drive, State: topology.DriveStateRecord(g.IntN(4)), Auto: g.IntN(2) == 0, Reason: "test", Version: g.driveStates[drive].Version}
		if g.IntN(2) == 0 {
			d.State = topology.DriveIn // otherwise there would soon be no drive that can accept a slot
		}
		return &topology.SetDriveState{Request: request, DriveState: d}
	case 1, 2, 3:
		return &topology.MoveSlotCommand{Request: request, MoveSlot: topology.MoveSlot{Group: group.ID, Slot: slot, Epoch: group.Epoch - late, To: drive, Reason: "test"}}
	case 4:
		return &topology.SettleSlot{SettledSlot: topology.SettledSlot{Group: group.ID, Slot: slot, Epoch: group.Move(slot).Epoch + late}}
	case 8:
		return &topology.UnsettleSlot{Request: request, UnsettledSlot: topology.UnsettledSlot{Group: group.ID, Slot: slot, Epoch: group.Epoch - late, With: drive}}
	case 5:
		verbs := topology.RepairAtOnce
		if g.version >= txn.Version6 {
			verbs = topology.RepairYield
		}
		return &topology.ChangeRepair{Request: request, Change: topology.RepairChange{Verb: topology.RepairVerb(1 + g.IntN(int(verbs))), Limit: uint64(g.IntN(3)), Node: testNodeID(1)}}
	case 6:
		if g.version >= txn.Version9 && g.IntN(2) == 0 {
			hour := func() time.Time { return time.Unix(1700000000+3600*g.Int64N(4), 0).UTC() }
			x := topology.Maintenance{Node: testNodeID(byte(g.IntN(4))), Now: hour(), Others: []layout.NodeID{testNodeID(byte(g.IntN(4)))}}
			if g.IntN(4) > 0 {
				x.Until = hour()
			}
			return &topology.SetMaintenance{Request: request, Maintenance: x}
		}
		return &topology.RecordEvents{Request: request, Events: []topology.Event{{Kind: topology.EventSlotsMove, Drive: drive, Reason: "test"}, {Kind: topology.EventRebuilt}}}
	}
	if len(g.rows) == 0 {
		return &maintenance.RecordDurable{}
	}
	p := g.rows[g.IntN(len(g.rows))]
	return &maintenance.RecordDurable{Chunks: []maintenance.DurableChunk{{PartRef: objects.PartRef{Upload: p.Upload, Number: p.Number, Attempt: p.Layout.Attempt}, Epoch: group.Epoch - late, Index: slot}}}
}
