package control

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// fill gives each drive the given free space for moves, on top of the 5% that is reserved for uploads. The drive
// with the number but gets no free space.
func (f *fakeCluster) fill(but int, free int64) {
	for i := range f.t.Stores {
		s := &f.t.Stores[i]
		s.CapacityBytes = 1000
		f.free[s.ID] = 1000/20 + free
	}
	f.free[store(but)] = 0
	f.version++
}

// eventsAbout returns the events of a kind that are about a drive.
func (f *fakeCluster) eventsAbout(id layout.DriveID, kind string) (events []metadata.Event) {
	for _, e := range f.events {
		if e.Drive == id && e.Kind == kind {
			events = append(events, e)
		}
	}
	return events
}

// The slots of a lost drive stay assigned to it while no other drive has enough free space. One event reports
// this, and the slots move automatically once there is space.
func TestSlotsWaitForFreeSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		f.full = 100
		f.fill(2, 99)
		f.silent[node(2)] = true
		had := f.held(2)
		f.run(t, 5*time.Hour)
		if d := f.t.DriveState(store(2)); d.State != metadata.DriveOut || len(f.moves) > 0 {
			t.Fatalf("drive state %+v, %d moves to stores without free space", d, len(f.moves))
		}
		waits := f.eventsAbout(store(2), metadata.EventSlotsWait)
		if want := fmt.Sprintf("out: no eligible drive for %d slots with %d bytes; free space is %d bytes", had, 100*had, 8*99); len(f.events) != 1 || len(waits) != 1 || waits[0].Reason != want {
			t.Errorf("events %+v; want one that says %q", f.events, want)
		}
		f.fill(2, int64(100*had))
		f.run(t, 30*time.Minute)
		if f.held(2) != 0 || len(f.moves) != had || len(f.eventsAbout(store(2), metadata.EventSlotsMove)) != 1 {
			t.Errorf("with free space, it holds %d slots of %d after %d moves, events %+v", f.held(2), had, len(f.moves), f.events)
		}
	})
}

// If there is free space for only a few slots, it goes to the groups that lost the most slots. No drive is given
// more than fits.
func TestScarceSpaceGoesToGroupsThatLostMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		f.full = 100
		f.unsettled = true
		f.fill(2, 100) // space for one slot on each drive
		f.silent[node(2)], f.silent[node(4)] = true, true
		lostBoth := 0
		for _, g := range f.t.Groups {
			if slices.Contains(g.Slots, store(2)) && slices.Contains(g.Slots, store(4)) {
				lostBoth++
			}
		}
		f.run(t, time.Hour)
		to := map[layout.DriveID]int{}
		for i, m := range f.moves {
			if to[m.To]++; to[m.To] > 1 {
				t.Errorf("store %s got %d slots and had space for one", m.To, to[m.To])
			}
			if slots := f.t.Groups[m.Group].Slots; i < lostBoth && !slices.Contains(slots, store(2)) && !slices.Contains(slots, store(4)) {
				t.Errorf("move %d is of group %d, which lost one slot; %d groups lost two", i, m.Group, lostBoth)
			}
		}
		if len(f.moves) == 0 {
			t.Error("nothing moved")
		}
	})
}

// Lost slots may have to wait because all eligible drives are full. Rebalancing continues meanwhile, and frees
// space on those drives.
func TestStoresAreEvenedOutWhileSlotsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		f.full = 100
		f.add(10, f.t.Stores[0].Zone, "spacious")
		f.fill(2, 0)
		f.t.Stores[9].CapacityBytes, f.free[store(10)] = 4<<30, 4<<30
		for i, g := range f.t.Groups { // put the new drive in every group of the lost drive, so it cannot take those slots
			for slot, s := range g.Slots {
				if slices.Contains(g.Slots, store(2)) && !slices.Contains(f.t.Groups[i].Slots, store(10)) && s != store(2) && f.t.Stores[s[0]-1].Zone == f.t.Stores[0].Zone {
					f.t.Groups[i].Slots[slot] = store(10)
				}
			}
		}
		had := f.held(2)
		f.fenced[store(2)] = true // marked out immediately, before any rebalancing
		f.run(t, time.Hour)
		if f.held(2) != had || len(f.eventsAbout(store(2), metadata.EventSlotsWait)) != 1 {
			t.Errorf("the lost store holds %d slots of %d, events %+v", f.held(2), had, f.events)
		}
		if len(f.moves) == 0 {
			t.Error("nothing was evened out")
		}
		for _, m := range f.moves {
			if m.To != store(10) {
				t.Errorf("%+v goes to a store without free space", m)
			}
		}
	})
}
