package plan

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// fiveStores are on three nodes; two of them take no slots.
func fiveStores(free int64) []admin.Node {
	store := func(id byte, state string) admin.Store {
		return admin.Store{ID: layout.StoreID{id}, State: admin.StoreUp, Duty: state, CapacityBytes: 100, FreeBytes: free}
	}
	return []admin.Node{
		{ID: layout.NodeID{1}, Stores: []admin.Store{store(1, "in"), store(2, "in")}},
		{ID: layout.NodeID{2}, Stores: []admin.Store{store(3, "in"), store(4, "draining")}},
		{ID: layout.NodeID{3}, Stores: []admin.Store{store(5, "out")}},
	}
}

// The slots of a drive move to the other drive of its node, if that has enough free space and is not removed too.
func TestWhoTakesTheSlotsOfDrives(t *testing.T) {
	groups := []layout.Group{{ID: 0, Slots: []layout.StoreID{{1}, {3}}}, {ID: 1, Slots: []layout.StoreID{{3}, {1}}}}
	bytes := layout.SlotBytes{{10, 10}, {10, 10}}
	for _, tc := range []struct {
		name     string
		free     int64
		gone     []layout.StoreID
		want     admin.StorePlan
		homeless int
	}{
		{"one drive", 50, []layout.StoreID{{1}}, admin.StorePlan{Slots: 2, Bytes: 20, Targets: 2, Room: 2 * 45}, 0},
		{"both drives", 50, []layout.StoreID{{1}, {2}}, admin.StorePlan{Slots: 2, Bytes: 20, Targets: 1, Room: 45}, 2},
		{"room for one slot beside what clients need", 24, []layout.StoreID{{1}}, admin.StorePlan{Slots: 2, Bytes: 20, Targets: 2, Room: 2 * 19}, 1},
	} {
		var plan admin.StorePlan
		fleet := Fleet(metadata.Topology{}, fiveStores(tc.free), nil)
		fleet.Bytes = bytes
		if _, homeless, _ := planSlots(&plan, groups, fleet, tc.gone, bytes, false); plan != tc.want || homeless != tc.homeless {
			t.Errorf("%s: %+v, %d slots without a taker; want %+v, %d", tc.name, plan, homeless, tc.want, tc.homeless)
		}
	}
}

// The evaluation of a drive state change takes missing chunks into account, as the evaluation of a node stop does.
func TestEvaluateDriveChangeCountsMissingChunks(t *testing.T) {
	const all, size = 1<<6 - 1, 1 << 20
	leave := func(g *layout.Group, slot int) { // the last store had it before
		g.Moves = make([]layout.Move, len(g.Slots))
		g.Moves[slot].Former = layout.StoreID{1, 6}
	}
	failed := func(state admin.StoreState, down ...int) func([]admin.Node, *stopRecords, *layout.Group) { // store 1, and others
		return func(nodes []admin.Node, _ *stopRecords, _ *layout.Group) {
			nodes[1].Stores[0].State = state
			for _, i := range down {
				nodes[i].Stores[0].State = admin.StoreDown
			}
		}
	}
	for _, tc := range []struct {
		name      string
		durable   uint32 // chunks of the one part, in slot i of store i
		store     byte   // of seven, with a slot each but for the last
		state     metadata.DutyState
		change    func([]admin.Node, *stopRecords, *layout.Group)
		tolerance int
		bytes     int64
		problem   string
	}{
		{"all there", all, 1, metadata.DutyOut, nil, 1, size / 4, ""},
		{"one waits", all &^ 1, 1, metadata.DutyOut, nil, 0, size / 4, "1 parts would have no redundancy"},
		{"one waits, and the store drains", all &^ 1, 1, metadata.DutyDraining, nil, 0, size / 4, ""},
		{"one waits, and the store is down", all &^ 1, 1, metadata.DutyDead, func(nodes []admin.Node, _ *stopRecords, _ *layout.Group) { nodes[1].Stores[0].State = admin.StoreDown }, 0, size / 4, ""},
		{"three wait, and the store is down", all &^ 0b11100, 1, metadata.DutyDead, func(nodes []admin.Node, _ *stopRecords, _ *layout.Group) { nodes[1].Stores[0].State = admin.StoreDown }, -2, size / 4, "1 parts"},
		{"it and another are down", all, 1, metadata.DutyDead, failed(admin.StoreDown, 5), 0, size / 4, ""},
		{"it and two others are down", all, 1, metadata.DutyDead, failed(admin.StoreDown, 4, 5), -1, size / 4, "4 would be left"},
		{"it and another are down, and a slot moves", all, 1, metadata.DutyDead, func(nodes []admin.Node, r *stopRecords, g *layout.Group) {
			failed(admin.StoreDown, 5)(nodes, r, g)
			leave(g, 2)
		}, -1, size / 4, ""},
		{"it and another are down, and a slot moves from a third", all, 1, metadata.DutyDead, func(nodes []admin.Node, r *stopRecords, g *layout.Group) {
			failed(admin.StoreDown, 5, 6)(nodes, r, g)
			leave(g, 2)
		}, -1, size / 4, "4 would be left"},
		{"it is fenced, and another is down", all, 1, metadata.DutyDead, failed(admin.StoreFenced, 5), 0, size / 4, "5 would be left"},
		{"it and another are down, and a node misses chunks", all, 1, metadata.DutyDead, func(nodes []admin.Node, r *stopRecords, g *layout.Group) {
			failed(admin.StoreDown, 5)(nodes, r, g)
			nodes[2].Heal = &admin.Heal{Left: 3}
		}, 0, size / 4, "5 would be left"},
		{"one waits, of the store", all &^ 2, 1, metadata.DutyOut, nil, 1, size / 4, ""},
		{"one waits, and the store holds nothing", all &^ 1, 6, metadata.DutyOut, nil, 1, 0, ""},
		{"one waits, of garbage", all &^ 1, 1, metadata.DutyOut, func(_ []admin.Node, r *stopRecords, _ *layout.Group) {
			r.garbage = []metadata.Garbage{{Upload: r.parts[0].Upload}}
		}, 1, 0, ""},
		{"a node misses chunks", all, 1, metadata.DutyOut, func(nodes []admin.Node, _ *stopRecords, _ *layout.Group) { nodes[2].Heal = &admin.Heal{Left: 3} }, 1, size / 4, "3 chunks on node"},
		{"the store's node misses chunks", all, 1, metadata.DutyOut, func(nodes []admin.Node, _ *stopRecords, _ *layout.Group) { nodes[1].Heal = &admin.Heal{Left: 3} }, 1, size / 4, ""},
		{"another store is down", all, 1, metadata.DutyOut, func(nodes []admin.Node, _ *stopRecords, _ *layout.Group) { nodes[5].Stores[0].State = admin.StoreDown }, 0, size / 4, "5 would be left"},
		{"one waits, and another is with the store still", all &^ 1, 6, metadata.DutyOut, func(_ []admin.Node, _ *stopRecords, g *layout.Group) { leave(g, 2) }, 0, 0, "1 parts would have no redundancy"},
		{"one waits, and another was with the store, which is gone", all &^ 1, 6, metadata.DutyOut, func(nodes []admin.Node, _ *stopRecords, g *layout.Group) {
			leave(g, 2)
			nodes[6].Stores[0].State = admin.StoreDown
		}, 0, 0, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			scheme := layout.Scheme{Data: 4, Parity: 2}
			topology := metadata.Topology{Groups: []layout.Group{{Purpose: layout.Purpose{Scheme: scheme}}}}
			part := layout.Layout{Scheme: scheme, Size: size, Durable: tc.durable}
			var nodes []admin.Node
			for i := range byte(7) {
				id := layout.StoreID{1, i}
				nodes = append(nodes, admin.Node{ID: layout.NodeID{1, i}, Stores: []admin.Store{{ID: id, State: admin.StoreUp, Duty: "in", FreeBytes: size}}})
				if i < 6 {
					topology.Groups[0].Slots, part.Slots = append(topology.Groups[0].Slots, id), append(part.Slots, i)
				}
			}
			records := stopRecords{parts: []metadata.OwnedPart{{Upload: layout.NewUploadID(), Part: metadata.Part{Layout: part}}}}
			if tc.change != nil {
				tc.change(nodes, &records, &topology.Groups[0])
			}
			plan, _, err := EvaluateDriveChange(t.Context(), records.tallies, topology, nodes, admin.StoreDecision{Store: layout.StoreID{1, tc.store}}, tc.state)
			if err != nil || plan.Margin != tc.tolerance || plan.Bytes != tc.bytes || (plan.Problem == "") != (tc.problem == "") || !strings.Contains(plan.Problem, tc.problem) {
				t.Errorf("%+v, %v, want margin %d, %d bytes and problem %q", plan, err, tc.tolerance, tc.bytes, tc.problem)
			}
		})
	}
}

// One parity chunk is no reason to refuse a drain, as long as the group is whole.
func TestAWholeGroupOfOneParityIsDrained(t *testing.T) {
	group := layout.Group{Purpose: layout.Purpose{Scheme: layout.Scheme{Data: 2, Parity: 1}}, Slots: []layout.StoreID{{1}, {2}, {3}}}
	for _, tc := range []struct {
		state   metadata.DutyState
		second  admin.StoreState
		refused bool
	}{
		{metadata.DutyDraining, admin.StoreUp, false},
		{metadata.DutyDraining, admin.StoreDown, true},
		{metadata.DutyOut, admin.StoreUp, true},
	} {
		var nodes []admin.Node
		for i := range byte(5) {
			nodes = append(nodes, admin.Node{ID: layout.NodeID{i + 1}, Stores: []admin.Store{{ID: layout.StoreID{i + 1}, State: admin.StoreUp, Duty: "in", FreeBytes: 1 << 20}}})
		}
		nodes[1].Stores[0].State = tc.second
		plan, _, err := EvaluateDriveChange(t.Context(), stopRecords{}.tallies, metadata.Topology{Groups: []layout.Group{group}}, nodes, admin.StoreDecision{Store: layout.StoreID{1}}, tc.state)
		if err != nil || (plan.Problem != "") != tc.refused {
			t.Errorf("%+v: %+v, %v", tc, plan, err)
		}
	}
}
