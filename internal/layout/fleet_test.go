package layout

import (
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
)

// newFleet returns a fleet of n nodes with one drive each, spread over the given number of zones.
func newFleet(n, zones int, capacity func() int64) *Fleet {
	f := &Fleet{Places: map[DriveID]Candidate{}}
	for i := range n {
		f.add(i, zones, capacity())
	}
	return f
}

func (f *Fleet) add(i, zones int, capacity int64) Candidate {
	c := Candidate{Drive: NewDriveID(), Node: NewNodeID(), Zone: string(rune('a' + i%zones)), CapacityBytes: capacity}
	f.Takers = append(f.Takers, c)
	f.Places[c.Drive] = c
	return c
}

// Balance returns the next change of a plan for these groups.
func (f *Fleet) Balance(groups []Group) (c Change, ok bool) { return f.Plan(groups).Balance() }

// checkSpread checks that every group uses as many different nodes and zones as possible.
func (f *Fleet) checkSpread(t *testing.T, groups []Group, zones int) {
	t.Helper()
	there := map[NodeID]bool{}
	for _, c := range f.Takers {
		there[c.Node] = true
	}
	for _, g := range groups {
		nodes, used := map[NodeID]bool{}, map[string]int{}
		for _, s := range g.Slots {
			nodes[f.Places[s].Node] = true
			used[f.Places[s].Zone]++
		}
		if len(nodes) != min(len(there), len(g.Slots)) || len(used) != min(zones, len(g.Slots)) {
			t.Fatalf("group %d is on %d of %d nodes in %d of %d zones", g.ID, len(nodes), len(there), len(used), zones)
		}
	}
}

// When a drive is lost, only its slots move. When a node is added, it receives its share of the slots and passes
// none of them on.
func TestMovementIsMinimal(t *testing.T) {
	r := testrand.New(t)
	for range 100 {
		zones := 1 + r.IntN(3)
		n := 9 + r.IntN(8)
		f := newFleet(n, zones, func() int64 { return 1 << 40 })
		groups, err := NewGroups(Scheme{4, 2}, f.Takers, GroupCount(n, 6))
		if err != nil {
			t.Fatal(err)
		}
		groups = Balanced(groups, f.Takers)
		f.checkSpread(t, groups, zones)
		if _, ok := f.Balance(groups); ok {
			t.Fatal("balanced groups are not balanced")
		}
		before := Holdings(groups)

		lost := f.Takers[r.IntN(n)]
		f.Takers = slices.DeleteFunc(f.Takers, func(c Candidate) bool { return c == lost })
		for i := range groups {
			slot := slices.Index(groups[i].Slots, lost.Drive)
			if slot < 0 {
				continue
			}
			to, ok := f.Plan(groups).NextHolder(GroupID(i), uint8(slot))
			if !ok {
				t.Fatalf("no drive takes slot %d of group %d", slot, i)
			}
			groups[i].Slots = slices.Clone(groups[i].Slots)
			groups[i].Slots[slot] = to
		}
		f.checkSpread(t, groups, zones)
		after := Holdings(groups)
		for _, c := range f.Takers {
			if after[c.Drive] < before[c.Drive] {
				t.Fatal("a store that was not lost lost a slot")
			}
		}
		if after[lost.Drive] != 0 {
			t.Fatal("the lost store has slots")
		}

		fresh := f.add(slices.IndexFunc([]string{"a", "b", "c"}, func(z string) bool { return z == lost.Zone }), zones, 1<<40)
		moves, toFresh := 0, 0
		for c, ok := f.Balance(groups); ok; c, ok = f.Balance(groups) {
			g := &groups[c.Group.ID]
			if g.Slots[c.Slot] == fresh.Drive {
				t.Fatal("the new store gives a slot away")
			}
			if moves++; c.To == fresh.Drive {
				toFresh++
			}
			g.Slots = slices.Clone(g.Slots)
			g.Slots[c.Slot] = c.To
		}
		f.checkSpread(t, groups, zones)
		share, there := len(groups)*6/zones, 0 // a share of its zone's slots, because groups use all zones equally
		for _, c := range f.Takers {
			if c.Zone == fresh.Zone {
				there++
			}
		}
		share /= there
		if held := Holdings(groups)[fresh.Drive]; held < share-2 || held > share+1 || held != toFresh {
			t.Fatalf("the new store has %d slots of a share of %d", held, share)
		}
	}
}

// A node gets a second slot of a group only if every other node already has one.
func TestANodeTakesTwoSlotsOnlyIfItMust(t *testing.T) {
	f := newFleet(6, 1, func() int64 { return 1 << 40 })
	groups, err := NewGroups(Scheme{4, 2}, f.Takers, 32)
	if err != nil {
		t.Fatal(err)
	}
	second := Candidate{Drive: NewDriveID(), Node: f.Takers[0].Node, Zone: "a", CapacityBytes: 1 << 40}
	f.Takers, f.Places[second.Drive] = append(f.Takers, second), second
	of := func(c Candidate) uint8 { return uint8(slices.Index(groups[0].Slots, c.Drive)) }
	if to, ok := f.Plan(groups).NextHolder(0, of(f.Takers[1])); !ok || to != second.Drive {
		t.Errorf("a slot goes to %s, %t; there is one store without one", to, ok)
	}
	if to, ok := f.Plan(groups).NextHolder(0, of(f.Takers[0])); !ok || to != second.Drive {
		t.Errorf("the other store of the node does not take its slot: %s, %t", to, ok)
	}
	free := f.add(6, 1, 1<<40)
	if to, ok := f.Plan(groups).NextHolder(0, of(f.Takers[1])); !ok || to != free.Drive {
		t.Errorf("a slot goes to %s, %t; there is a free node", to, ok)
	}
}

// For any mix of drives and drive losses, a node holds at most one slot of a group while there are enough nodes.
// The drives of a node share its slots in proportion to their capacities.
func TestStoresOfANodeShareItsSlots(t *testing.T) {
	r := testrand.New(t)
	for range 20 {
		f := &Fleet{Places: map[DriveID]Candidate{}}
		for range 9 + r.IntN(3) { // enough nodes that some can lose their only drive
			node := NewNodeID()
			for range 1 + r.IntN(3) {
				c := Candidate{Drive: NewDriveID(), Node: node, Zone: "a", CapacityBytes: 1 << (40 + r.IntN(3))}
				f.Takers, f.Places[c.Drive] = append(f.Takers, c), c
			}
		}
		groups, err := NewGroups(Scheme{4, 2}, f.Takers, GroupCount(len(f.Takers), 6))
		if err != nil {
			t.Fatal(err)
		}
		groups = Balanced(groups, f.Takers)
		f.checkSpread(t, groups, 1)
		f.checkShares(t, groups)
		for range 3 { // lose drives one at a time
			lost := f.Takers[r.IntN(len(f.Takers))]
			f.Takers = slices.DeleteFunc(f.Takers, func(c Candidate) bool { return c == lost })
			for i := range groups {
				if slot := slices.Index(groups[i].Slots, lost.Drive); slot >= 0 {
					if to, ok := f.Plan(groups).NextHolder(GroupID(i), uint8(slot)); ok {
						groups[i].Slots = slices.Clone(groups[i].Slots)
						groups[i].Slots[slot] = to
					}
				}
			}
			f.checkSpread(t, groups, 1)
		}
		for c, ok := f.Balance(groups); ok; c, ok = f.Balance(groups) {
			g := &groups[c.Group.ID]
			g.Slots = slices.Clone(g.Slots)
			g.Slots[c.Slot] = c.To
		}
		f.checkSpread(t, groups, 1)
		f.checkShares(t, groups)
	}
}

// checkShares checks that moving a slot between two drives of a node would not improve their balance.
func (f *Fleet) checkShares(t *testing.T, groups []Group) {
	t.Helper()
	held := Holdings(groups)
	for _, a := range f.Takers {
		for _, b := range f.Takers {
			removalGain, additionCost := float64(held[a.Drive]-1)/weight(a), float64(held[b.Drive]+1)/weight(b)
			if a.Node == b.Node && removalGain > additionCost {
				t.Fatalf("of two stores of a node, one of weight %.0f has %d slots, one of %.0f has %d", weight(a), held[a.Drive], weight(b), held[b.Drive])
			}
		}
	}
}

// While a slot is moving, its chunks may be only on the node of its former drive. Another slot of the group goes
// to that node only if there is no other choice.
func TestASlotAvoidsTheFormerNodeOfAMovingSlot(t *testing.T) {
	f := newFleet(8, 1, func() int64 { return 1 << 40 })
	groups, err := NewGroups(Scheme{4, 2}, f.Takers[:6], 1)
	if err != nil {
		t.Fatal(err)
	}
	g, former := groups[0], f.Takers[6]
	second := Candidate{Drive: NewDriveID(), Node: former.Node, Zone: "a", CapacityBytes: 1 << 44}
	f.Places[second.Drive] = second
	f.Takers = []Candidate{second, f.Takers[7]}
	g.Moves = make([]Move, 6)
	g.Moves[0] = Move{Former: former.Drive, Epoch: 2}
	if to, ok := f.Plan([]Group{g}).NextHolder(0, 1); !ok || to != f.Takers[1].Drive {
		t.Errorf("slot 1 goes to %s, %t; the other node is free", to, ok)
	}
	if to, ok := f.Plan([]Group{g}).NextHolder(0, 0); !ok || to != second.Drive {
		t.Errorf("slot 0 goes to %s, %t; its own chunks are there", to, ok)
	}
	f.Takers = f.Takers[:1]
	if to, ok := f.Plan([]Group{g}).NextHolder(0, 1); !ok || to != second.Drive {
		t.Errorf("slot 1 goes to %s, %t; there is one node only", to, ok)
	}
}

// Status lists the drives by node and the controller by ID, and both must plan the same moves.
func TestAForecastDoesNotDependOnTheOrderOfTheDrives(t *testing.T) {
	f := newFleet(12, 1, func() int64 { return 1 << 40 })
	groups, err := NewGroups(Scheme{4, 2}, f.Takers, GroupCount(12, 6))
	if err != nil {
		t.Fatal(err)
	}
	f.add(12, 1, 1<<40)
	f.Bytes = NewSlotBytes(groups)
	want := f.Forecast(groups, true).Steps
	slices.Reverse(f.Takers)
	if got := f.Forecast(groups, true).Steps; len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the steps are %v, and %v with the drives reversed", want, got)
	}
}
