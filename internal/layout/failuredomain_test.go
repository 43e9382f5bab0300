package layout

import (
	"fmt"
	"testing"
)

// fleetOf returns a fleet with the given nodes, each described as for join.
func fleetOf(nodes ...string) *Fleet {
	f := &Fleet{Places: map[DriveID]Candidate{}}
	for _, n := range nodes {
		f.join(n)
	}
	return f
}

// join adds a node, described by its zone and number of drives. For example, "a/r1 2" is two drives in rack r1 of
// zone a.
func (f *Fleet) join(n string) {
	var zone string
	var drives int
	if _, err := fmt.Sscanf(n, "%s %d", &zone, &drives); err != nil {
		panic(err)
	}
	node := NewNodeID()
	for range drives {
		c := Candidate{Drive: NewDriveID(), Node: node, Zone: zone, CapacityBytes: 1 << 40}
		f.Takers, f.Places[c.Drive] = append(f.Takers, c), c
	}
}

func (f *Fleet) where(s DriveID) Candidate { return f.Places[s] }

// New groups are spread as widely as the drives allow, and record the resulting fault tolerance.
func TestNewGroupsAreSpreadAsWideAsCanBe(t *testing.T) {
	for _, tc := range []struct {
		name   string
		scheme Scheme
		fleet  []string
		want   Level
	}{
		{"one drive", Scheme{1, 1}, []string{"a 1"}, LevelNone},
		{"two drives of a node", Scheme{1, 1}, []string{"a 2"}, LevelDrive},
		{"six drives of a node", Scheme{4, 2}, []string{"a 6"}, LevelDrive},
		{"two nodes", Scheme{1, 1}, []string{"a 1", "a 1"}, LevelNode},
		{"three nodes of two drives", Scheme{4, 2}, []string{"a 2", "a 2", "a 2"}, LevelNode},
		{"three nodes, one with most drives", Scheme{4, 2}, []string{"a 1", "a 1", "a 4"}, LevelDrive},
		{"six nodes", Scheme{4, 2}, []string{"a 1", "a 1", "a 1", "a 1", "a 1", "a 1"}, LevelNode},
		{"three zones", Scheme{4, 2}, []string{"a 1", "b 1", "c 1", "a 1", "b 1", "c 1"}, LevelZone},
		{"three zones, too many shards", Scheme{8, 3}, []string{"a 2", "b 2", "c 2", "a 2", "b 2", "c 2"}, LevelNode},
		{"three zones that hold three each", Scheme{6, 3}, []string{"a 2", "b 2", "c 2", "a 2", "b 2", "c 2"}, LevelZone},
		{"three racks", Scheme{4, 2}, []string{"a/1 1", "a/2 1", "a/3 1", "a/1 1", "a/2 1", "a/3 1"}, LevelRack},
		{"racks in three zones", Scheme{4, 2}, []string{"a/1 1", "a/2 1", "b/1 1", "b/2 1", "c/1 1", "c/2 1"}, LevelZone},
	} {
		f := fleetOf(tc.fleet...)
		groups, err := NewGroups(tc.scheme, f.Takers, 32)
		if err != nil {
			t.Fatal(err)
		}
		for _, g := range Balanced(groups, f.Takers) {
			if g.Survives != tc.want {
				t.Fatalf("%s: a group survives the loss of a %s, want %s", tc.name, g.Survives, tc.want)
			}
		}
	}
	if groups, err := NewGroups(Scheme{4, 2}, fleetOf("a 5").Takers, 32); err == nil {
		t.Errorf("five stores have groups of %d slots", len(groups[0].Slots))
	}
}

// As a cluster grows, its groups are spread more widely and rebalanced. No move lowers a group's fault tolerance,
// and the moves come to an end.
func TestGroupsSpreadAsNodesAreAdded(t *testing.T) {
	f := fleetOf("a/1 6")
	groups, err := NewGroups(Scheme{4, 2}, f.Takers, 32)
	if err != nil {
		t.Fatal(err)
	}
	groups = Balanced(groups, f.Takers)
	for _, step := range []struct {
		comes string
		want  Level
	}{
		{"a/1 2", LevelDrive}, {"a/1 3", LevelNode}, {"a/2 2", LevelNode}, {"a/2 1", LevelNode}, {"a/3 2", LevelNode}, {"a/3 2", LevelRack},
		{"b/1 4", LevelRack}, {"b/1 2", LevelRack}, {"c/1 2", LevelRack}, {"c/2 1", LevelZone},
	} {
		f.join(step.comes)
		p := f.Plan(groups)
		for moves := 0; ; moves++ {
			c, ok := p.Spread()
			if !ok {
				c, ok = p.Balance()
			}
			if !ok {
				break
			}
			if moves > len(groups)*20 {
				t.Fatalf("with %s slots move on and on", step.comes)
			}
			before := p.Groups[c.Group.ID].Level(f.where)
			if p.Apply(c); p.Groups[c.Group.ID].Level(f.where) < before {
				t.Fatalf("with %s a group that survives the loss of a %s survives less", step.comes, before)
			}
		}
		groups = p.Groups
		for _, g := range groups {
			if got := g.Level(f.where); got != step.want {
				t.Fatalf("with %s a group survives the loss of a %s, want %s: %v", step.comes, got, step.want, g.Slots)
			}
		}
	}
}

// If the operator has not chosen a scheme, the scheme depends on the number of drives and nodes.
func TestTheSchemeFollowsTheDrives(t *testing.T) {
	for _, tc := range []struct {
		name  string
		fleet []string
		want  Scheme
	}{
		{"one drive", []string{"a 1"}, Scheme{1, 1}},
		{"two drives", []string{"a 2"}, Scheme{1, 1}},
		{"five drives", []string{"a 5"}, Scheme{2, 1}},
		{"twelve drives", []string{"a 12"}, Scheme{4, 2}},
		{"two nodes", []string{"a 2", "a 2"}, Scheme{1, 1}},
		{"two nodes of many drives", []string{"a 6", "a 6"}, Scheme{1, 1}},
		{"three nodes", []string{"a 1", "a 1", "a 1"}, Scheme{2, 1}},
		{"three nodes of two drives", []string{"a 2", "a 2", "a 2"}, Scheme{4, 2}},
		{"six nodes in two zones", []string{"a 1", "b 1", "a 1", "b 1", "a 1", "b 1"}, Scheme{4, 2}},
	} {
		if got := AutoScheme(fleetOf(tc.fleet...).Takers); got != tc.want {
			t.Errorf("%s: %s, want %s", tc.name, got, tc.want)
		}
	}
	for _, tc := range []struct {
		from  Scheme
		fleet []string
		want  Scheme
	}{
		{Scheme{1, 1}, []string{"a 1", "a 1", "a 1"}, Scheme{2, 1}},
		{Scheme{1, 1}, []string{"a 3", "a 3"}, Scheme{1, 1}},
		{Scheme{1, 1}, []string{"a 3", "b 3", "a 3", "b 3"}, Scheme{1, 1}}, // only 1+1 survives the loss of a zone here
		{Scheme{2, 1}, []string{"a 2", "a 2"}, Scheme{2, 1}},               // the scheme never gets narrower
		{Scheme{2, 1}, []string{"a 2", "a 2", "a 2"}, Scheme{4, 2}},
	} {
		if got := tc.from.Raised(fleetOf(tc.fleet...).Takers); got != tc.want {
			t.Errorf("from %s with %v: %s, want %s", tc.from, tc.fleet, got, tc.want)
		}
	}
}

// Drives that are down count as already lost, which lowers the fault tolerance.
func TestAViewSurvivesWhatIsLeft(t *testing.T) {
	v := testView(t, Scheme{4, 2}, 6, 3)
	drive := func(i int) DriveID { return v.Groups[0].Slots[i] }
	for _, step := range []struct {
		change func()
		want   Level
	}{
		{func() {}, LevelZone},
		{func() { v.setUp(drive(0), false) }, LevelNode},
		{func() { v.setUp(drive(1), false) }, LevelNone},
		{func() { v.setUp(drive(0), true) }, LevelNode},
		{func() { v.setUp(drive(1), true); v.Groups[7].Moves = []Move{{Former: v.Groups[7].Slots[0], Epoch: 2}} }, LevelNode}, // a formerly empty slot is being filled
	} {
		step.change()
		if got := v.Survives(); got != step.want {
			t.Errorf("with stores %+v it survives the loss of a %s, want %s", v.Drives, got, step.want)
		}
	}
}
