package catalog

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// newSplitBench has groups 0 and 1 and two spare stores. A split makes groups 2 and 3 of group 0.
func newSplitBench(t *testing.T) *bench {
	t.Helper()
	b := newSpareBench(t)
	b.must(&RaiseVersion{To: Version7})
	return b
}

func (b *bench) split(request uint64) *splitGroups {
	return &splitGroups{testRequest(request), layout.StandardClass, b.class(layout.StandardClass).Version, layout.GroupID(len(b.groups))}
}

// partIn returns a new part that is recorded in group 0, and that the first split gives to a half.
func (b *bench) partIn(half layout.GroupID, number layout.PartNumber) Part {
	for sequence := uint64(number) << 16; ; sequence++ {
		p := testPart(number, 5<<20, b.attempt(sequence))
		if layout.Resolve([]layout.Group{{Halves: 2}}, p.Layout) == half {
			return p
		}
	}
}

func (b *bench) mustVerify() {
	b.t.Helper()
	if report, err := verify(backupOf(b.t.(*testing.T), b)); err != nil || len(report.Problems) > 0 {
		b.t.Errorf("a backup has problems: %v, %v", report.Problems, err)
	}
}

func TestASplitCopiesSlotsAndMoves(t *testing.T) {
	b := newSplitBench(t)
	ref := b.open(1, "k")
	b.must(commitOf(ref, b.partIn(3, 1)))
	b.must(b.move(60, 0, 1, 7))
	b.must(b.move(61, 0, 2, 8)) // so there is a past holder
	before := b.Topology(layout.ClusterID{}).Groups
	split := b.split(62)
	if enc, err := EncodeCommand(split); err != nil || enc.Needs != Version7 {
		t.Errorf("a split needs version %d, %v", enc.Needs, err)
	}
	b.must(split)
	b.must(split) // a duplicate
	b.want(&splitGroups{testRequest(63), layout.StandardClass, 0, 2}, ErrGroupsExist)
	b.want(&splitGroups{testRequest(64), layout.StandardClass, 1, 6}, ErrClassChanged)
	b.want(&splitGroups{testRequest(65), "OTHER", 0, 6}, ErrInvalid)

	b = b.reborn()
	after := b.Topology(layout.ClusterID{}).Groups
	if want := layout.Split(before); !reflect.DeepEqual(after, want) {
		t.Errorf("groups:\n got %+v\nwant %+v", after, want)
	}
	for _, half := range after[2:4] {
		if !slices.Equal(half.Slots, before[0].Slots) || !slices.Equal(half.Formers(0), []layout.StoreID{{1, 7}, {1, 1}}) {
			t.Errorf("half %+v of %+v", half, before[0])
		}
	}
	b.mustVerify()
}

// A scan that began before a split has not told the halves apart, so it settles neither.
func TestCommandsAboutASplitGroupAreRefused(t *testing.T) {
	b := newSplitBench(t)
	b.must(b.move(60, 0, 1, 7))
	b.must(b.split(61))
	for i, epoch := range []uint32{2, 3} {
		request := uint64(70 + 10*i)
		b.want(&settleSlot{SettledSlot{Epoch: epoch}}, ErrSlotChanged)
		b.want(b.move(request, 1, epoch, 8), ErrSlotChanged)
		b.want(&unsettleSlot{testRequest(request + 1), UnsettledSlot{Slot: 1, Epoch: epoch, With: layout.StoreID{1, 8}}}, ErrSlotChanged)
		b.want(&changeGroups{testRequest(request + 2), []GroupChange{{Epoch: epoch}}}, ErrSlotChanged)
	}
	b.must(&settleSlot{SettledSlot{Group: 3, Epoch: 2}})
	if !b.groups[2].Unsettled(0) || b.groups[3].Unsettled(0) {
		t.Errorf("after settling the second half: %+v", b.groups[2:4])
	}
}

// A node places parts, then misses a split and a move in one half. Only that half's parts lose
// the chunk, and only its new holder may record it again.
func TestAStaleNodeCommitsAcrossASplitAndAMove(t *testing.T) {
	b := newSplitBench(t)
	ref := b.open(1, "k")
	stays, moves, refused := b.partIn(2, 1), b.partIn(3, 2), b.partIn(3, 3)
	b.now += 10
	b.must(b.split(60))
	move := b.move(61, 0, 2, 7)
	move.Group = 3
	b.must(move)
	b.TakeChanges()
	b.must(commitOf(ref, stays))
	b.must(commitOf(ref, moves))
	if a, c := b.durable(ref, 1), b.durable(ref, 2); a != 0x3f || c != 0x3e {
		t.Errorf("durable chunks %#x and %#x, want 0x3f and 0x3e", a, c)
	}
	part := PartRef{ref.ID, 2, moves.Layout.Attempt}
	if _, _, displaced := b.TakeChanges(); !slices.Equal(displaced, []Displaced{{part, 0, layout.StoreID{1, 7}}}) {
		t.Errorf("displaced chunks %+v", displaced)
	}
	for _, step := range []struct{ epoch, want uint32 }{{1, 0x3e}, {2, 0x3e}, {3, 0x3f}} {
		b.must(&recordDurable{[]DurableChunk{{PartRef: part, Epoch: step.epoch}}})
		if got := b.durable(ref, 2); got != step.want {
			t.Errorf("after a report at epoch %d: durable chunks %#x, want %#x", step.epoch, got, step.want)
		}
	}
	move = b.move(62, 1, 3, 8)
	move.Group = 3
	b.must(move)
	b.want(commitOf(ref, refused), ErrSlotsMoved)
}

// After a scheme change, a half ends only when no part resolves to it, whatever ID is recorded.
func TestHalvesEndWhenTheyAreEmpty(t *testing.T) {
	b := newSplitBench(t)
	ref := b.open(1, "k")
	p := b.partIn(3, 1)
	b.must(commitOf(ref, p))
	b.must(b.split(60))
	b.must(&reencodePart{wider(ref.ID, p, b.partIn(2, 2).Layout.Attempt).WidenedPart}) // placed before the split
	pair := layout.Scheme{Data: 1, Parity: 1}
	b.must(&addGroups{Request: testRequest(61), Groups: []layout.Group{{
		ID: 6, Epoch: 1, Slots: b.groups[2].Slots[:2], Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: pair},
	}}})
	b.must(&setClass{testRequest(62), layout.Class{Name: layout.StandardClass, Scheme: pair}})
	b.must(b.split(63))
	if len(b.groups) != 9 || b.groups[2].IsSplit() {
		t.Errorf("old groups were split: %+v", b.groups)
	}
	empty := map[layout.GroupID]bool{2: true, 3: true, 4: true, 5: true}
	if err := keepNamed(b.db, b.groups, empty); err != nil || !reflect.DeepEqual(empty, map[layout.GroupID]bool{4: true, 5: true}) {
		t.Errorf("empty groups %v, %v; but group 2 has a part, and 3 has garbage", empty, err)
	}
	b.must(&closeClass{testRequest(64), layout.StandardClass, 1})
	b.must(&endGroups{testRequest(65), layout.StandardClass, 2, []layout.GroupID{4, 5}})
	late := b.partIn(2, 3)
	late.Layout.Group = 1
	b.want(commitOf(ref, late), ErrSlotsMoved)
	b.reborn().mustVerify()
}

func TestSplitsStopAtTheGroupLimit(t *testing.T) {
	b := newSplitBench(t)
	for groups := 2; groups < layout.MaxGroups; groups *= 2 {
		b.must(b.split(uint64(100 + groups)))
	}
	b.want(b.split(60), ErrInvalid)
	if got, want := len(b.reborn().groups), 2*layout.MaxGroups-2; got != want {
		t.Errorf("%d group IDs, want %d", got, want)
	}
}

// A row that would make readers loop, or lead to no group, is not accepted.
func TestTheRowOfASplitGroup(t *testing.T) {
	const purpose = "\x08STANDARD\x04\x02\x02\x00"
	for row, want := range map[string]error{
		purpose + "\x01\x04": nil,
		purpose + "\x00\x04": codec.ErrMalformed, // not ended
		purpose + "\x01\x01": codec.ErrMalformed, // its own half
		purpose + "\x01\x05": codec.ErrMalformed, // no second half
	} {
		g := layout.Group{ID: 1}
		if err := codec.Decode([]byte(row), codePurposeRow(&g, 6)); !errors.Is(err, want) || err == nil && g.Halves != 4 {
			t.Errorf("%q: %+v, %v; want %v", row, g, err, want)
		}
	}
}
