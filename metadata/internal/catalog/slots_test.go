package catalog

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// newSpareBench is like newStockedBench, but adds two drives that hold no slot: 1/7 and 1/8.
func newSpareBench(t testing.TB) *bench {
	t.Helper()
	b := newStockedBench(t)
	b.addSpares()
	return b
}

func (b *bench) addSpares() {
	b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(8), Node: testNodeID(8), Name: "s", Zone: "z", Stores: []topology.Drive{
		{ID: layout.DriveID{1, 7}, CapacityBytes: 1 << 40}, {ID: layout.DriveID{1, 8}, CapacityBytes: 1 << 40},
	}}})
}

func (b *bench) move(request uint64, slot uint8, epoch uint32, to byte) *topology.MoveSlotCommand {
	return &topology.MoveSlotCommand{Request: testRequest(request), MoveSlot: topology.MoveSlot{Slot: slot, Epoch: epoch, To: layout.DriveID{1, to}, Reason: "test"}}
}

func TestDriveStateIsVersioned(t *testing.T) {
	b := newSpareBench(t)
	drive := layout.DriveID{1, 2}
	out := &topology.SetDriveState{Request: testRequest(50), DriveState: topology.DriveState{Drive: drive, State: topology.DriveOut, Reason: "absent"}}
	b.now = 70
	b.must(out)
	b.must(out) // a duplicate does not change the state again
	b.want(&topology.SetDriveState{Request: testRequest(51), DriveState: topology.DriveState{Drive: drive, State: topology.DriveIn}}, txn.ErrDriveStateChanged)
	b.want(&topology.SetDriveState{Request: testRequest(52), DriveState: topology.DriveState{Drive: layout.DriveID{9}}}, txn.ErrInvalid)
	want := topology.DriveState{Drive: drive, State: topology.DriveOut, Version: 1, Reason: "absent", Since: 70}
	if got := b.Topology(layout.ClusterID{}).DriveState(drive); got != want {
		t.Errorf("drive state %+v, want %+v", got, want)
	}
	again, err := OpenMachine(b.DB)
	if err != nil || again.DriveStates[drive] != want {
		t.Errorf("after a restart: %+v, %v", again.DriveStates[drive], err)
	}
}

func TestSlotIsReassignedOnceAndSettles(t *testing.T) {
	b := newSpareBench(t)
	before := b.Topology(layout.ClusterID{})
	b.want(b.move(60, 2, 9, 7), txn.ErrSlotChanged) // wrong epoch
	b.want(b.move(61, 2, 1, 4), txn.ErrSlotChanged) // the drive already holds a slot of the group
	b.want(b.move(62, 2, 1, 99), txn.ErrInvalid)    // unknown drive
	b.want(b.move(63, 9, 1, 7), txn.ErrInvalid)     // unknown slot
	b.must(&topology.SetDriveState{Request: testRequest(64), DriveState: topology.DriveState{Drive: layout.DriveID{1, 8}, State: topology.DriveDraining}})
	b.want(b.move(65, 2, 1, 8), txn.ErrDriveStateChanged)

	b.now = 1000
	move := b.move(66, 2, 1, 7)
	b.must(move)
	b.must(move)
	g := b.Groups[0]
	if g.Epoch != 2 || g.Slots[2] != (layout.DriveID{1, 7}) || g.Move(2) != (layout.Move{Former: layout.DriveID{1, 3}, Epoch: 2, At: 1000}) || !g.Unsettled(2) {
		t.Fatalf("group %+v", g)
	}
	if before.Groups[0].Slots[2] != (layout.DriveID{1, 3}) {
		t.Error("a topology that was handed out changed")
	}
	b.want(&topology.SettleSlot{SettledSlot: topology.SettledSlot{Slot: 2, Epoch: 1}}, txn.ErrSlotChanged)
	b.want(&topology.SettleSlot{SettledSlot: topology.SettledSlot{Slot: 1, Epoch: 2}}, txn.ErrSlotChanged)
	b.now = 2000
	for range 2 {
		b.must(&topology.SettleSlot{SettledSlot: topology.SettledSlot{Slot: 2, Epoch: 2}})
		b.now = 3000
	}
	if g := b.Groups[0]; g.Unsettled(2) || g.Move(2).Settled != 2000 {
		t.Errorf("group %+v", g)
	}
	again, err := OpenMachine(b.DB)
	if err != nil || !reflect.DeepEqual(again.Groups, b.Groups) {
		t.Errorf("after a restart: %+v, %v; want %+v", again.Groups, err, b.Groups)
	}
}

// If a slot is reassigned again before its chunks have been copied (before it is settled), the chunks may be on
// any drive that held the slot. The registry must remember all of those drives that are not dead. The command that
// older releases wrote remembers only one of them.
func TestSlotThatMovesOnKeepsItsFormerHolders(t *testing.T) {
	for name, tc := range map[string]struct {
		former topology.DriveStateRecord // the state of the slot's first drive
		to     byte
		want   []byte
		one    byte
	}{
		"still there":     {topology.DriveDraining, 8, []byte{7, 3}, 3},
		"out":             {topology.DriveOut, 8, []byte{7, 3}, 7},
		"and comes back":  {topology.DriveIn, 3, []byte{7}, 7},
		"dead, to others": {topology.DriveDead, 8, []byte{7}, 7},
	} {
		for _, one := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, one %t", name, one), func(t *testing.T) {
				b := newSpareBench(t)
				b.must(b.move(60, 2, 1, 7))
				b.must(&topology.SetDriveState{Request: testRequest(61), DriveState: topology.DriveState{Drive: layout.DriveID{1, 3}, State: tc.former}})
				on := b.move(62, 2, 2, tc.to)
				if on.One = one; one {
					tc.want = []byte{tc.one}
				}
				b.must(on)
				var got []byte
				for _, s := range b.Groups[0].Formers(2) {
					got = append(got, s[1])
				}
				if !slices.Equal(got, tc.want) {
					t.Errorf("former holders %v, want %v", got, tc.want)
				}
				b.must(&topology.SettleSlot{SettledSlot: topology.SettledSlot{Slot: 2, Epoch: 3}})
				if left := b.Groups[0].Formers(2); left != nil || b.Groups[0].Past != nil {
					t.Errorf("settled, and %v may have chunks; %v", left, b.Groups[0].Past)
				}
			})
		}
	}
}

func TestAMovingSlotKeepsItsOrigin(t *testing.T) {
	b := newSpareBench(t)
	b.must(&RaiseVersion{To: txn.Version9})
	origin := layout.DriveID{1, 3}
	for i, step := range []struct {
		to      byte
		formers []byte
	}{{7, []byte{3}}, {3, []byte{7}}, {8, []byte{3, 7}}, {7, []byte{8, 3}}, {8, []byte{7, 3}}} {
		if i == 4 {
			b.must(&topology.SetDriveState{Request: testRequest(70), DriveState: topology.DriveState{Drive: origin, State: topology.DriveDead}})
		}
		b.must(b.move(uint64(60+i), 2, uint32(1+i), step.to))
		var formers []byte
		for _, s := range b.Groups[0].Formers(2) {
			formers = append(formers, s[1])
		}
		if got := b.Groups[0].Origin(2); got != origin || !slices.Equal(formers, step.formers) {
			t.Errorf("after move %d: origin %s and former holders %v, want %s and %v", i, got, formers, origin, step.formers)
		}
	}
	b.must(&topology.SettleSlot{SettledSlot: topology.SettledSlot{Slot: 2, Epoch: 6}})
	if g := b.Groups[0]; g.Origin(2) != g.Slots[2] || g.Past != nil {
		t.Errorf("settled, with origin %s and past holders %v", g.Origin(2), g.Past)
	}
}

// The move of a settled slot uses the older kind of command, which has the same effect and which older releases
// can read. Only the move of an unsettled slot needs the newer kind.
func TestOnlyASlotThatMovesOnIsANewKindOfCommand(t *testing.T) {
	b := newSpareBench(t)
	first, second := b.move(60, 2, 1, 7), b.move(61, 2, 2, 8)
	settled := func(x *topology.MoveSlotCommand) bool { return b.Topology(layout.ClusterID{}).Settled(x.MoveSlot) }
	if !settled(first) || settled(second) {
		t.Errorf("at epoch 1: settled %t, %t", settled(first), settled(second))
	}
	b.must(first)
	if settled(first) || settled(second) {
		t.Errorf("at epoch 2: settled %t, %t", settled(first), settled(second))
	}
	b.must(&topology.SettleSlot{SettledSlot: topology.SettledSlot{Slot: 2, Epoch: 2}})
	if !settled(second) {
		t.Error("at epoch 2, settled: not settled")
	}
}

// The list of a slot's former drives is limited, however often the slot moves. It always includes the first drive,
// which had all the chunks.
func TestPastHoldersAreLimited(t *testing.T) {
	b := newSpareBench(t)
	first := b.Groups[0].Slots[2]
	for i := range uint32(2 * topology.MaxPast) {
		id := layout.DriveID{2, byte(i)}
		b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(uint64(1000 + i)), Node: testNodeID(9), Name: "t", Zone: "z", Stores: []topology.Drive{{ID: id}}}})
		b.must(&topology.MoveSlotCommand{Request: testRequest(uint64(2000 + i)), MoveSlot: topology.MoveSlot{Slot: 2, Epoch: 1 + i, To: id}})
	}
	formers := b.Groups[0].Formers(2)
	if len(formers) != 1+topology.MaxPast || !slices.Contains(formers, first) {
		t.Errorf("%d former holders, the first among them: %t", len(formers), slices.Contains(formers, first))
	}
	if again, err := OpenMachine(b.DB); err != nil || !reflect.DeepEqual(again.Groups, b.Groups) {
		t.Errorf("after a restart: %+v, %v; want %+v", again.Groups, err, b.Groups)
	}
}

// A drive that has chunks which a slot's drive lacks can register as a former holder of the slot, even if the slot
// never moved. It remains one until the slot is settled. It can replace an existing former holder only if that
// drive is marked out.
func TestSlotIsUnsettledByAStoreThatHasItsChunks(t *testing.T) {
	b := newSpareBench(t)
	request := uint64(60)
	unsettle := func(slot uint8, epoch uint32, with byte) *topology.UnsettleSlot {
		request++
		return &topology.UnsettleSlot{Request: testRequest(request), UnsettledSlot: topology.UnsettledSlot{Slot: slot, Epoch: epoch, With: layout.DriveID{1, with}}}
	}
	b.want(unsettle(2, 9, 7), txn.ErrSlotChanged) // wrong epoch
	b.want(unsettle(2, 1, 3), txn.ErrSlotChanged) // the drive that holds the slot
	b.want(unsettle(2, 1, 99), txn.ErrInvalid)    // unknown drive
	b.want(unsettle(9, 1, 7), txn.ErrInvalid)     // unknown slot
	b.must(unsettle(2, 1, 7))
	if g := b.Groups[0]; g.Epoch != 1 || g.Slots[2] != (layout.DriveID{1, 3}) || g.Move(2) != (layout.Move{Former: layout.DriveID{1, 7}}) {
		t.Fatalf("group %+v", g)
	}
	b.want(unsettle(2, 1, 8), txn.ErrSlotChanged)
	b.must(&topology.SetDriveState{Request: testRequest(50), DriveState: topology.DriveState{Drive: layout.DriveID{1, 7}, State: topology.DriveOut}})
	b.must(unsettle(2, 1, 8))

	ref := b.open(1, "k")
	b.must(commitOf(ref, testPart(0, txn.MinPartSize, b.attempt(1))))
	if got := b.durable(ref, 0); got != 0b111111 {
		t.Errorf("a commit to the same holder is recorded as durable %06b", got)
	}
	b.now = 2000
	b.must(&topology.SettleSlot{SettledSlot: topology.SettledSlot{Slot: 2}})
	if g := b.Groups[0]; g.Move(2) != (layout.Move{Settled: 2000}) {
		t.Errorf("settled group %+v", g)
	}
	if report, err := verifyBytes(backupOf(t, b)); err != nil || len(report.Problems) > 0 {
		t.Errorf("a backup has problems: %v, %v", report.Problems, err)
	}
}

// If a slot is reassigned during a PUT, the part is committed without the chunk that went to the old drive. It is
// refused if too few chunks remain.
func TestCommitForgetsChunksOfSlotsThatMoved(t *testing.T) {
	b := newSpareBench(t)
	ref := b.open(1, "k")
	b.now = 1000
	b.apply()
	early := b.attempt(1)
	if early.Began() != 1000 {
		t.Fatalf("attempt began at %d", early.Began())
	}
	first, second := testPart(1, txn.MinPartSize, early), testPart(2, txn.MinPartSize, early)
	b.must(commitOf(ref, first))
	b.must(b.move(60, 2, 1, 7)) // at the same registry time
	if b.durable(ref, 1) != 0b111111 {
		t.Error("a record that was there lost a chunk")
	}
	b.must(commitOf(ref, second))
	if got := b.durable(ref, 2); got != 0b111011 {
		t.Errorf("durable %06b", got)
	}
	if got, want := b.Displaced, []objects.Displaced{{PartRef: objects.PartRef{Upload: ref.ID, Number: 2, Attempt: early}, Index: 2, Holder: b.Groups[0].Slots[2]}}; !slices.Equal(got, want) {
		t.Errorf("displaced %v, want %v", got, want)
	}
	b.must(b.move(61, 4, 2, 8))
	third := commitOf(ref, testPart(3, txn.MinPartSize, early))
	b.want(third, txn.ErrSlotsMoved)
	b.want(third, txn.ErrSlotsMoved)
	b.want(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "o", ID: testUpload(77), Part: testPart(0, 5, early)}}, txn.ErrSlotsMoved)
	b.want(&objects.AppendObjectCommand{Request: testRequest(70), AppendObject: objects.AppendObject{Bucket: "b", Key: "a", Create: true, ID: testUpload(78), Part: testPart(0, 5, early)}}, txn.ErrSlotsMoved)

	b.now = 1001
	b.apply()
	b.must(commitOf(ref, testPart(4, txn.MinPartSize, b.attempt(2))))
	if got := b.durable(ref, 4); got != 0b111111 {
		t.Errorf("durable %06b of an attempt that began later", got)
	}
}

// A healed chunk is not recorded if its slot was reassigned after the epoch at which it was healed. Reassigning
// other slots of the group has no effect.
func TestHealIsRecordedForTheHolderOfTheSlot(t *testing.T) {
	b := newSpareBench(t)
	ref := b.open(1, "k")
	p := testPart(0, txn.MinPartSize, b.attempt(1))
	p.Layout.Durable = 0b011111
	b.must(commitOf(ref, p))
	chunk := func(epoch uint32) maintenance.DurableChunk {
		return maintenance.DurableChunk{PartRef: objects.PartRef{Upload: ref.ID, Number: 0, Attempt: p.Layout.Attempt}, Epoch: epoch, Index: 5}
	}
	b.must(b.move(60, 5, 1, 7))
	b.must(b.move(61, 1, 2, 8))
	if got := b.recorded(chunk(1), chunk(4)); got[0] || got[1] {
		t.Errorf("recorded %v", got)
	}
	if got := b.recorded(chunk(2)); !got[0] {
		t.Error("a change of another slot kept a chunk from being recorded")
	}
}

// Slot moves are interleaved with other commands at random. No commit may record a chunk that was placed before
// its slot moved, and the rows must stay consistent.
func TestSlotMovesInterleavedWithOtherCommands(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	r := testrand.New(t)
	b := newSpareBench(t)
	g := &generator{Rand: r}
	for step := range 3000 {
		switch slot := uint8(r.IntN(6)); r.IntN(60) {
		case 0:
			group := b.Groups[r.IntN(2)]
			b.apply(&topology.MoveSlotCommand{Request: testRequest(uint64(10_000 + step)), MoveSlot: topology.MoveSlot{
				Group: group.ID, Slot: slot, Epoch: group.Epoch - uint32(r.IntN(2)), To: layout.DriveID{1, byte(1 + r.IntN(8))},
			}})
		case 1:
			b.apply(&topology.SettleSlot{SettledSlot: topology.SettledSlot{Group: layout.GroupID(r.IntN(2)), Slot: slot, Epoch: b.Groups[0].Move(slot).Epoch}})
		case 2:
			d := b.DriveStates[layout.DriveID{1, 1 + slot}]
			d.Drive, d.State = layout.DriveID{1, 1 + slot}, topology.DriveStateRecord(r.IntN(4))
			b.apply(&topology.SetDriveState{Request: testRequest(uint64(10_000 + step)), DriveState: d})
		}
		cmd := g.command()
		c, commits := cmd.(*objects.CommitPart)
		var before, after objects.Part
		if commits {
			if _, err := txn.GetRow(b.DB, objects.PartKey(c.Upload, c.Part.Number), before.Code); err != nil {
				t.Fatal(err)
			}
		}
		refused := b.apply(cmd)[0].Err()
		if !commits || refused != nil || before.Layout.Attempt == c.Part.Layout.Attempt {
			continue
		}
		found, err := txn.GetRow(b.DB, objects.PartKey(c.Upload, c.Part.Number), after.Code)
		if err != nil {
			t.Fatal(err)
		}
		l := after.Layout
		for i, slot := range l.Slots {
			move := b.Groups[l.Group].Move(slot)
			if found && l.Attempt == c.Part.Layout.Attempt && l.IsDurable(i) && move.Epoch > 0 && l.Attempt.Began() <= move.At {
				t.Fatalf("step %d: attempt of %d names chunk %d, whose slot moved at %d", step, l.Attempt.Began(), i, move.At)
			}
		}
	}
	again, err := OpenMachine(b.DB)
	if err != nil || !reflect.DeepEqual(again.Groups, b.Groups) || !reflect.DeepEqual(again.DriveStates, b.DriveStates) {
		t.Errorf("after a restart: %+v, %v; want %+v", again.Groups, err, b.Groups)
	}
	if report, err := verifyBytes(backupOf(t, b)); err != nil || len(report.Problems) > 0 {
		t.Errorf("a backup has problems: %v, %v", report.Problems, err)
	}
}
