package layout

import (
	"math"
	"testing"
)

func TestAMovingSlotNeedsItsOldAndItsNewDrive(t *testing.T) {
	for _, tc := range []struct {
		name          string
		former        byte // former holder of slot 0; drives 1 to 3 hold the slots, and drive 5 shares a node with 2
		offline       byte
		level         Level
		drives, nodes int
	}{
		{"both are online", 4, 0, LevelNode, 1, 1},
		{"the old one is offline", 4, 4, LevelNone, 0, 0},
		{"the old one is on the node of another slot", 5, 0, LevelDrive, 1, 0},
		{"the old one holds another slot", 2, 0, LevelNone, 0, 0},
		{"no drive had it", 1, 0, LevelNone, 0, 0},
	} {
		g := Group{Slots: []DriveID{{1}, {2}, {3}}, Moves: []Move{{Former: DriveID{tc.former}, Epoch: 2}}, Purpose: Purpose{Scheme: Scheme{2, 1}}}
		v := &View{Groups: []Group{g}, Drives: map[DriveID]DriveStatus{}}
		f := &Fleet{Places: map[DriveID]Candidate{}, Offline: map[DriveID]bool{{tc.offline}: true}}
		for id, node := range map[byte]byte{1: 1, 2: 2, 3: 3, 4: 4, 5: 2} {
			v.Drives[DriveID{id}] = DriveStatus{Node: NodeID{node}, Alive: id != tc.offline}
			f.Places[DriveID{id}] = Candidate{Node: NodeID{node}}
		}
		if drives, nodes := v.Tolerance(Hardware{}, math.MaxInt); drives != tc.drives || nodes != tc.nodes || v.Survives() != tc.level || f.Level(g) != tc.level {
			t.Errorf("%s: %d drives, %d nodes, level %s in the view and %s in the fleet", tc.name, drives, nodes, v.Survives(), f.Level(g))
		}
	}
}
