package layout

import (
	"errors"
	"testing"
)

// drive returns a drive with ID i on the given node, with a size in MiB.
func drive(i, node byte, mib int64) Candidate {
	return Candidate{Drive: DriveID{i}, Node: NodeID{node}, Zone: string('a' + rune(node)), CapacityBytes: mib << 20, FreeBytes: mib << 20}
}

func fleetOfDrives(drives ...Candidate) *Fleet {
	f := &Fleet{Takers: drives, Places: map[DriveID]Candidate{}}
	for _, c := range drives {
		f.Places[c.Drive] = c
	}
	return f
}

func groupsOn(t *testing.T, s Scheme, drives ...Candidate) []Group {
	t.Helper()
	groups, err := NewGroups(s, drives, GroupCount(len(drives), s.Total()))
	if err != nil {
		t.Fatal(err)
	}
	return Balanced(groups, drives)
}

func TestUsableCapacity(t *testing.T) {
	for name, tc := range map[string]struct {
		scheme            Scheme
		drives            []Candidate
		payload, stranded int64 // MiB, rounded
	}{
		"equal mirror":           {Scheme{1, 1}, []Candidate{drive(1, 1, 100), drive(2, 1, 100)}, 100, 0},
		"small second drive":     {Scheme{1, 1}, []Candidate{drive(1, 1, 2048), drive(2, 1, 100)}, 100, 1948},
		"1+0":                    {SingleCopy, []Candidate{drive(1, 1, 2048), drive(2, 1, 100)}, 2148, 0},
		"two small match a big":  {Scheme{1, 1}, []Candidate{drive(1, 1, 200), drive(2, 1, 100), drive(3, 1, 100)}, 200, 0},
		"copies on two nodes":    {Scheme{1, 1}, []Candidate{drive(1, 1, 100), drive(2, 1, 100), drive(3, 2, 50)}, 50, 150},
		"2+1, and then 1+1":      {Scheme{2, 1}, []Candidate{drive(1, 1, 100), drive(2, 2, 100), drive(3, 3, 10)}, 20 + 90, 180},
		"one drive of a mirror":  {Scheme{1, 1}, []Candidate{drive(1, 1, 100)}, 0, 100},
		"the other one is full ": {Scheme{1, 1}, []Candidate{drive(1, 1, 100), drive(2, 1, 0)}, 0, 100},
	} {
		u := tc.scheme.Usable(tc.drives, func(c Candidate) int64 { return c.FreeBytes })
		if (u.Payload+1<<19)>>20 != tc.payload || (u.Stranded+1<<19)>>20 != tc.stranded {
			t.Errorf("%s: %d MiB usable and %d stranded, want %d and %d", name, u.Payload>>20, u.Stranded>>20, tc.payload, tc.stranded)
		}
	}
}

func TestSingleCopyStaysOnOneNodeInProportion(t *testing.T) {
	big, small, joined := drive(1, 1, 2048), drive(2, 1, 100), drive(3, 2, 1<<20)
	p := fleetOfDrives(big, small, joined).Plan(groupsOn(t, SingleCopy, big, small))
	if p.Held(big.Drive) != 61 || p.Held(small.Drive) != 3 {
		t.Errorf("2048 MiB have %d slots, and 100 MiB have %d", p.Held(big.Drive), p.Held(small.Drive))
	}
	for _, next := range []func() (Change, bool){p.Balance, p.Spread, p.Fill} {
		if c, ok := next(); ok {
			t.Errorf("a slot moves to %s", c.To)
		}
	}
	for _, g := range p.Groups {
		if to, ok := p.NextHolder(g.ID, 0); !ok || to == joined.Drive || g.Survives != LevelNone {
			t.Fatalf("group %d survives %s, and its next holder is %s", g.ID, g.Survives, to)
		}
	}
}

func TestOnlyAGroupOfSingleCopyTakesOneCopy(t *testing.T) {
	l := Layout{Scheme: SingleCopy, Size: 1, Slots: []uint8{0}, Durable: 1}
	a, b := drive(1, 1, 100), drive(2, 1, 100)
	if err := groupsOn(t, SingleCopy, a, b)[0].Check(l); err != nil {
		t.Error(err)
	}
	if err := groupsOn(t, Scheme{1, 1}, a, b)[0].Check(l); !errors.Is(err, ErrBadLayout) {
		t.Errorf("a mirror takes one copy: %v", err)
	}
}

func TestASecondCopyIsNeededUnlessTheOtherStays(t *testing.T) {
	a, b := DriveID{1}, DriveID{2}
	current := Group{ID: 1, Slots: []DriveID{a}, Purpose: Purpose{Scheme: SingleCopy}}
	for name, tc := range map[string]struct {
		scheme   Scheme
		moves    []Move
		draining DriveID
		needed   bool
	}{
		"the first copy stays":         {scheme: Scheme{1, 1}},
		"the second is being made":     {scheme: Scheme{1, 1}, moves: []Move{{}, {Former: b}}},
		"the first is being made":      {scheme: Scheme{1, 1}, moves: []Move{{Former: a}, {}}, needed: true},
		"the first drive is draining":  {scheme: Scheme{1, 1}, draining: a, needed: true},
		"the chunks are not all alike": {scheme: Scheme{2, 1}, needed: true},
	} {
		old := Group{Slots: []DriveID{a, b}, Moves: tc.moves, Purpose: Purpose{Scheme: tc.scheme}, Old: true}
		got := WithoutSecondCopies([]Group{old, current}, func(s DriveID) bool { return s != tc.draining })[0]
		if got.Slots[0] != a || (got.Slots[1] == b) != tc.needed || old.Slots[1] != b {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestRescue(t *testing.T) {
	a1, a2, b, c := drive(1, 1, 100), drive(2, 1, 100), drive(3, 2, 100), drive(4, 3, 100)
	for name, tc := range map[string]struct {
		spare Candidate
		use   DriveUse // the state of drive b
		bytes int64    // in each slot
		moves bool
	}{
		"down, and another node":           {c, UseDown, 1, true},
		"down, and a drive of this node":   {a2, UseDown, 1, true},
		"full, and another node":           {c, UseFull, 1, true},
		"full, and a drive of this node":   {a2, UseFull, 1, false},
		"down, and no space for the slots": {c, UseDown, 1 << 30, false},
	} {
		groups := groupsOn(t, Scheme{1, 1}, a1, b)
		use := func(s DriveID) DriveUse { return map[DriveID]DriveUse{b.Drive: tc.use}[s] }
		f := fleetOfDrives(a1, tc.spare)
		f.Places[b.Drive], f.Bytes = b, NewSlotBytes(groups)
		for id := range f.Bytes {
			f.Bytes[id] = []int64{2 * tc.bytes, 2 * tc.bytes}
		}
		f.Bytes[7] = []int64{tc.bytes, tc.bytes}
		p := f.Plan(groups)
		change, ok := p.Rescue(use)
		if !Blocked(groups, use) || ok != tc.moves {
			t.Errorf("%s: moves: %t", name, ok)
		}
		if !ok {
			continue
		}
		if p.Apply(change); Blocked(p.Groups, use) || change.Group.ID != 7 {
			t.Errorf("%s: %+v does not unblock the group with the least data", name, change)
		}
	}
}

// While slot 0 leaves node 1, a second slot that arrives there would make that node cost two slots.
func TestARescueWaitsIfTwoMovesWouldCostANodeFailure(t *testing.T) {
	former, spare, holder := drive(1, 1, 100), drive(2, 1, 100), drive(3, 2, 100)
	g := Group{Purpose: Purpose{Scheme: Scheme{2, 2}, Survives: LevelNode}, Slots: []DriveID{holder.Drive}}
	f := fleetOfDrives(spare, holder)
	f.Places[former.Drive] = former
	for _, full := range []Candidate{drive(4, 3, 100), drive(5, 4, 100), drive(6, 5, 100)} {
		g.Slots, f.Places[full.Drive] = append(g.Slots, full.Drive), full
	}
	use := func(s DriveID) DriveUse {
		if s == holder.Drive || s == spare.Drive {
			return UseWritable
		}
		return UseFull
	}
	for _, moves := range [][]Move{nil, {{Former: former.Drive, Epoch: 1}, {}, {}, {}}} {
		g.Moves = moves
		f.Bytes = NewSlotBytes([]Group{g})
		if _, ok := f.Plan([]Group{g}).Rescue(use); ok == g.AnyUnsettled() {
			t.Errorf("another slot is moving: %t; the rescue starts: %t", g.AnyUnsettled(), ok)
		}
	}
}

func TestNewPartsGetTwoCopiesAsSoonAsOneGroupHasTwoDrives(t *testing.T) {
	a, b := drive(1, 1, 100), drive(2, 2, 100)
	v := &View{Groups: groupsOn(t, Scheme{1, 1}, a), Drives: map[DriveID]DriveStatus{a.Drive: {Writable: true}, b.Drive: {Writable: true}}}
	v.Groups[9].Slots[1] = b.Drive
	for i := range byte(50) {
		if p, err := Place(v, AttemptID{i}, -1); err != nil || p.Group.ID != 9 {
			t.Fatalf("placed in %+v: %v", p.Group, err)
		}
	}
}
