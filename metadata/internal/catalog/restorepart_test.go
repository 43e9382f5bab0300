package catalog

import (
	"reflect"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// restoreOf returns the command that stores a part again with a write quorum, which is five chunks of six.
func restoreOf(id layout.UploadID, p objects.Part, attempt layout.AttemptID) *maintenance.RestorePart {
	x := reencodeOf(id, p, attempt)
	x.Layout.Durable &= 0x1f
	return &maintenance.RestorePart{RestoredPart: maintenance.RestoredPart{PartRef: x.PartRef, ID: p.BackupRef(id).ID, Layout: x.Layout}}
}

func (m *model) restorePart(x maintenance.RestoredPart) error {
	if m.seen[x.Layout.Attempt] {
		return nil
	}
	u := m.every[x.Upload]
	if u == nil {
		return txn.ErrPartChanged
	}
	parts := u.parts
	if _, named := parts[x.Number]; !named {
		parts = u.rest
	}
	p, found := parts[x.Number]
	p.Number = x.Number
	switch {
	case !found || p.Layout.Attempt != x.Attempt || p.BackupRef(x.Upload).ID != x.ID:
		return txn.ErrPartChanged
	case p.Size == 0:
		return txn.ErrInvalid
	}
	return m.keepRefusal(x.Layout.Attempt.String(), func() error {
		p.Layout = x.Layout
		placed, err := m.place(p)
		if err == nil {
			parts[x.Number], m.seen[x.Layout.Attempt] = placed, true
		}
		return err
	})
}

func TestRestoringAPartChangesOnlyItsLayout(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version10})
	ref, lost := b.open(1, "k"), testPart(1, layout.SealedSize(txn.MinPartSize), b.attempt(1))
	lost.Size, lost.Salt = txn.MinPartSize, objects.Salt{7}
	b.must(commitOf(ref, lost))
	x := restoreOf(ref.ID, lost, b.attempt(2))
	for range 2 {
		b.must(x)
		b.must(commitOf(ref, lost)) // a delayed duplicate
	}
	want := lost
	want.Layout = x.Layout
	if got := b.row(ref.ID, 1); !reflect.DeepEqual(got, want) {
		t.Errorf("the part is %+v, want %+v", got, want)
	}
	if q := b.queue(); len(q) != 1 || !reflect.DeepEqual(*q[0].Part, lost) {
		t.Errorf("the garbage queue is %+v, want the lost attempt", q)
	}
	if left := objects.TakeShortfalls(b.Machine.Machine); len(left) != 1 || left[0].Holder != (layout.DriveID{1, 6}) {
		t.Errorf("healing is told of %+v, want the sixth chunk", left)
	}

	newer := testPart(1, txn.MinPartSize, b.attempt(3))
	b.must(commitOf(ref, newer))
	b.must(x)
	if got := b.row(ref.ID, 1); !reflect.DeepEqual(got, newer) {
		t.Errorf("after a duplicate, the part is %+v, want %+v", got, newer)
	}
	b.checkIndex()
}

func TestInvalidRestoreOfAPartIsRefused(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version10})
	b.addSpares()
	ref, p := b.open(1, "k"), testPart(1, txn.MinPartSize, b.attempt(1))
	b.must(commitOf(ref, p))
	beforeMove := b.attempt(2)
	b.must(b.move(50, 0, 1, 7))
	b.now += 10
	b.apply()
	type command = maintenance.RestorePart
	refused := func(err error, change func(*command)) {
		t.Helper()
		x := restoreOf(ref.ID, p, b.attempt(3))
		change(x)
		b.want(x, err)
		if got := b.row(ref.ID, 1); !reflect.DeepEqual(got, p) || b.rows(txn.RowGarbage) > 0 {
			t.Fatalf("the part is %+v, with %d entries of garbage", got, b.rows(txn.RowGarbage))
		}
	}
	refused(txn.ErrPartChanged, func(x *command) { x.ID[0]++ })
	refused(txn.ErrPartChanged, func(x *command) { x.Attempt = b.attempt(4) })
	refused(txn.ErrPartChanged, func(x *command) { x.Number++ })
	refused(txn.ErrInvalid, func(x *command) { x.Layout.Size = layout.SealedSize(p.Size) })
	refused(txn.ErrInvalid, func(x *command) { x.Layout.Durable = 0xf })
	refused(txn.ErrInvalid, func(x *command) { x.Layout.Group = 99 })
	refused(txn.ErrAttemptFenced, func(x *command) { x.Layout.Attempt = layout.NewAttemptID(99, b.now, 1) })
	refused(txn.ErrSlotsMoved, func(x *command) { x.Layout.Attempt = beforeMove })
	refused(txn.ErrSlotsMoved, func(x *command) { x.Layout.Attempt, x.Layout.Durable = beforeMove, 0x3f }) // the refusal is final

	narrow := restoreOf(ref.ID, p, b.attempt(3))
	narrow.Layout = narrowPart(1, p.Size, b.attempt(3)).Layout
	b.must(narrow)
}

func TestTheNewestBackupIsRecorded(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version10})
	for i, step := range []struct{ instant, now, want int64 }{
		{100, 110, 100},
		{200, 210, 200},
		{150, 220, 200},    // a slow backup to another directory
		{9000, 9010, 9000}, // a wrong clock
		{300, 310, 300},
	} {
		backup := maintenance.CompletedBackup{Instant: time.Unix(step.instant, 0), Directory: "/backup", Number: uint64(step.instant)}
		b.must(&maintenance.RecordBackup{Request: testRequest(50 + uint64(i)), Backup: backup, Now: time.Unix(step.now, 0)})
		if got, err := b.reader().LastBackup(); err != nil || got.Instant.Unix() != step.want || got.Number != uint64(step.want) {
			t.Errorf("after %+v, LastBackup = %+v, %v", step, got, err)
		}
	}
	b.want(&maintenance.RecordBackup{Request: testRequest(60)}, txn.ErrInvalid)
	b.mustVerify()
	b.leaveMachines()
	if got, err := b.reader().LastBackup(); err != nil || !got.Instant.IsZero() {
		t.Errorf("on other machines, LastBackup = %+v, %v", got, err)
	}
}
