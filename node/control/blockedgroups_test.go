package control

import (
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/testbubble"
	"github.com/partstore/partstore/metadata"
)

// The first of three nodes has a slot in every group, and goes offline. Exactly one slot moves, and nothing else
// is decided within the grace period.
func TestOneSlotMovesWhenNoGroupAcceptsUploads(t *testing.T) {
	testbubble.Run(t, func(t *testing.T) {
		f := newFakeCluster(t, 6)
		f.t.Members, f.t.Stores, f.unsettled = f.t.Members[:3], f.t.Stores[:3], true
		f.createGroups(t, layout.Scheme{Data: 1, Parity: 1})
		for i := range f.t.Groups {
			f.t.Groups[i].Slots = []layout.StoreID{store(1), store(2 + i%2)}
		}
		f.silent[node(1)] = true
		f.run(t, time.Second)
		if len(f.moves) != 1 || f.held(1) != 31 || len(f.events) != 1 {
			t.Fatalf("after a second: moves %+v, events %+v", f.moves, f.events)
		}
		f.run(t, 9*time.Minute)
		if f.held(1) != 31 || len(f.t.Duties) > 0 {
			t.Errorf("the silent node holds %d slots; drive states %+v", f.held(1), f.t.Duties)
		}
	})
}

// If the only drive is missing, a new drive takes over its slots instead of the empty slots for second copies.
func TestANewDriveReplacesTheOnlyOne(t *testing.T) {
	testbubble.Run(t, func(t *testing.T) {
		f := newFakeCluster(t, 6)
		f.t.Members, f.t.Stores = f.t.Members[:1], f.t.Stores[:1]
		f.createGroups(t, layout.Scheme{Data: 1, Parity: 1})
		f.t.Stores = append(f.t.Stores, metadata.Store{ID: store(2), Node: node(1)})
		f.missing[store(1)] = true
		f.run(t, time.Minute)
		if len(f.moves) != 1 || f.moves[0].Slot != 0 {
			t.Fatalf("moves %+v", f.moves)
		}
		f.t.Duties = []metadata.Duty{{Store: store(1), State: metadata.DutyDead, Version: 1}}
		f.run(t, time.Minute)
		if f.held(1) != 0 || f.held(2) != 32 {
			t.Errorf("the dead drive holds %d slots, and the new one %d", f.held(1), f.held(2))
		}
	})
}
