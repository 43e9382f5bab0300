package catalog

import (
	"reflect"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// row returns the stored record of a part.
func (b *bench) row(id layout.UploadID, n layout.PartNumber) (p objects.Part) {
	b.t.Helper()
	if err := txn.Find(b.DB, objects.PartKey(id, n), p.Code, txn.ErrPartNotFound); err != nil {
		b.t.Fatal(err)
	}
	return p
}

// Re-encoding a part changes only its layout, in every object that references it. Its old chunks are added to the
// garbage queue once, however often the command is repeated.
func TestReencodingChangesOnlyTheLayout(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	sealed := narrowPart(1, layout.SealedSize(txn.MinPartSize), b.attempt(2))
	sealed.Size, sealed.Salt = txn.MinPartSize, objects.Salt{7}
	first := commitOf(ref, narrowPart(0, txn.MinPartSize, b.attempt(1)))
	b.must(first)
	b.must(commitOf(ref, sealed))
	open := reencodeOf(ref.ID, first.Part, b.attempt(3))
	b.must(open) // re-encodes a part of an open upload
	b.must(&objects.CompleteUploadCommand{Request: testRequest(70), CompleteUpload: objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: 0}, {Number: 1}}}})
	b.must(b.copyOf("k", "copy"))
	b.must(&objects.DeleteObject{Request: testRequest(71), Bucket: "b", Key: "k"})
	shared := reencodeOf(ref.ID, sealed, b.attempt(4))
	for range 2 {
		b.must(shared)
		b.must(open)
	}
	b.must(first) // a delayed duplicate undoes nothing
	for _, want := range []struct {
		was        objects.Part
		reencodeOf *maintenance.WidenPart
	}{{first.Part, open}, {sealed, shared}} {
		p := want.was
		p.Layout = want.reencodeOf.Layout
		if got := b.row(ref.ID, p.Number); !reflect.DeepEqual(got, p) {
			t.Errorf("part %d is %+v, want %+v", p.Number, got, p)
		}
	}
	o, err := findObject(b.DB, "b", "copy")
	if parts, partsErr := objects.ObjectParts(b.DB, &o); err != nil || partsErr != nil || len(parts) != 2 || parts[1].Layout.Attempt != shared.Layout.Attempt {
		t.Errorf("the copy has %+v, %v, %v", parts, err, partsErr)
	}
	q := b.queue()
	if len(q) != 2 || !reflect.DeepEqual(*q[0].Part, first.Part) || !reflect.DeepEqual(*q[1].Part, sealed) {
		t.Fatalf("queue = %+v", q)
	}
	named, err := maintenance.StillNamed(b.DB, append(q, objects.Garbage{Upload: ref.ID, Part: &objects.Part{Layout: shared.Layout}}))
	if err != nil || named[0] || named[1] || !named[2] {
		t.Errorf("named: %v, %v", named, err)
	}
	b.must(&objects.DeleteObject{Request: testRequest(72), Bucket: "b", Key: "copy"})
	for _, g := range b.queue() {
		b.must(&objects.FreeGarbage{Freed: []objects.FreedGarbage{b.freed(g, -1, 9)}})
	}
	if b.rows(txn.RowPart) != 0 || b.rows(txn.RowGarbage) != 0 {
		t.Errorf("%d part rows and %d entries are left", b.rows(txn.RowPart), b.rows(txn.RowGarbage))
	}
}

// A duplicate reports success even if the re-encoded part has since been replaced. The garbage queue is then
// responsible for its chunks, and the node that re-encoded it must not delete them.
func TestDuplicateReencodingSucceedsAfterThePartIsReplaced(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	narrow := narrowPart(0, txn.MinPartSize, b.attempt(1))
	b.must(commitOf(ref, narrow))
	x := reencodeOf(ref.ID, narrow, b.attempt(2))
	b.must(x)
	again := commitOf(ref, narrowPart(0, txn.MinPartSize, b.attempt(3)))
	b.must(again)
	b.must(x)
	b.want(reencodeOf(ref.ID, narrow, b.attempt(4)), txn.ErrPartChanged)
	if p := b.row(ref.ID, 0); !reflect.DeepEqual(p, again.Part) || b.rows(txn.RowGarbage) != 2 {
		t.Errorf("the part is %+v, with %d entries of garbage", p, b.rows(txn.RowGarbage))
	}
}

// Re-encoding is refused if the part has changed since it was read, if the new scheme would not have more chunks,
// or if a chunk would be missing.
func TestInvalidReencodingIsRefused(t *testing.T) {
	b := newStockedBench(t)
	ref := b.open(1, "k")
	narrow, full := narrowPart(0, txn.MinPartSize, b.attempt(1)), testPart(1, txn.MinPartSize, b.attempt(2))
	b.must(commitOf(ref, narrow))
	b.must(commitOf(ref, full))
	b.must(commitOf(ref, testPart(2, 0, b.attempt(3))))
	early := b.attempt(4)
	b.now += 10
	b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(77), Node: testNodeID(1)}})
	b.must(&topology.StartNodeCommand{StartNode: topology.StartNode{Request: testRequest(78), Node: testNodeID(2), Stores: []topology.Drive{{ID: layout.DriveID{9}, Node: testNodeID(2)}}}})
	stale := layout.NewAttemptID(b.Meta.Incarnation, b.Meta.Time, 1) // valid until the slot moves
	b.now += 10
	b.must(&topology.MoveSlotCommand{Request: testRequest(79), MoveSlot: topology.MoveSlot{Slot: 4, Epoch: 1, To: layout.DriveID{9}}})
	b.now += 10
	b.apply()
	want := func(err error, change func(*maintenance.WidenPart)) {
		t.Helper()
		x := reencodeOf(ref.ID, narrow, b.attempt(5))
		change(x)
		b.want(x, err)
		if p := b.row(ref.ID, 0); err != nil && !reflect.DeepEqual(p, narrow) || b.rows(txn.RowGarbage) > 0 && err != nil {
			t.Errorf("%v: the part is %+v, with %d entries of garbage", err, p, b.rows(txn.RowGarbage))
		}
	}
	want(txn.ErrPartChanged, func(x *maintenance.WidenPart) { x.Attempt = b.attempt(6) })
	want(txn.ErrPartChanged, func(x *maintenance.WidenPart) { x.Number = 9 })
	want(txn.ErrPartChanged, func(x *maintenance.WidenPart) { x.Upload = testUpload(9) })
	want(txn.ErrInvalid, func(x *maintenance.WidenPart) { x.Number, x.Attempt = 1, full.Layout.Attempt })
	want(txn.ErrInvalid, func(x *maintenance.WidenPart) { *x = *reencodeOf(ref.ID, b.row(ref.ID, 2), b.attempt(5)) })
	want(txn.ErrInvalid, func(x *maintenance.WidenPart) { x.Layout.Size++ })
	want(txn.ErrInvalid, func(x *maintenance.WidenPart) { x.Layout.Durable = 0x1f })
	want(txn.ErrInvalid, func(x *maintenance.WidenPart) { x.Layout.Slots = []uint8{0, 1, 2, 3, 4, 6} })
	want(txn.ErrInvalid, func(x *maintenance.WidenPart) { x.Layout.Group = 99 })
	want(txn.ErrInvalid, func(x *maintenance.WidenPart) {
		x.Layout.Scheme, x.Layout.Slots, x.Layout.Durable = layout.Scheme{Data: 3, Parity: 2}, []uint8{0, 1, 2, 3, 4}, 0x1f
	})
	want(txn.ErrAttemptFenced, func(x *maintenance.WidenPart) { x.Layout.Attempt = early })
	want(txn.ErrSlotsMoved, func(x *maintenance.WidenPart) { x.Layout.Attempt = stale })
	want(nil, func(*maintenance.WidenPart) {})
}

// A small part may always be re-encoded as full copies. From cluster version 7 on, it may also be re-encoded with
// its group's scheme.
func TestASmallPartIsReencodedToEitherForm(t *testing.T) {
	for _, version := range []txn.Version{txn.Version6, txn.Version7} {
		for scheme, accepted := range map[layout.Scheme]bool{{Data: 1, Parity: 2}: true, {Data: 4, Parity: 2}: version == txn.Version7, {Data: 3, Parity: 2}: false} {
			b := newStockedBench(t)
			b.must(&RaiseVersion{To: version})
			ref, p := b.open(1, "k"), testPart(0, layout.SmallPartSize, b.attempt(1))
			p.Layout.Scheme, p.Layout.Slots, p.Layout.Durable = layout.Scheme{Data: 1, Parity: 1}, []uint8{0, 1}, 0b11
			b.must(commitOf(ref, p))
			x := reencodeOf(ref.ID, p, b.attempt(2))
			x.Layout.Scheme, x.Layout.Slots, x.Layout.Durable = scheme, x.Layout.Slots[:scheme.Total()], 1<<scheme.Total()-1
			if accepted {
				b.must(x)
			} else {
				b.want(x, txn.ErrInvalid)
			}
		}
	}
}
