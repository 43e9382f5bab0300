package catalog

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// newSplitBench returns a bench with the placement groups 0 and 1 and two spare drives. A split divides group 0
// into two halves, the groups 2 and 3.
func newSplitBench(t *testing.T) *bench {
	t.Helper()
	b := newSpareBench(t)
	b.must(&RaiseVersion{To: txn.Version7})
	return b
}

func (b *bench) split(request uint64) *topology.SplitGroups {
	return &topology.SplitGroups{Request: testRequest(request), Class: layout.StandardClass, Version: b.Class(layout.StandardClass).Version, First: layout.GroupID(len(b.Groups))}
}

// partIn returns a new part that is recorded in group 0, and that the first split assigns to the given half.
func (b *bench) partIn(half layout.GroupID, number layout.PartNumber) objects.Part {
	for sequence := uint64(number) << 16; ; sequence++ {
		p := testPart(number, 5<<20, b.attempt(sequence))
		if layout.Resolve([]layout.Group{{Halves: 2}}, p.Layout) == half {
			return p
		}
	}
}

func (b *bench) mustVerify() {
	b.t.Helper()
	if report, err := verifyBytes(backupOf(b.t.(*testing.T), b)); err != nil || len(report.Problems) > 0 {
		b.t.Errorf("a backup has problems: %v, %v", report.Problems, err)
	}
}

func TestASplitCopiesSlotsAndMoves(t *testing.T) {
	b := newSplitBench(t)
	ref := b.open(1, "k")
	b.must(commitOf(ref, b.partIn(3, 1)))
	b.must(b.move(60, 0, 1, 7))
	b.must(b.move(61, 0, 2, 8)) // a second move, so the slot has two former drives
	before := b.Topology(layout.ClusterID{}).Groups
	split := b.split(62)
	if enc, err := EncodeCommand(split); err != nil || enc.Needs != txn.Version7 {
		t.Errorf("a split needs version %d, %v", enc.Needs, err)
	}
	b.must(split)
	b.must(split) // a duplicate
	b.want(&topology.SplitGroups{Request: testRequest(63), Class: layout.StandardClass, Version: 0, First: 2}, txn.ErrGroupsExist)
	b.want(&topology.SplitGroups{Request: testRequest(64), Class: layout.StandardClass, Version: 1, First: 6}, txn.ErrClassChanged)
	b.want(&topology.SplitGroups{Request: testRequest(65), Class: "OTHER", Version: 0, First: 6}, txn.ErrInvalid)

	b = b.fromSnapshot()
	after := b.Topology(layout.ClusterID{}).Groups
	if want := layout.Split(before); !reflect.DeepEqual(after, want) {
		t.Errorf("groups:\n got %+v\nwant %+v", after, want)
	}
	for _, half := range after[2:4] {
		if !slices.Equal(half.Slots, before[0].Slots) || !slices.Equal(half.Formers(0), []layout.DriveID{{1, 7}, {1, 1}}) {
			t.Errorf("half %+v of %+v", half, before[0])
		}
	}
	b.mustVerify()
}

// A scan that began before a split did not distinguish the two halves, so it must not mark a slot's move as
// finished in either of them.
func TestCommandsAboutASplitGroupAreRefused(t *testing.T) {
	b := newSplitBench(t)
	b.must(b.move(60, 0, 1, 7))
	b.must(b.split(61))
	for i, epoch := range []uint32{2, 3} {
		request := uint64(70 + 10*i)
		b.want(&topology.SettleSlot{SettledSlot: topology.SettledSlot{Epoch: epoch}}, txn.ErrSlotChanged)
		b.want(b.move(request, 1, epoch, 8), txn.ErrSlotChanged)
		b.want(&topology.UnsettleSlot{Request: testRequest(request + 1), UnsettledSlot: topology.UnsettledSlot{Slot: 1, Epoch: epoch, With: layout.DriveID{1, 8}}}, txn.ErrSlotChanged)
		b.want(&topology.ChangeGroups{Request: testRequest(request + 2), Changes: []topology.GroupChange{{Epoch: epoch}}}, txn.ErrSlotChanged)
	}
	b.must(&topology.SettleSlot{SettledSlot: topology.SettledSlot{Group: 3, Epoch: 2}})
	if !b.Groups[2].Unsettled(0) || b.Groups[3].Unsettled(0) {
		t.Errorf("after settling the second half: %+v", b.Groups[2:4])
	}
}

// A node places parts, and then misses a split and the move of a slot in one half. Only the parts in that half
// lose their chunk in the slot, and only the slot's new drive may record the chunk again.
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
	part := objects.PartRef{Upload: ref.ID, Number: 2, Attempt: moves.Layout.Attempt}
	if _, _, displaced := b.TakeChanges(); !slices.Equal(displaced, []objects.Displaced{{PartRef: part, Index: 0, Holder: layout.DriveID{1, 7}}}) {
		t.Errorf("displaced chunks %+v", displaced)
	}
	for _, step := range []struct{ epoch, want uint32 }{{1, 0x3e}, {2, 0x3e}, {3, 0x3f}} {
		b.must(&maintenance.RecordDurable{Chunks: []maintenance.DurableChunk{{PartRef: part, Epoch: step.epoch}}})
		if got := b.durable(ref, 2); got != step.want {
			t.Errorf("after a report at epoch %d: durable chunks %#x, want %#x", step.epoch, got, step.want)
		}
	}
	move = b.move(62, 1, 3, 8)
	move.Group = 3
	b.must(move)
	b.want(commitOf(ref, refused), txn.ErrSlotsMoved)
}

// After a scheme change, a half can be ended only when no part belongs to it. That includes parts whose records
// still have the ID of the group that was split.
func TestHalvesEndWhenTheyAreEmpty(t *testing.T) {
	b := newSplitBench(t)
	ref := b.open(1, "k")
	p := b.partIn(3, 1)
	b.must(commitOf(ref, p))
	b.must(b.split(60))
	b.must(&maintenance.ReencodePart{WidenedPart: reencodeOf(ref.ID, p, b.partIn(2, 2).Layout.Attempt).WidenedPart}) // placed before the split
	pair := layout.Scheme{Data: 1, Parity: 1}
	b.must(&topology.AddGroups{Request: testRequest(61), Groups: []layout.Group{{
		ID: 6, Epoch: 1, Slots: b.Groups[2].Slots[:2], Purpose: layout.Purpose{Class: layout.StandardClass, Scheme: pair},
	}}})
	b.must(&topology.SetClass{Request: testRequest(62), Class: layout.Class{Name: layout.StandardClass, Scheme: pair}})
	b.must(b.split(63))
	if len(b.Groups) != 9 || b.Groups[2].IsSplit() {
		t.Errorf("old groups were split: %+v", b.Groups)
	}
	empty := map[layout.GroupID]bool{2: true, 3: true, 4: true, 5: true}
	if err := maintenance.RemoveUsedGroups(b.DB, b.Groups, empty); err != nil || !reflect.DeepEqual(empty, map[layout.GroupID]bool{4: true, 5: true}) {
		t.Errorf("empty groups %v, %v; but group 2 has a part, and 3 has garbage", empty, err)
	}
	b.must(&maintenance.CloseClass{Request: testRequest(64), Class: layout.StandardClass, Version: 1})
	b.must(&maintenance.EndGroups{Request: testRequest(65), Class: layout.StandardClass, Version: 2, Groups: []layout.GroupID{4, 5}})
	late := b.partIn(2, 3)
	late.Layout.Group = 1
	b.want(commitOf(ref, late), txn.ErrSlotsMoved)
	b.fromSnapshot().mustVerify()
}

func TestSplitsStopAtTheGroupLimit(t *testing.T) {
	b := newSplitBench(t)
	for groups := 2; groups < layout.MaxGroups; groups *= 2 {
		b.must(b.split(uint64(100 + groups)))
	}
	b.want(b.split(60), txn.ErrInvalid)
	if got, want := len(b.fromSnapshot().Groups), 2*layout.MaxGroups-2; got != want {
		t.Errorf("%d group IDs, want %d", got, want)
	}
}

// The decoder refuses the row of a split group if it would make readers loop or refer to a missing group.
func TestTheRowOfASplitGroup(t *testing.T) {
	const purpose = "\x08STANDARD\x04\x02\x02\x00"
	for row, want := range map[string]error{
		purpose + "\x01\x04": nil,
		purpose + "\x00\x04": codec.ErrMalformed, // the group is split but not ended
		purpose + "\x01\x01": codec.ErrMalformed, // the group is its own half
		purpose + "\x01\x05": codec.ErrMalformed, // the second half does not exist
	} {
		g := layout.Group{ID: 1}
		if err := codec.Decode([]byte(row), topology.CodePurposeRow(&g, 6)); !errors.Is(err, want) || err == nil && g.Halves != 4 {
			t.Errorf("%q: %+v, %v; want %v", row, g, err, want)
		}
	}
}
