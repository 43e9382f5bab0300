package control

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// takenOver returns, in no particular order, the text that an event must contain for each drive that received
// slots in moves.
func (f *fakeCluster) takenOver(moves []metadata.MoveSlot) (shares []string) {
	counts := map[layout.DriveID]int{}
	for _, m := range moves {
		counts[m.To]++
	}
	for s, n := range counts {
		shares = append(shares, fmt.Sprintf("%s (%d)", s, n))
	}
	return shares
}

// wantEvent checks that exactly one event was recorded since the last call, that it is about drive id (zero for no
// particular drive), and that it contains the given texts.
func (f *fakeCluster) wantEvent(t *testing.T, id layout.DriveID, says ...string) {
	t.Helper()
	if len(f.events) != 1 || f.events[0].Kind != metadata.EventSlotsMove || f.events[0].Drive != id {
		t.Fatalf("events %+v; want one of store %s", f.events, id)
	}
	for _, want := range says {
		if !strings.Contains(f.events[0].Reason, want) {
			t.Errorf("%q does not say %q", f.events[0].Reason, want)
		}
	}
	f.events = nil
}

// All moves with the same reason share one event, which says how many slots each drive gets. Another change of the
// drive's state causes another event.
func TestASeriesOfMovesIsOneEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		decide := func(state metadata.DriveStateRecord) {
			t.Helper()
			d := f.t.DriveState(store(4))
			d.State, d.Auto = state, false
			if err := f.SetDriveState(t.Context(), d); err != nil {
				t.Fatal(err)
			}
			f.moves = nil
			f.run(t, 30*time.Minute)
		}
		f.run(t, time.Hour)
		if len(f.events)+len(f.moves) > 0 {
			t.Fatalf("events without a reason: %+v", f.events)
		}
		had := f.held(4)
		for _, state := range []metadata.DriveStateRecord{metadata.DriveDraining, metadata.DriveOut} {
			decide(state)
			if f.held(4) != 0 || len(f.moves) != had {
				t.Fatalf("%s: %d slots, %d moves for %d", state, f.held(4), len(f.moves), had)
			}
			f.wantEvent(t, store(4), append(f.takenOver(f.moves), fmt.Sprintf("%s: %d slots to ", state, had))...)
			decide(metadata.DriveIn)
			f.wantEvent(t, layout.DriveID{}, append(f.takenOver(f.moves), fmt.Sprintf("rebalance, 1 new drive: %d slots from ", len(f.moves)))...)
			had = f.held(4)
		}
	})
}

// A new leader records another event, with the number of slots that are left to move.
func TestANewLeaderReportsWhatIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		had := f.held(4)
		if err := f.SetDriveState(t.Context(), metadata.DriveState{Drive: store(4), State: metadata.DriveDraining}); err != nil {
			t.Fatal(err)
		}
		f.run(t, 450*time.Millisecond)
		left := f.held(4)
		if left == 0 || left == had {
			t.Fatalf("%d slots of %d are left", left, had)
		}
		f.wantEvent(t, store(4), fmt.Sprintf(" %d slots", had))
		f.run(t, time.Hour)
		f.wantEvent(t, store(4), fmt.Sprintf(" %d slots", left))
	})
}

// The groups of a previous scheme end once they are empty, even if moves are planned for them.
func TestADrainOutlivesGroupsThatEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		if err := f.SetDriveState(t.Context(), metadata.DriveState{Drive: store(4), State: metadata.DriveDraining}); err != nil {
			t.Fatal(err)
		}
		f.afterMove = func() {
			for i := range f.t.Groups[:16] {
				f.t.Groups[i] = layout.Group{ID: layout.GroupID(i), Old: true, Purpose: layout.Purpose{Ended: true}}
			}
		}
		f.run(t, time.Hour)
		if f.held(4) != 0 || len(f.moves) < 2 {
			t.Errorf("%d slots are left after %d moves", f.held(4), len(f.moves))
		}
	})
}

// A slot is not moved if the registry fails to record the event for the move.
func TestNoMoveWithoutItsEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		f.rejectsEvents = true
		f.fenced[store(4)] = true
		f.run(t, time.Hour)
		if len(f.moves) > 0 {
			t.Errorf("%d moves", len(f.moves))
		}
		f.rejectsEvents = false
		f.run(t, time.Hour)
		if f.held(4) > 0 || len(f.events) != 1 {
			t.Errorf("%d slots, events %+v", f.held(4), f.events)
		}
	})
}

// An event about a large number of drives stays within the size limit for events.
func TestAnEventListsTheLargestShares(t *testing.T) {
	counts := map[layout.DriveID]int{}
	for i := 1; i <= 200; i++ {
		counts[store(i)] = 10_000 + i
	}
	got := shares(counts)
	if 2*len(got)+100 > metadata.MaxEventReason || !strings.HasPrefix(got, store(200).String()+" (10200), ") || !strings.HasSuffix(got, ", 192 more drives") {
		t.Errorf("%d bytes: %s", len(got), got)
	}
}
