package catalog

import (
	"maps"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// growthModel models the scheme and fault tolerance of each placement group, and which groups receive new parts.
// It is part of the reference model in model_test.go.
type growthModel struct {
	purposes map[layout.GroupID]layout.Purpose
	class    layout.Class
	splits   []layout.Group // indexed by group ID; only Halves is set
}

func newGrowthModel(b *bench) growthModel {
	g := growthModel{purposes: map[layout.GroupID]layout.Purpose{}, class: layout.Class{Name: layout.StandardClass, Scheme: layout.Scheme{Data: 4, Parity: 2}}}
	for _, group := range b.Groups {
		g.purposes[group.ID] = layout.Purpose{Class: layout.StandardClass, Scheme: g.class.Scheme, Survives: layout.LevelNode}
	}
	return g
}

// resolved returns l with the group that holds the part now, following any splits.
func (s *slotsModel) resolved(l layout.Layout) layout.Layout {
	l.Group = layout.Resolve(s.splits, l)
	return l
}

func (s *slotsModel) isSplit(id layout.GroupID) bool { return s.purposes[id].Ended }

func (s *slotsModel) split(x *topology.SplitGroups) error {
	count := layout.GroupID(len(s.epoch))
	switch {
	case x.Version != s.class.Version:
		return txn.ErrClassChanged
	case x.First != count:
		return txn.ErrGroupsExist
	}
	s.splits = append(s.splits, make([]layout.Group, int(count)-len(s.splits))...)
	for id := range count {
		p := s.purposes[id]
		if p.Ended || p.Scheme != s.class.Scheme {
			continue
		}
		first := layout.GroupID(len(s.epoch))
		s.epoch[id]++
		for half := first; half < first+2; half++ {
			s.epoch[half], s.purposes[half] = s.epoch[id], p
			for slot := range uint8(p.Scheme.Total()) {
				from, to := modelSlot{id, slot}, modelSlot{half, slot}
				s.holder[to], s.moves[to], s.past[to] = s.holder[from], s.moves[from], slices.Clone(s.past[from])
			}
		}
		maps.DeleteFunc(s.holder, func(at modelSlot, _ layout.DriveID) bool { return at.group == id })
		p.Ended = true
		s.purposes[id], s.splits[id].Halves = p, first
	}
	return nil
}

// hasEmpty reports whether the group has a slot without a drive.
func (s *slotsModel) hasEmpty(id layout.GroupID) bool {
	for at, holder := range s.holder {
		if at.group == id && holder.IsZero() {
			return true
		}
	}
	return false
}

// quorum returns how many durable chunks a part must have.
func (s *slotsModel) quorum(l layout.Layout) int {
	l = s.resolved(l)
	if filled := s.purposes[l.Group].Filled; s.hasEmpty(l.Group) || filled > 0 && l.Attempt.Began() <= filled {
		return int(l.Scheme.Data)
	}
	return l.Scheme.WriteQuorum()
}

// level returns the fault tolerance of a group. Each zone is one rack.
func (s *slotsModel) level(id layout.GroupID) layout.Level {
	var holders []layout.DriveID
	for at, holder := range s.holder {
		if at.group != id {
			continue
		}
		if !s.moves[at].Former.IsZero() {
			return layout.LevelNone
		}
		holders = append(holders, holder)
	}
	return s.spread(holders, s.purposes[id].Scheme)
}

func (s *slotsModel) spread(holders []layout.DriveID, scheme layout.Scheme) layout.Level {
	level := layout.LevelZone
	nodes, zones := map[layout.NodeID]int{}, map[string]int{}
	for _, holder := range holders {
		if holder.IsZero() {
			return layout.LevelNone
		}
		if zones[s.drives[holder].Zone]++; zones[s.drives[holder].Zone] > int(scheme.Parity) {
			level = min(level, layout.LevelNode)
		}
		if nodes[s.drives[holder].Node]++; nodes[s.drives[holder].Node] > int(scheme.Parity) {
			level = layout.LevelDrive
		}
	}
	return level
}

func (s *slotsModel) add(groups []layout.Group) error {
	for _, g := range groups {
		_, known := s.drives[g.Slots[0]]
		_, second := s.drives[g.Slots[1]]
		if !known || !second && !g.Slots[1].IsZero() || g.Slots[0] == g.Slots[1] || g.Survives > s.spread(g.Slots, g.Scheme) {
			return txn.ErrInvalid
		}
	}
	if int(groups[0].ID) != len(s.epoch) {
		return txn.ErrGroupsExist
	}
	for _, g := range groups {
		s.epoch[g.ID], s.purposes[g.ID] = g.Epoch, g.Purpose
		for slot, holder := range g.Slots {
			s.holder[modelSlot{g.ID, uint8(slot)}] = holder
		}
	}
	return nil
}

// filled records that an empty slot of a group has been assigned a drive.
func (s *slotsModel) filled(id layout.GroupID) {
	if !s.hasEmpty(id) {
		p := s.purposes[id]
		p.Filled = s.now
		s.purposes[id] = p
	}
}

func (s *slotsModel) setClass(c layout.Class) error {
	if s.class.Version != c.Version {
		return txn.ErrClassChanged
	}
	for _, p := range s.purposes {
		if p.Scheme == c.Scheme {
			if c.Since = s.class.Since; c.Scheme != s.class.Scheme {
				c.Since = s.now
			}
			c.Version++
			s.class = c
			return nil
		}
	}
	return txn.ErrInvalid
}

func (s *slotsModel) changeGroups(changes []topology.GroupChange) error {
	for _, c := range changes {
		if s.isSplit(c.Group) || s.epoch[c.Group] != c.Epoch || c.Survives > s.level(c.Group) {
			return txn.ErrSlotChanged
		}
	}
	for _, c := range changes {
		p := s.purposes[c.Group]
		p.Survives = c.Survives
		s.purposes[c.Group] = p
	}
	return nil
}

// compareGrowth compares the groups with the model, and checks that every part has the write quorum of its group.
func (s *slotsModel) compareGrowth(t *testing.T, b *bench, fresh *Machine) {
	t.Helper()
	purposes := map[layout.GroupID]layout.Purpose{}
	for _, g := range fresh.Groups {
		purposes[g.ID] = g.Purpose
		if fresh.IsOld(g) != (s.isSplit(g.ID) || g.Scheme != s.class.Scheme) {
			t.Fatalf("group %d of %s is old: %t; new parts are of %s", g.ID, g.Scheme, fresh.IsOld(g), s.class.Scheme)
		}
	}
	if !maps.Equal(purposes, s.purposes) || fresh.Class(layout.StandardClass) != s.class {
		t.Fatalf("purposes %+v of class %+v; want %+v of %+v", purposes, fresh.Classes, s.purposes, s.class)
	}
	parts, err := maintenance.AllParts(b.DB, nil, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range parts {
		if err := fresh.Groups[s.resolved(p.Layout).Group].Check(p.Layout); err != nil {
			t.Fatalf("part %d of %s: %v", p.Number, p.Upload, err)
		}
	}
}

// growth returns a random command that adds or changes whole groups.
func (g *generator) growth(id uint64) txn.Command {
	request := testRequest(id)
	late := uint32(max(0, g.IntN(6)-4))
	if g.version >= txn.Version7 && len(g.groups) < 30 && g.IntN(8) == 0 {
		return &topology.SplitGroups{Request: request, Class: layout.StandardClass, Version: g.class, First: layout.GroupID(len(g.groups) + int(late))}
	}
	switch g.IntN(3) {
	case 0:
		x := &topology.AddGroups{Request: request}
		for i := range 1 + g.IntN(2) {
			group := layout.Group{ID: layout.GroupID(len(g.groups) + i + int(late)), Epoch: 1, Slots: []layout.DriveID{{1, byte(1 + g.IntN(9))}, {}}}
			group.Purpose = layout.Purpose{Class: layout.StandardClass, Scheme: layout.Scheme{Data: 1, Parity: 1}}
			if g.IntN(2) == 0 {
				group.Slots[1], group.Survives = layout.DriveID{1, byte(1 + g.IntN(9))}, layout.Level(g.IntN(4))
			}
			x.Groups = append(x.Groups, group)
		}
		return x
	case 1:
		scheme := []layout.Scheme{{Data: 4, Parity: 2}, {Data: 1, Parity: 1}, {Data: 2, Parity: 1}}[g.IntN(3)]
		return &topology.SetClass{Request: request, Class: layout.Class{Name: layout.StandardClass, Scheme: scheme, Auto: g.IntN(2) == 0, Version: g.class + uint64(late)}}
	}
	group := g.groups[g.IntN(len(g.groups))]
	return &topology.ChangeGroups{Request: request, Changes: []topology.GroupChange{{Group: group.ID, Epoch: group.Epoch - late, Survives: layout.Level(g.IntN(4))}}}
}
