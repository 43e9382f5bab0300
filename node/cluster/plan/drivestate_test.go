package plan

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// fiveDrives are on three nodes; two of them take no slots.
func fiveDrives(free int64) []admin.Node {
	drive := func(id byte, state string) admin.Store {
		return admin.Store{ID: layout.DriveID{id}, State: admin.StoreUp, Duty: state, CapacityBytes: 100, FreeBytes: free}
	}
	return []admin.Node{
		{ID: layout.NodeID{1}, Stores: []admin.Store{drive(1, "in"), drive(2, "in")}},
		{ID: layout.NodeID{2}, Stores: []admin.Store{drive(3, "in"), drive(4, "draining")}},
		{ID: layout.NodeID{3}, Stores: []admin.Store{drive(5, "out")}},
	}
}

// The slots of a drive move to the other drive of its node, if that has enough free space and is not removed too.
func TestWhoTakesTheSlotsOfDrives(t *testing.T) {
	groups := []layout.Group{{ID: 0, Slots: []layout.DriveID{{1}, {3}}}, {ID: 1, Slots: []layout.DriveID{{3}, {1}}}}
	bytes := layout.SlotBytes{{10, 10}, {10, 10}}
	for _, tc := range []struct {
		name     string
		free     int64
		gone     []layout.DriveID
		want     admin.StorePlan
		homeless int
	}{
		{"one drive", 50, []layout.DriveID{{1}}, admin.StorePlan{Slots: 2, Bytes: 20, Targets: 2, Room: 2 * 45}, 0},
		{"both drives", 50, []layout.DriveID{{1}, {2}}, admin.StorePlan{Slots: 2, Bytes: 20, Targets: 1, Room: 45}, 2},
		{"room for one slot beside what clients need", 24, []layout.DriveID{{1}}, admin.StorePlan{Slots: 2, Bytes: 20, Targets: 2, Room: 2 * 19}, 1},
	} {
		var plan admin.StorePlan
		fleet := Fleet(metadata.Topology{}, fiveDrives(tc.free), nil)
		fleet.Bytes = bytes
		if _, homeless, _ := planSlots(&plan, groups, fleet, tc.gone, bytes, false); plan != tc.want || homeless != tc.homeless {
			t.Errorf("%s: %+v, %d slots without a taker; want %+v, %d", tc.name, plan, homeless, tc.want, tc.homeless)
		}
	}
}

func TestEvaluateDriveChange(t *testing.T) {
	const drain, out, replace = metadata.DriveDraining, metadata.DriveOut, metadata.DriveDead
	for _, tc := range []struct {
		name      string
		state     []change
		to        metadata.DriveStateRecord // of drive 1
		tolerance int
		problem   string
	}{
		{"all there", nil, out, 1, ""},
		{"a chunk is skipped", []change{skipped(0)}, out, 0, "parts would have no redundancy"},
		{"a chunk is skipped", []change{skipped(0)}, drain, 0, ""},
		{"its own chunk is skipped", []change{skipped(1)}, out, 1, ""},
		{"a chunk is skipped, and its slot is leaving", []change{skipped(0), moving(1, 6)}, out, 0, "parts would have no redundancy"},
		{"a node cannot heal", []change{healingBlocked(2)}, out, 0, safety.NotChecked},
		{"its node cannot heal", []change{healingBlocked(1)}, out, 1, ""},
		{"two nodes are in maintenance", []change{announced(4, 5)}, out, 1, "maintenance are stopped: n4, n5"},
		{"two nodes are in maintenance", []change{announced(4, 5)}, drain, 1, ""},
		{"one node is in maintenance", []change{announced(5)}, out, 1, ""},
		{"its own node is in maintenance", []change{announced(1, 5)}, out, 1, ""},
		{"down, and a node is in maintenance", []change{down(1), announced(4, 5)}, replace, 1, ""},
		{"another is down", []change{down(5)}, out, 0, "group would have no redundancy"},
		{"two others are down", []change{down(4, 5)}, out, -1, "drain it instead"},
		{"two others are down, and one drive is free", []change{down(4, 5, 7)}, drain, -1, ""},
		{"no drive is free", []change{down(6, 7)}, drain, 1, "5 would be left"},
		{"fenced, and another is down", []change{fenced(1), down(5)}, replace, 0, "no redundancy"},
		{"down, and a chunk is skipped", []change{down(1), skipped(0)}, replace, 0, ""},
		{"down, and two are skipped", []change{down(1), skipped(0), skipped(2)}, replace, -1, "unreadable"},
		{"down with another, and no drive is free", []change{down(1, 5, 6, 7)}, replace, 0, ""},
		{"down with another, and a slot moves", []change{down(1, 5), moving(2, 6)}, replace, 0, ""},
		{"down with another, and a third is dead but online", []change{down(1, 5), dead(4)}, replace, 0, safety.NotChecked},
		{"down with two others", []change{down(1, 4, 5)}, replace, -1, "unreadable"},
		{"down with two others", []change{down(1, 4, 5)}, drain, -1, "unreadable"},
		{"down with two others", []change{down(1, 4, 5)}, metadata.DriveIn, -1, ""},
		{"down, and the part is lost anyway", []change{down(1), skipped(0), skipped(2), skipped(3)}, replace, -2, ""},
		{"down with three others", []change{down(1, 3, 4, 5)}, replace, -2, "unreadable"},
		{"marked out, and not rebuilt", []change{down(1, 4, 5), moving(1, 6)}, replace, -1, "unreadable"},
		{"marked out, and rebuilt", []change{down(1, 4, 5), moving(1, 6), stores(6, 1, Present)}, replace, 0, ""},
		{"rebuilt, and three others are down", []change{down(1, 3, 4, 5), moving(1, 6), stores(6, 1, Present)}, replace, -2, ""},
	} {
		b := newBench(tc.state...)
		topology, decision := metadata.Topology{Groups: b.Groups}, admin.StoreDecision{Store: driveID(1)}
		plan, _, err := EvaluateDriveChange(t.Context(), b.Facts, topology, decision, tc.to)
		if err != nil || plan.Margin != tc.tolerance || plan.Bytes != int64(plan.Slots)*benchPartSize/4 || !hasProblem(plan.Problem, tc.problem) {
			t.Errorf("%s, to %s: %+v, %v; want margin %d and problem %q", tc.name, tc.to, plan, err, tc.tolerance, tc.problem)
		}
	}
}

func TestADrainDoesNotTakeASilentNodeForAFullOne(t *testing.T) {
	silent := func(b *bench) { b.Nodes[6].AppliedIndex, b.Nodes[6].Stores[0].FreeBytes = nil, -1 }
	for ending, state := range map[string]change{
		"the free space of n6 is unknown and counts as zero, so try again": silent,
		"cannot take it": full(6),
	} {
		b := newBench(state, down(7))
		topology, decision := metadata.Topology{Groups: b.Groups}, admin.StoreDecision{Store: driveID(1)}
		plan, _, err := EvaluateDriveChange(t.Context(), b.Facts, topology, decision, metadata.DriveDraining)
		if err != nil || !strings.HasSuffix(plan.Problem, ending) {
			t.Errorf("%+v, %v; want a problem that ends with %q", plan, err, ending)
		}
	}
}

func TestAPlanSaysIfTheRebuildCannotFinish(t *testing.T) {
	for want, state := range []change{down(1), down(1, 6, 7)} {
		b := newBench(state)
		topology, decision := metadata.Topology{Groups: b.Groups}, admin.StoreDecision{Store: driveID(1)}
		plan, _, err := EvaluateDriveChange(t.Context(), b.Facts, topology, decision, metadata.DriveDead)
		if err != nil || plan.Waiting != want {
			t.Errorf("%+v, %v; want %d slots waiting", plan, err, want)
		}
	}
}

func TestAPlanSaysIfTheRebuildCostsNodeTolerance(t *testing.T) {
	// Three nodes have two drives of the group each. The spare drive is on the given node.
	threeNodes := func(spareOn int) change {
		return func(b *bench) {
			for i := range 3 {
				b.Nodes[i].Stores = append(b.Nodes[i].Stores, b.Nodes[3+i].Stores...)
			}
			b.Nodes[spareOn].Stores = append(b.Nodes[spareOn].Stores, b.Nodes[6].Stores...)
			b.Nodes, b.Groups[0].Survives = b.Nodes[:3], layout.LevelNode
		}
	}
	for _, tc := range []struct {
		name     string
		state    []change
		to       metadata.DriveStateRecord // of drive 1, on node 1
		narrowed int
		problem  string
	}{
		{"the spare is on another node", []change{threeNodes(2)}, metadata.DriveOut, 1, ""},
		{"the spare is on another node", []change{down(1), threeNodes(2)}, metadata.DriveDead, 1, ""},
		{"the spare is on another node", []change{threeNodes(2)}, metadata.DriveDraining, 0, "would lose fault tolerance"},
		{"the spare is on another node", []change{threeNodes(2)}, metadata.DriveIn, 0, ""},
		{"the spare is on the same node", []change{threeNodes(1)}, metadata.DriveOut, 0, ""},
		{"the spare is down too", []change{down(1, 6), threeNodes(2)}, metadata.DriveDead, 0, ""},
	} {
		b := newBench(tc.state...)
		topology, decision := metadata.Topology{Groups: b.Groups}, admin.StoreDecision{Store: driveID(1)}
		plan, _, err := EvaluateDriveChange(t.Context(), b.Facts, topology, decision, tc.to)
		if err != nil || plan.Narrowed != tc.narrowed || !hasProblem(plan.Problem, tc.problem) {
			t.Errorf("%s, to %s: %+v, %v; want %d narrowed groups and problem %q", tc.name, tc.to, plan, err, tc.narrowed, tc.problem)
		}
	}
}
