package layout

import (
	"maps"
	"testing"
)

func TestSpareChunksFollowStoresAndSlots(t *testing.T) {
	scheme := Scheme{Data: 2, Parity: 2}
	census := Census{}
	census.Add(TallyOf(Layout{})) // empty
	census.Add(TallyOf(Layout{Scheme: scheme, Slots: []uint8{0, 1, 2, 3}, Durable: 0b1111}))
	census.Add(TallyOf(Layout{Scheme: scheme, Slots: []uint8{1, 2, 3, 0}, Durable: 0b0111})) // lacks slot 0
	census.Add(TallyOf(Layout{Scheme: Scheme{Data: 1, Parity: 2}, Slots: []uint8{1, 2, 3}, Durable: 0b111}))
	for _, tc := range []struct {
		name   string
		alive  []byte // the drives that are alive; drive i+1 holds slot i
		former byte   // the former holder of slot 0, or 0 if it has none
		group  int
		parts  map[int]int64
	}{
		{"all alive", []byte{1, 2, 3, 4}, 0, 2, map[int]int64{2: 2, 1: 1}},
		{"the first is down", []byte{2, 3, 4}, 0, 1, map[int]int64{2: 1, 1: 2}},
		{"two are down", []byte{1, 2}, 0, 0, map[int]int64{0: 2, -1: 1}},
		{"all are down", nil, 0, -1, map[int]int64{-1: 3}},
		{"a slot moves", []byte{1, 2, 3, 4, 5}, 5, 2, map[int]int64{2: 2, 1: 1}},
		{"a slot moves from a lost store", []byte{1, 2, 3, 4}, 5, 1, map[int]int64{2: 1, 1: 2}},
		{"a slot fills", []byte{1, 2, 3, 4}, 1, 1, map[int]int64{2: 2, 1: 1}},
	} {
		g := Group{Purpose: Purpose{Scheme: scheme}, Slots: []DriveID{{1}, {2}, {3}, {4}}, Moves: make([]Move, 4)}
		g.Moves[0].Former = DriveID{tc.former}
		v := &View{Groups: []Group{g}, Drives: map[DriveID]DriveStatus{}}
		for _, s := range tc.alive {
			v.Drives[DriveID{s}] = DriveStatus{Alive: true}
		}
		if groups, parts := v.GroupsBySpare(), census.BySpare(v); groups[tc.group] != 1 || !maps.Equal(parts, tc.parts) {
			t.Errorf("%s: groups %v, parts %v; want the group at %d, and %v", tc.name, groups, parts, tc.group, tc.parts)
		}
	}
}
