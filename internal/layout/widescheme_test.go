package layout

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// nodesOf returns node descriptions for fleetOf: the given kinds, repeated count times.
func nodesOf(count int, kinds ...string) []string { return slices.Repeat(kinds, count) }

func TestANewClusterGetsAWideSchemeWhereThatCostsNoTolerance(t *testing.T) {
	for _, tc := range []struct {
		name  string
		fleet []string
		want  Scheme
	}{
		{"1×8", nodesOf(1, "a 8"), Scheme{4, 2}},
		{"1×12: no drive to rebuild on", nodesOf(1, "a 12"), Scheme{4, 2}},
		{"1×16", nodesOf(1, "a 16"), Scheme{8, 4}},
		{"1×24: 12+4 would not survive a node once there are three", nodesOf(1, "a 24"), Scheme{8, 4}},
		{"2×24", nodesOf(2, "a 24"), Scheme{1, 1}},
		{"3×4", nodesOf(3, "a 4"), Scheme{4, 2}},
		{"3×12: one node would rebuild alone", nodesOf(3, "a 12"), Scheme{4, 2}},
		{"4×2", nodesOf(4, "a 2"), Scheme{4, 2}},
		{"4×3", nodesOf(4, "a 3"), Scheme{6, 3}},
		{"4×4", nodesOf(4, "a 4"), Scheme{8, 3}},
		{"4×12", nodesOf(4, "a 12"), Scheme{8, 3}},
		{"5×3", nodesOf(5, "a 3"), Scheme{8, 3}},
		{"5×4", nodesOf(5, "a 4"), Scheme{12, 4}},
		{"6×2", nodesOf(6, "a 2"), Scheme{4, 2}},
		{"6×12", nodesOf(6, "a 12"), Scheme{4, 2}},
		{"8×4: a node failure would interrupt uploads", nodesOf(8, "a 4"), Scheme{4, 2}},
		{"9×4", nodesOf(9, "a 4"), Scheme{4, 2}},
		{"10×1", nodesOf(10, "a 1"), Scheme{6, 3}},
		{"11×4", nodesOf(11, "a 4"), Scheme{6, 3}},
		{"12×1", nodesOf(12, "a 1"), Scheme{8, 3}},
		{"16×1", nodesOf(16, "a 1"), Scheme{8, 3}},
		{"17×1", nodesOf(17, "a 1"), Scheme{12, 4}},
		{"40×12", nodesOf(40, "a 12"), Scheme{12, 4}},
		{"three zones of two nodes", nodesOf(2, "a 4", "b 4", "c 4"), Scheme{4, 2}},
		{"three zones of four nodes", nodesOf(4, "a 4", "b 4", "c 4"), Scheme{6, 3}},
		{"three zones of six nodes", nodesOf(6, "a 4", "b 4", "c 4"), Scheme{8, 4}},
		{"three racks of six nodes", nodesOf(6, "a/1 4", "a/2 4", "a/3 4"), Scheme{8, 4}},
		{"six zones, of which two may fail", nodesOf(3, "a 1", "b 1", "c 1", "d 1", "e 1", "f 1"), Scheme{8, 4}},
		{"four nodes in three zones", []string{"a 4", "a 4", "b 4", "c 4"}, Scheme{4, 2}},
		{"one large node of four", []string{"a 24", "a 2", "a 2", "a 2"}, Scheme{4, 2}},
		{"one small node of four", []string{"a 12", "a 12", "a 12", "a 1"}, Scheme{6, 3}},
	} {
		if got := AutoScheme(fleetOf(tc.fleet...).Takers); got != tc.want {
			t.Errorf("%s: %s, want %s", tc.name, got, tc.want)
		}
	}
}

// With 4+2, groups can consist of large drives only. Every 8+4 group needs four of the small drives, which would
// limit the capacity.
func TestSmallDrivesDoNotMakeASchemeWider(t *testing.T) {
	for _, nodes := range [][]string{nodesOf(1, "a 16"), nodesOf(4, "a 4")} {
		drives := fleetOf(nodes...).Takers
		for i := range drives {
			drives[i].CapacityBytes <<= 4 * (i % 2)
		}
		if got := AutoScheme(drives); got != BaseScheme {
			t.Errorf("%v: %s, want %s", nodes, got, BaseScheme)
		}
	}
}

func TestAnExistingClusterOnlyGetsASuggestion(t *testing.T) {
	for _, tc := range []struct {
		has   Scheme
		fleet []string
		want  Scheme // equal to has if nothing must be suggested
	}{
		{Scheme{4, 2}, nodesOf(4, "a 4"), Scheme{8, 3}},
		{Scheme{4, 2}, nodesOf(3, "a 4"), Scheme{4, 2}},
		{Scheme{4, 2}, nodesOf(2, "a 4"), Scheme{4, 2}},
		{Scheme{8, 3}, nodesOf(5, "a 4"), Scheme{12, 4}},
		{Scheme{8, 3}, nodesOf(6, "a 4"), Scheme{4, 2}}, // 4+2 tolerates two node failures here
		{Scheme{12, 4}, nodesOf(8, "a 4"), Scheme{12, 4}},
		{Scheme{12, 4}, nodesOf(1, "a 24"), Scheme{12, 4}},
		{Scheme{12, 4}, nodesOf(3, "a 4"), Scheme{12, 4}},
		{Scheme{3, 3}, nodesOf(4, "a 4"), Scheme{3, 3}},
	} {
		drives := fleetOf(tc.fleet...).Takers
		if got, ok := tc.has.Suggested(drives); got != tc.want || ok != (got != tc.has) {
			t.Errorf("%s on %v: %s, %t; want %s", tc.has, tc.fleet, got, ok, tc.want)
		}
	}
	for _, from := range []Scheme{{1, 1}, {2, 1}, {4, 2}} {
		if got := from.Raised(fleetOf(nodesOf(5, "a 4")...).Takers); got != BaseScheme {
			t.Errorf("a growing cluster goes from %s to %s, want %s", from, got, BaseScheme)
		}
	}
}

// AutoScheme evaluates only a sample of groups, and estimates their capacity. This test checks its choice against
// the groups that the cluster really gets.
func TestAWideSchemeNeverCostsToleranceOrSpace(t *testing.T) {
	r, wide := rand.New(rand.NewPCG(1, 2)), 0
	for range 150 {
		var nodes []string
		zones, most := []int{1, 1, 2, 3, 4, 6}[r.IntN(6)], 1+r.IntN(6)
		for i := range []int{1, 3, 4, 4, 5, 5, 7, 10, 13, 18}[r.IntN(10)] {
			nodes = append(nodes, fmt.Sprint("z", i%zones, " ", most+r.IntN(3)))
		}
		f, unequal := fleetOf(nodes...), 1+r.IntN(3)
		v := &View{Nodes: map[NodeID]NodeState{}, Drives: map[DriveID]DriveStatus{}}
		for i := range f.Takers {
			d := &f.Takers[i]
			d.CapacityBytes *= int64(2 + r.IntN(unequal))
			v.Nodes[d.Node], v.Drives[d.Drive] = NodeState{Zone: d.Zone}, DriveStatus{Node: d.Node, Alive: true}
		}
		s := AutoScheme(f.Takers)
		if s.Total() <= BaseScheme.Total() {
			continue
		}
		wide++
		measure := func(s Scheme) (level Level, nodes int, payload float64) {
			v.Groups = groupsOn(t, s, f.Takers...)
			_, nodes = v.Tolerance(Hardware{}, MaxShards)
			usable := s.Usable(f.Takers, func(d Candidate) int64 { return d.CapacityBytes })
			return v.Survives(), nodes, float64(usable.FullSchemeRaw) * s.UsableShare()
		}
		level, failures, payload := measure(s)
		baseLevel, baseFailures, basePayload := measure(BaseScheme)
		if level < baseLevel || failures < baseFailures || payload < 0.93*basePayload {
			t.Errorf("%v: %s survives a %s and %d nodes, and holds %.3g bytes; 4+2 a %s, %d and %.3g", nodes, s, level, failures, payload, baseLevel, baseFailures, basePayload)
		}
	}
	if wide < 20 {
		t.Errorf("only %d clusters got a wide scheme", wide)
	}
}
