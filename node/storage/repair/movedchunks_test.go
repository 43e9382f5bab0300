package repair

import (
	"slices"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
)

// noSlot is the slot number for a Healer whose drive holds no slot.
const noSlot = 99

// restore simulates restoring the registry from a backup that predates the last moves: the registry assigns the
// slots to drives that are now empty. If moved is true, the backup also records an earlier, finished move for each
// slot. It returns the drives that really have the chunks.
func (b *healBench) restore(moved bool) (actual []*faultyStore) {
	actual = slices.Clone(b.stores)
	g := b.view.Groups[0]
	for i := range b.stores {
		b.stores[i] = &faultyStore{Replacer: chunkstore.NewMemory(), t: b.t, corrupt: map[layout.ChunkID]bool{}}
		if moved {
			g.Moves = append(g.Moves, layout.Move{Epoch: 7, At: 1, Settled: 2})
		}
	}
	b.view.Groups, b.now = []layout.Group{g}, 1<<40
	return actual
}

// A registry that was restored from a backup does not know about later moves. The drives that have the chunks keep
// them and report them. The drives that the registry has in the slots then copy the chunks, and only after that
// are the other copies deleted.
func TestChunksOfWhichTheRegistryKnowsNothingReturn(t *testing.T) {
	r := testrand.New(t)
	for name, moved := range map[string]bool{"slots that had moved before": true, "slots that never had": false} {
		t.Run(name, func(t *testing.T) {
			b := newHealBench(t)
			for range 4 {
				b.put(r, 1<<18)
			}
			actual := b.restore(moved)
			sweep := func(i, wantDeleted int) {
				t.Helper()
				healed, err := b.healerOf(noSlot, driveID(40+i), actual[i]).Sweep(t.Context())
				if err != nil || healed.LetGo != wantDeleted {
					t.Fatalf("store %d: %+v, %v", i, healed, err)
				}
			}
			for i := range actual {
				sweep(i, 0)
				want := metadata.UnsettledSlot{Slot: uint8(i), Epoch: 7, With: driveID(40 + i)}
				if len(b.unsettled) != i+1 || b.unsettled[i] != want {
					t.Fatalf("unsettled %+v, want %+v", b.unsettled, want)
				}
				b.formers[uint8(i)] = []chunkstore.Store{actual[i]}
			}
			g := b.view.Groups[0]
			g.Moves = make([]layout.Move, len(g.Slots))
			for i := range g.Moves {
				g.Moves[i].Former = driveID(40 + i)
			}
			b.view.Groups = []layout.Group{g}
			for i := range b.stores {
				if healed := b.sweep(i); healed.Copied != 4 || healed.Settled != 1 {
					t.Fatalf("store %d: %+v", i, healed)
				}
			}
			g.Moves = nil
			b.view.Groups = []layout.Group{g}
			for i := range actual {
				actual[i].allowDelete = true
				sweep(i, 4)
			}
			b.checkWhole(r)
		})
	}
}

// A drive does not report a chunk that is garbage, that was never recorded as durable, or whose slot is already
// moving off another working drive.
func TestStraysAreReportedOnlyIfTheyAreNeeded(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	p := b.put(r, 1000)
	actual := b.restore(false)
	h := b.healerOf(noSlot, driveID(40), actual[0])
	sweep := func(want int, when string) {
		t.Helper()
		if healed, err := h.Sweep(t.Context()); err != nil || healed.LetGo != 0 || len(b.unsettled) != want {
			t.Fatalf("%s: %+v, %v, unsettled %+v", when, healed, err, b.unsettled)
		}
	}
	b.garbage = []metadata.Garbage{{Upload: p.Upload}}
	sweep(0, "garbage")
	b.garbage = nil
	p.Layout.Durable &^= 1 << p.Layout.Slots[0]
	sweep(0, "placed while the slot moved")
	p.Layout.Durable |= 1 << p.Layout.Slots[0]
	g := b.view.Groups[0]
	g.Moves = make([]layout.Move, len(g.Slots))
	g.Moves[0].Former = driveID(30)
	b.view.Groups = []layout.Group{g}
	sweep(0, "another has them")
	b.driveStates = []metadata.DriveState{{Drive: driveID(30), State: metadata.DriveOut}}
	sweep(1, "the other is lost")
}

// The former holder in a restored registry may be gone, or have only some of the chunks.
func TestStraysAreReportedDespiteAFormerHolderAfterARestore(t *testing.T) {
	b := newHealBench(t)
	b.put(testrand.New(t), 1000)
	actual := b.restore(true)
	b.view.Groups[0].Moves[0].Former = driveID(30)
	h := b.healerOf(noSlot, driveID(40), actual[0])
	h.cfg.RestoreHold = func() bool { return true }
	if healed, err := h.Sweep(t.Context()); err != nil || healed.LetGo != 0 || len(b.unsettled) != 1 {
		t.Fatalf("%+v, %v, unsettled %+v", healed, err, b.unsettled)
	}
}
