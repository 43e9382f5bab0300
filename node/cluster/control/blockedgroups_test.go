package control

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// The first of three nodes has a slot in every group, and goes offline. Exactly one slot moves, and nothing else
// is decided within the grace period.
func TestOneSlotMovesWhenNoGroupAcceptsUploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 6)
		f.t.Members, f.t.Stores, f.unsettled = f.t.Members[:3], f.t.Stores[:3], true
		f.createGroups(t, layout.Scheme{Data: 1, Parity: 1})
		for i := range f.t.Groups {
			f.t.Groups[i].Slots = []layout.DriveID{store(1), store(2 + i%2)}
		}
		f.silent[node(1)] = true
		f.run(t, time.Second)
		if len(f.moves) != 1 || f.held(1) != 31 || len(f.events) != 1 {
			t.Fatalf("after a second: moves %+v, events %+v", f.moves, f.events)
		}
		f.run(t, 9*time.Minute)
		if f.held(1) != 31 || len(f.t.DriveStates) > 0 {
			t.Errorf("the silent node holds %d slots; drive states %+v", f.held(1), f.t.DriveStates)
		}
	})
}

// If the only drive is missing, a new drive takes over its slots instead of the empty slots for second copies.
func TestANewDriveReplacesTheOnlyOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 6)
		f.t.Members, f.t.Stores = f.t.Members[:1], f.t.Stores[:1]
		f.createGroups(t, layout.Scheme{Data: 1, Parity: 1})
		f.t.Stores = append(f.t.Stores, metadata.Drive{ID: store(2), Node: node(1)})
		f.missing[store(1)] = true
		f.run(t, time.Minute)
		if len(f.moves) != 1 || f.moves[0].Slot != 0 {
			t.Fatalf("moves %+v", f.moves)
		}
		f.t.DriveStates = []metadata.DriveState{{Drive: store(1), State: metadata.DriveDead, Version: 1}}
		f.run(t, time.Minute)
		if f.held(1) != 0 || f.held(2) != 32 {
			t.Errorf("the dead drive holds %d slots, and the new one %d", f.held(1), f.held(2))
		}
	})
}

func TestAFailedSearchForARescueIsNotRepeatedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 12)
		c := New(Config{SlotBytes: func(context.Context, metadata.Topology) (layout.SlotBytes, error) {
			time.Sleep(time.Second)
			bytes := layout.NewSlotBytes(f.t.Groups)
			bytes[0][0] = 1000
			return bytes, nil
		}})
		f.createGroups(t, layout.Scheme{Data: 1, Parity: 1})
		f.t.Groups = f.t.Groups[:1]
		f.t.Groups[0].Slots = []layout.DriveID{store(1), store(2)}
		free := map[layout.DriveID]int64{}
		c.seen[node(1)] = &observation{}
		c.seen[node(3)] = &observation{answers: true, report: Report{Free: free}}
		search := func(when string, want bool) {
			t.Helper()
			if move, _, err := c.rescue(t.Context(), f.t, *c.fleet(f.t), 1); err != nil || (move != nil) != want {
				t.Fatalf("%s: %+v, %v", when, move, err)
			}
		}
		search("without space", false)
		free[store(3)] = 1 << 30
		search("right after a slow search", false)
		c.seen[node(4)] = &observation{}
		search("after a drive has changed", true)
		delete(c.seen, node(4))
		time.Sleep(maxRescuePause)
		search("after the pause", true)
	})
}
