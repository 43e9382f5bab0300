package control

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// fakeCluster simulates the registry and the nodes that the controller polls.
type fakeCluster struct {
	t             metadata.Topology
	version       uint64
	silent        map[layout.NodeID]bool // nodes that do not respond, and that gossip considers down
	flaps         bool                   // node 2 goes offline or returns every 20 seconds
	fenced        map[layout.DriveID]bool
	missing       map[layout.DriveID]bool
	moves         []metadata.MoveSlot
	events        []metadata.Event
	rejectsEvents bool // RecordEvents fails
	free          map[layout.DriveID]int64
	full          int64 // bytes in each slot
	unsettled     bool  // moved slots never finish moving
	afterMove     func()
	disks         map[layout.DriveID]string
	replaces      map[layout.DriveID]layout.DriveID
}

func node(i int) layout.NodeID   { return layout.NodeID{byte(i)} }
func store(i int) layout.DriveID { return layout.DriveID{byte(i)} }

// newFakeCluster returns a cluster of n nodes with one drive each, spread over three zones, with 4+2 groups.
func newFakeCluster(t *testing.T, n int) *fakeCluster {
	f := &fakeCluster{silent: map[layout.NodeID]bool{}, fenced: map[layout.DriveID]bool{}, missing: map[layout.DriveID]bool{}, free: map[layout.DriveID]int64{}}
	for i := 1; i <= n; i++ {
		f.add(i, string(rune('a'+i%3)), string(rune('A'+i)))
	}
	f.createGroups(t, layout.Scheme{Data: 4, Parity: 2})
	return f
}

// createGroups creates groups on the existing drives.
func (f *fakeCluster) createGroups(t *testing.T, scheme layout.Scheme) {
	t.Helper()
	var candidates []layout.Candidate
	for _, s := range f.t.Stores {
		candidates = append(candidates, layout.Candidate{Drive: s.ID, Node: s.Node, Zone: s.Zone})
	}
	groups, err := layout.NewGroups(scheme, candidates, 32)
	if err != nil {
		t.Fatal(err)
	}
	f.t.Groups = layout.Balanced(groups, candidates)
}

// survives returns the lowest recorded fault tolerance of any group.
func (f *fakeCluster) survives() layout.Level {
	return slices.MinFunc(f.t.Groups, func(a, b layout.Group) int { return int(a.Survives) - int(b.Survives) }).Survives
}

func (f *fakeCluster) add(i int, zone, name string) {
	f.t.Members = append(f.t.Members, metadata.Member{ID: node(i), Name: name, Zone: zone, Incarnation: layout.Incarnation(i)})
	f.t.Stores = append(f.t.Stores, metadata.Drive{ID: store(i), Node: node(i), Zone: zone})
	f.version++
}

func (f *fakeCluster) Knows(metadata.Version) bool { return true }

func (f *fakeCluster) ChangeGroups(_ context.Context, changes []metadata.GroupChange) error {
	f.t.Groups = slices.Clone(f.t.Groups)
	for _, c := range changes {
		if f.t.Groups[c.Group].Epoch != c.Epoch {
			return metadata.ErrSlotChanged
		}
		f.t.Groups[c.Group].Survives = c.Survives
	}
	f.version++
	return nil
}

func (f *fakeCluster) LocalTopology() (metadata.Topology, uint64) { return f.t, f.version }
func (f *fakeCluster) TopologyChanged(uint64) <-chan struct{}     { return nil } // only the controller changes the topology

func (f *fakeCluster) SetDriveState(_ context.Context, d metadata.DriveState) error {
	if f.t.DriveState(d.Drive).Version != d.Version {
		return metadata.ErrDriveStateChanged
	}
	states := []metadata.DriveState{}
	for _, old := range f.t.DriveStates {
		if old.Drive != d.Drive {
			states = append(states, old)
		}
	}
	d.Version++
	f.t.DriveStates = append(states, d)
	f.version++
	return nil
}

// MoveSlot reassigns a slot. The move finishes immediately, or never if f.unsettled is set.
func (f *fakeCluster) MoveSlot(_ context.Context, s metadata.MoveSlot) error {
	groups := append([]layout.Group(nil), f.t.Groups...)
	g := &groups[s.Group]
	if g.Epoch != s.Epoch {
		return metadata.ErrSlotChanged
	}
	g.Epoch++
	g.Slots = append([]layout.DriveID(nil), g.Slots...)
	if f.unsettled {
		g.Moves = append([]layout.Move(nil), g.Moves...)
		g.Moves = append(g.Moves, make([]layout.Move, len(g.Slots)-len(g.Moves))...)
		g.Moves[s.Slot] = layout.Move{Former: g.Slots[s.Slot], Epoch: g.Epoch}
	}
	g.Slots[s.Slot] = s.To
	if f.t.Groups, f.moves = groups, append(f.moves, s); f.afterMove != nil {
		f.afterMove()
	}
	f.version++
	return nil
}

func (f *fakeCluster) RecordEvents(_ context.Context, _ layout.RequestID, events []metadata.Event) error {
	if f.rejectsEvents {
		return metadata.ErrUnavailable
	}
	f.events = append(f.events, events...)
	return nil
}

func (f *fakeCluster) isSilent(n layout.NodeID) bool {
	return f.silent[n] || f.flaps && n == node(2) && time.Now().Unix()/20%2 == 0
}

func (f *fakeCluster) held(i int) (n int) {
	for _, g := range f.t.Groups {
		for _, s := range g.Slots {
			if s == store(i) {
				n++
			}
		}
	}
	return n
}

// run runs a new controller for the duration d of the test's virtual time. Each call is like a new leader.
func (f *fakeCluster) run(t *testing.T, d time.Duration) {
	t.Helper()
	c := New(Config{
		Registry: f, Leads: func() bool { return true },
		Ask: func(_ context.Context, n layout.NodeID) (Report, error) {
			if f.isSilent(n) {
				return Report{}, errors.New("no answer")
			}
			r := Report{Free: f.free, Disks: f.disks, Replaces: f.replaces}
			for _, s := range f.t.Stores {
				if s.Node == n && f.fenced[s.ID] {
					r.Fenced = append(r.Fenced, s.ID)
				}
				if s.Node == n && f.missing[s.ID] {
					r.Missing = append(r.Missing, s.ID)
				}
			}
			return r, nil
		},
		Gossips: func(n layout.NodeID) bool { return !f.isSilent(n) },
		SlotBytes: func(_ context.Context, t metadata.Topology) (layout.SlotBytes, error) {
			bytes := layout.NewSlotBytes(t.Groups)
			for _, slots := range bytes {
				for i := range slots {
					slots[i] = f.full
				}
			}
			return bytes, nil
		},
		Grace: 10 * time.Minute, Pace: 100 * time.Millisecond, Moves: 4, Rebalance: true, Logger: slog.New(slog.DiscardHandler),
	})
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	if err := c.Run(ctx); err != nil {
		t.Fatal(err)
	}
}

func TestAbsenceBecomesOutAfterTheGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		f.silent[node(2)] = true
		f.run(t, 9*time.Minute)
		if len(f.t.DriveStates)+len(f.moves) != 0 {
			t.Fatalf("decided within the grace period: %+v, %d moves", f.t.DriveStates, len(f.moves))
		}
		had := f.held(2)
		f.run(t, 15*time.Minute) // a new leader, which restarts the grace period
		if d := f.t.DriveState(store(2)); d.State != metadata.DriveOut || !d.Auto || f.held(2) != 0 || len(f.moves) != had {
			t.Errorf("drive state %+v; it holds %d slots, had %d, %d moves", d, f.held(2), had, len(f.moves))
		}
		f.silent[node(2)] = false
		f.run(t, 20*time.Minute)
		if d := f.t.DriveState(store(2)); d.State != metadata.DriveIn || f.held(2) < had-2 {
			t.Errorf("after it came back: %+v, %d slots of %d", d, f.held(2), had)
		}
	})
}

// A missing drive is treated like a drive of an offline node. It is marked out after the grace period, its slots
// may go to the node's other drive, and it is marked in when it returns.
func TestAMissingDriveIsOutAfterTheGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 6) // no spare node
		f.t.Stores = append(f.t.Stores, metadata.Drive{ID: store(7), Node: node(2), Zone: f.t.Stores[1].Zone})
		f.run(t, time.Minute) // the second drive of node 2 gets its share
		had := f.held(2)
		if had == 0 || f.held(7) == 0 {
			t.Fatalf("the drives of node 2 hold %d and %d slots", had, f.held(7))
		}
		f.moves = nil
		f.missing[store(2)] = true
		f.run(t, 9*time.Minute)
		if len(f.t.DriveStates)+len(f.moves) != 0 {
			t.Fatalf("decided within the grace period: %+v, %d moves", f.t.DriveStates, len(f.moves))
		}
		f.run(t, 15*time.Minute)
		if d := f.t.DriveState(store(2)); d.State != metadata.DriveOut || !d.Auto || f.held(2) != 0 || len(f.moves) != had {
			t.Errorf("drive state %+v; it holds %d slots, had %d, %d moves", d, f.held(2), had, len(f.moves))
		}
		f.run(t, 30*time.Minute)
		if d := f.t.DriveState(store(2)); d.State != metadata.DriveOut || d.Version != 1 {
			t.Errorf("a store that is missing is %+v", d)
		}
		delete(f.missing, store(2))
		f.run(t, 20*time.Minute)
		if d := f.t.DriveState(store(2)); d.State != metadata.DriveIn || f.held(2) == 0 {
			t.Errorf("after it came back: %+v, %d slots", d, f.held(2))
		}
	})
}

// A node that was replaced by a new node of the same name is only marked out, because it may still return with its
// drive.
func TestANodeThatWasReplacedMayComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		f.silent[node(2)] = true
		f.add(10, f.t.Stores[1].Zone, f.t.Members[1].Name)
		f.run(t, 5*time.Minute)
		if d := f.t.DriveState(store(2)); d.State != metadata.DriveIn {
			t.Errorf("within the grace period: %+v", d)
		}
		f.run(t, 15*time.Minute)
		if d := f.t.DriveState(store(2)); d.State != metadata.DriveOut || f.held(2) != 0 {
			t.Errorf("after it: %+v, %d slots", d, f.held(2))
		}
		f.silent[node(2)] = false
		f.run(t, 30*time.Minute)
		if d := f.t.DriveState(store(2)); d.State != metadata.DriveIn || f.held(2) == 0 {
			t.Errorf("with its drive: %+v, %d slots", d, f.held(2))
		}
	})
}

func TestFlappingMovesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		f.flaps = true
		f.run(t, 29*time.Minute)
		if len(f.t.DriveStates)+len(f.moves) != 0 {
			t.Errorf("decided %+v, %d moves", f.t.DriveStates, len(f.moves))
		}
	})
}

func TestAFencedDriveIsMarkedOutImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		f.fenced[store(3)] = true
		f.add(10, f.t.Stores[1].Zone, "node10")
		f.run(t, time.Minute)
		if d := f.t.DriveState(store(3)); d.State != metadata.DriveOut || f.held(3) != 0 {
			t.Errorf("fenced store: %+v, %d slots", d, f.held(3))
		}
		if f.held(10) == 0 {
			t.Error("the new store holds nothing")
		}
	})
}

func TestTooMuchAbsenceIsLeftToOperators(t *testing.T) {
	for name, silent := range map[string][]int{
		"a whole zone":                    {3, 6, 9},
		"more than the scheme survives":   {1, 2, 3},
		"no nodes for all slots are left": {1, 2, 3, 4},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(t, 9)
				for _, i := range silent {
					f.silent[node(i)] = true
				}
				f.run(t, 30*time.Minute)
				if len(f.t.DriveStates)+len(f.moves) != 0 {
					t.Errorf("decided %+v, %d moves", f.t.DriveStates, len(f.moves))
				}
			})
		})
	}
}

func TestAnOperatorsDecisionIsNotOverridden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 9)
		if err := f.SetDriveState(t.Context(), metadata.DriveState{Drive: store(4), State: metadata.DriveDraining, Reason: "by hand"}); err != nil {
			t.Fatal(err)
		}
		had := f.held(4)
		f.run(t, 30*time.Minute)
		if d := f.t.DriveState(store(4)); d.State != metadata.DriveDraining || d.Version != 1 || f.held(4) != 0 || len(f.moves) != had {
			t.Errorf("drive state %+v, %d slots, %d moves for %d", d, f.held(4), len(f.moves), had)
		}
	})
}

// A cluster that starts on one drive gets a second copy on the next drive, and its groups are spread further with
// each new node. The recorded fault tolerance rises accordingly, and is not lowered when a zone is lost.
func TestAClusterGrowsFromOneDrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeCluster{free: map[layout.DriveID]int64{}}
		f.add(1, "a", "A")
		f.createGroups(t, layout.Scheme{Data: 1, Parity: 1})
		f.run(t, time.Minute)
		if len(f.moves) != 0 || f.held(1) != 32 {
			t.Fatalf("alone, it moved %d slots and holds %d", len(f.moves), f.held(1))
		}
		f.t.Stores = append(f.t.Stores, metadata.Drive{ID: store(2), Node: node(1), Zone: "a"})
		f.version++
		f.run(t, time.Minute)
		if f.held(1) != 32 || f.held(2) != 32 || len(f.moves) != 32 || f.survives() != layout.LevelDrive {
			t.Fatalf("with a second drive they hold %d and %d slots after %d moves, and survive the loss of a %s", f.held(1), f.held(2), len(f.moves), f.survives())
		}
		f.add(3, "a", "B")
		f.run(t, time.Minute)
		if f.survives() != layout.LevelNode || f.held(3) != 32 {
			t.Fatalf("with a second node groups survive the loss of a %s; its store has %d slots", f.survives(), f.held(3))
		}
		f.add(4, "b", "C")
		f.run(t, time.Minute)
		if f.survives() != layout.LevelZone || f.held(4) != 32 || len(f.events) != 3 {
			t.Fatalf("with a second zone groups survive the loss of a %s; its store has %d slots; events %+v", f.survives(), f.held(4), f.events)
		}
		if err := f.SetDriveState(t.Context(), metadata.DriveState{Drive: store(4), State: metadata.DriveDraining}); err != nil {
			t.Fatal(err)
		}
		f.run(t, time.Minute)
		if f.held(4) != 32 {
			t.Fatalf("of a zone that drains %d slots stay; without it the loss of a zone is not survived", f.held(4))
		}
		if err := f.SetDriveState(t.Context(), metadata.DriveState{Drive: store(4), State: metadata.DriveDead, Version: 1}); err != nil {
			t.Fatal(err)
		}
		f.run(t, time.Minute)
		if f.held(4) != 0 || f.survives() != layout.LevelZone {
			t.Fatalf("of a zone that is lost %d slots stay; groups are to survive the loss of a %s", f.held(4), f.survives())
		}
	})
}
