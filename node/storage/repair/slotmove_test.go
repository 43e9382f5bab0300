package repair

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testsetting"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

func (b *healBench) SettleSlot(ctx context.Context, s metadata.SettledSlot) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	ctx = context.WithoutCancel(ctx)
	for _, p := range b.parts {
		i := slices.Index(p.Layout.Slots, s.Slot)
		if err := b.check(ctx, p.Layout, i); err != nil && p.Layout.IsDurable(i) && !b.lost[p.Layout.Attempt] {
			b.t.Errorf("slot %d is settled, and chunk %d is not there: %v", s.Slot, i, err)
		}
	}
	b.settled = append(b.settled, s)
	return nil
}

func (b *healBench) UnsettleSlot(_ context.Context, s metadata.UnsettledSlot) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unsettled = append(b.unsettled, s)
	return nil
}

// registryGroups returns the groups as the registry has them. The healer's view may be older.
func (b *healBench) registryGroups() []layout.Group {
	if b.actual != nil {
		return b.actual
	}
	return b.view.Groups
}

// move assigns a slot to a new, empty drive, and returns the former drive.
func (b *healBench) move(slot uint8) *faultyStore {
	g := b.view.Groups[0]
	g.Slots, g.Moves = slices.Clone(g.Slots), make([]layout.Move, len(g.Slots))
	g.Moves[slot] = layout.Move{Former: g.Slots[slot], Epoch: 7, At: 1}
	g.Slots[slot] = driveID(20 + int(slot))
	former := b.stores[slot]
	b.formers[slot] = append(b.formers[slot], former)
	b.stores[slot] = &faultyStore{Replacer: chunkstore.NewMemory(), t: b.t, corrupt: map[layout.ChunkID]bool{}}
	b.view.Groups = []layout.Group{g}
	return former
}

// The new drive of a slot copies the intact chunks from the former drive and rebuilds the others. Only then is the
// slot settled (recorded as completely moved).
func TestSlotArrivesAtItsNewStore(t *testing.T) {
	r := testrand.New(t)
	for name, tc := range map[string]struct {
		damaged int // number of damaged chunks on the former drive
		offline bool
		copied  int
	}{
		"all good":       {0, false, 5},
		"some damaged":   {2, false, 3},
		"former is gone": {0, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			b := newHealBench(t)
			for range 5 {
				b.put(r, 1+r.IntN(1<<19))
			}
			for i := range tc.damaged {
				b.lose(&b.parts[i], 2, true)
			}
			b.move(2).offline.Store(tc.offline)
			healed := b.sweep(2)
			want := []metadata.SettledSlot{{Group: 0, Slot: 2, Epoch: 7}}
			if healed.Rebuilt != 5 || healed.Copied != tc.copied || healed.Settled != 1 || !slices.Equal(b.settled, want) {
				t.Errorf("healed %+v, settled %v", healed, b.settled)
			}
			b.checkWhole(r)
		})
	}
}

// If a slot moves again before it is settled, its chunks must be copied from all its former drives. Here too few
// other chunks are reachable to rebuild them.
func TestSlotArrivesFromAllThatHeldIt(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	b.put(r, 1<<18)
	b.move(2)
	b.put(r, 1<<18)
	b.move(2)
	for _, s := range b.stores[3:] {
		s.offline.Store(true)
	}
	if healed := b.sweep(2); healed.Copied != 2 || healed.Settled != 1 {
		t.Errorf("healed %+v", healed)
	}
	for _, s := range b.stores[3:] {
		s.offline.Store(false)
	}
	b.checkWhole(r)
}

// A slot that lacks a chunk is not settled, and the next pass tries again.
func TestSlotThatLacksAChunkStaysUnsettled(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	for range 3 {
		b.put(r, 1<<18)
	}
	former := b.move(2)
	for _, s := range []*faultyStore{former, b.stores[0], b.stores[1]} {
		s.offline.Store(true)
	}
	if healed := b.sweep(2); healed.Left != 3 || healed.Settled != 0 || len(b.settled) != 0 {
		t.Fatalf("healed %+v, settled %v", healed, b.settled)
	}
	b.stores[0].offline.Store(false)
	b.stores[1].offline.Store(false)
	b.crash = true // the chunks are written, but recording them fails
	b.parts[0].Layout.Durable &^= 1 << slices.Index(b.parts[0].Layout.Slots, 2)
	if healed := b.sweep(2); healed.Settled != 0 {
		t.Fatalf("healed %+v", healed)
	}
	b.crash = false
	if healed := b.sweep(2); healed.Settled != 1 {
		t.Fatalf("healed %+v", healed)
	}
	b.checkWhole(r)
}

// The former drive of a slot deletes its chunks after the grace period, unless the registry has assigned the slot
// to it again.
func TestFormerHolderDeletesItsChunks(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	for range 4 {
		b.put(r, 1<<16)
	}
	old := b.view.Groups
	former := b.move(2)
	h := b.healerOf(noSlot, driveID(2), former)
	wantDeleted := func(want int, when string) {
		t.Helper()
		healed, err := h.Sweep(t.Context())
		if err != nil || healed.LetGo != want {
			t.Fatalf("%s: %+v, %v", when, healed, err)
		}
	}
	wantDeleted(0, "before the slot is settled")
	b.sweep(2)
	g := b.view.Groups[0]
	g.Moves = slices.Clone(g.Moves)
	g.Moves[2].Former, g.Moves[2].Settled = layout.DriveID{}, 100
	b.view.Groups = []layout.Group{g}
	clear(b.formers)
	b.now = 1099
	wantDeleted(0, "within the grace period")
	b.now = 1100
	b.actual = old
	wantDeleted(0, "when the slot is its own again")
	b.actual = nil
	b.stores[2].offline.Store(true)
	wantDeleted(0, "when the holder cannot be asked")
	b.stores[2].offline.Store(false)
	grace := testsetting.New(time.Second)
	h.cfg.LiveGrace = grace.Value()
	grace.SetUnnoticed(time.Hour, nil)
	wantDeleted(0, "when the node has missed that the grace period is longer")
	grace.Set(time.Second)
	held := true
	h.cfg.KeepsChunks = func() bool { return held }
	wantDeleted(0, "while a backup or restore holds the chunks")
	held, former.allowDelete = false, true
	wantDeleted(4, "after the grace period")
	wantDeleted(0, "when they are gone")
	b.checkWhole(r)
}

// A lost part does not keep a slot unsettled, because the former drive has no chunk to wait for.
func TestLostPartDoesNotKeepItsSlotUnsettled(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	b.put(r, 1000)
	lost := b.put(r, 1000)
	for i := range b.stores {
		b.lose(lost, i, false)
	}
	b.move(2)
	b.lost = map[layout.AttemptID]bool{lost.Layout.Attempt: true}
	if healed := b.sweep(2); healed.Copied != 1 || healed.Left != 1 || healed.Settled != 1 {
		t.Errorf("%+v", healed)
	}
}

// A slot that is assigned during a pass is settled by another pass right afterwards, because its parts are
// degraded until then.
func TestSlotThatComesDuringAPassWaitsForNoPause(t *testing.T) {
	r := testrand.New(t)
	synctest.Test(t, func(t *testing.T) {
		b := newHealBench(t)
		for range 5 {
			b.put(r, 1000)
		}
		b.move(2).offline.Store(true)
		h := b.healer(2)
		moved := Moved(b.parts[0].Layout, false)
		h.cfg.Bandwidth = moved // so a pass takes five seconds
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- h.Run(ctx) }()
		time.Sleep(3 * time.Second)
		b.mu.Lock()
		first := b.view.Groups[0]
		second := layout.Group{ID: 1, Epoch: 7, Slots: first.Slots, Moves: first.Moves}
		b.view = &layout.View{Drives: b.view.Drives, Groups: []layout.Group{first, second}}
		b.mu.Unlock()
		time.Sleep(3 * time.Second)
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if !slices.ContainsFunc(b.settled, func(s metadata.SettledSlot) bool { return s.Group == 1 }) {
			t.Errorf("after six seconds %v are settled", b.settled)
		}
	})
}

func TestAPassStopsHealingASlotThatHasMovedAway(t *testing.T) {
	r := testrand.New(t)
	synctest.Test(t, func(t *testing.T) {
		b := newHealBench(t)
		for range 20 {
			b.put(r, 1000)
		}
		before := b.view.Groups
		b.move(2).offline.Store(true)
		b.policy.AtOnce = 1
		h := b.healer(2)
		h.cfg.Bandwidth = Moved(b.parts[0].Layout, false) // one chunk per second
		time.AfterFunc(3500*time.Millisecond, func() { b.setGroups(before) })
		healed, err := h.Sweep(t.Context())
		if made := len(b.stores[2].made); err != nil || made < 3 || made > 6 || healed.Left > 0 || len(b.settled) > 0 {
			t.Errorf("made %d chunks, settled %v, and returned %+v, %v; want only the first few", made, b.settled, healed, err)
		}
	})
}

func TestChunksInProgressStopWhenTheirSlotMovesAway(t *testing.T) {
	r := testrand.New(t)
	for _, copies := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			b := newHealBench(t)
			p := b.put(r, 1000)
			before := b.view.Groups
			b.move(2).offline.Store(!copies)
			b.stores[2].takes = 2 * time.Second
			h := b.healer(2)
			time.AfterFunc(time.Second, func() { b.setGroups(before) })
			healed, err := h.Sweep(t.Context())
			if err != nil || healed.Left > 0 || healed.Rebuilt > 0 || len(b.settled) > 0 {
				t.Errorf("copies=%t: settled %v, and returned %+v, %v", copies, b.settled, healed, err)
			}
			_, stored := b.stores[2].Size(p.Layout.Chunk(slices.Index(p.Layout.Slots, 2)))
			if begun := len(b.stores[2].made); stored || begun != 1 {
				t.Errorf("copies=%t: the chunk was begun %d times, and stored: %t", copies, begun, stored)
			}
		})
	}
}

// The part needs the chunk on the drive that takes the slot back, as with a cluster's only drive.
func TestAPartIsNotLostBecauseItsSlotMovedBack(t *testing.T) {
	r := testrand.New(t)
	synctest.Test(t, func(t *testing.T) {
		b := newHealBench(t)
		l := b.put(r, 1000).Layout
		for slot := range uint8(2) {
			b.stores[slot].corrupt[l.Chunk(slices.Index(l.Slots, slot))] = true
		}
		before := b.view.Groups
		b.move(2)
		clear(b.formers) // as after the move back
		h := b.healer(2)
		h.cfg.Unhealed = func(context.Context, metadata.OwnedPart) bool {
			t.Error("the part is reported as unreadable")
			return false
		}
		h.cfg.Prefer = func(layout.Layout) (none erasure.Preference) { // called when the rebuild begins
			b.setGroups(before)
			return none
		}
		if healed, err := h.Sweep(t.Context()); err != nil || healed.Chunks != 1 || healed.Left > 0 || len(b.settled) > 0 {
			t.Errorf("settled %v, and returned %+v, %v", b.settled, healed, err)
		}
	})
}

func (b *healBench) setGroups(groups []layout.Group) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.view = &layout.View{Drives: b.view.Drives, Groups: groups}
}
