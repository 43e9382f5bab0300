package admin

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

// Nodes and drives that were replaced are not listed, and count neither as drives nor as capacity. All that may
// still be needed, or may come back, are listed.
func TestReplacedIsNotPresent(t *testing.T) {
	const capacity = 1 << 30
	up := Store{ID: layout.DriveID{1}, State: StoreUp, Duty: "in", Slots: 9, CapacityBytes: capacity, FreeBytes: capacity}
	gone := Store{ID: layout.DriveID{2}, State: StoreDown, Duty: "dead", CapacityBytes: capacity, FreeBytes: -1}
	leaving, away, there := gone, gone, gone
	leaving.Leaving, away.Duty, there.State = 1, "out", StoreUp
	tests := []struct {
		name     string
		node     Node
		stores   int // listed; -1: the node is not
		capacity int64
	}{
		{"a sound node", Node{Alive: true, Stores: []Store{up}}, 1, capacity},
		{"a drive that was replaced", Node{Alive: true, Stores: []Store{up, gone}}, 1, capacity},
		{"a lost drive with chunks that nobody else has yet", Node{Alive: true, Stores: []Store{up, leaving}}, 2, 2 * capacity},
		{"a drive that was given up and is there", Node{Alive: true, Stores: []Store{up, there}}, 2, capacity},
		{"a node that came back with another directory", Node{Role: RoleNonvoter, Stores: []Store{gone}}, -1, 0},
		{"the same, with chunks that nobody else has yet", Node{Role: RoleNonvoter, Stores: []Store{leaving}}, 1, capacity},
		{"the same, with a vote", Node{Role: RoleVoter, Stores: []Store{gone}}, 1, 0},
		{"a node that stays away", Node{Role: RoleNonvoter, Stores: []Store{away}}, 1, 0},
		{"the same, removed by an operator", Node{Role: RoleUnknown, Stores: []Store{away}}, -1, 0},
		{"a node that was just stopped", Node{Role: RoleUnknown, Stores: []Store{{State: StoreDown, Duty: "in", CapacityBytes: capacity}}}, 1, capacity},
	}
	for _, tc := range tests {
		stores, counts := -1, StoreCounts{}
		for _, n := range Present([]Node{tc.node}) {
			stores = len(n.Stores)
			counts.Add(n.Stores)
		}
		if stores != tc.stores || counts.CapacityBytes != tc.capacity {
			t.Errorf("%s: %d stores are listed, %d bytes; want %d, %d", tc.name, stores, counts.CapacityBytes, tc.stores, tc.capacity)
		}
	}
}
