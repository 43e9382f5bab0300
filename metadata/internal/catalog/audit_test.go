package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
)

func (b *bench) audit() maintenance.AuditResult {
	b.t.Helper()
	_, result, err := verify.Audit(b.DB, func(time.Duration) error { return nil })
	if err != nil {
		b.t.Fatal(err)
	}
	return result
}

// plant writes a row directly to the database, bypassing the state machine. A nil value deletes the row.
func (b *bench) plant(key, value []byte) {
	b.t.Helper()
	if value == nil {
		noErrors(b.t, b.DB.Delete(key, pebble.NoSync))
	} else {
		noErrors(b.t, b.DB.Set(key, value, pebble.NoSync))
	}
	b.dropCachedRows()
}

func encodeRow(t testing.TB, code func(*codec.Coder)) []byte {
	t.Helper()
	value, err := codec.Encode(code)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// newAuditBench is newVariedBench with an index, and an object whose last chunk is not durable.
func newAuditBench(t testing.TB) (*bench, layout.Layout) {
	b := newVariedBench(t)
	b.must(&RaiseVersion{To: txn.Version7})
	p := testPart(0, 1<<20, b.attempt(90))
	p.Layout.Durable = 1<<(len(p.Layout.Slots)-1) - 1
	b.must(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "degraded", ID: testUpload(90), Part: p}})
	return b, p.Layout
}

func TestAuditNamesPlantedFaults(t *testing.T) {
	sound, l := newAuditBench(t)
	if digest, found, err := verify.Audit(sound.DB, func(time.Duration) error { return nil }); err != nil || found.Failed() || found.Unsafe || digest != sound.hash() {
		t.Fatalf("Audit of sound rows = %x, %+v, %v", digest, found, err)
	}
	id, shared, slot := testUpload(90), testUpload(1), l.Slots[len(l.Slots)-1]
	j := objects.ReferenceKey(id, objects.ObjectKey("b", "degraded"))
	one := encodeRow(t, (&objects.Tally{Count: 1}).Code)
	for _, tc := range []struct {
		name       string
		key, value []byte
		want       string
		index      bool
	}{
		{"count too low", objects.RefCountKey(shared), []byte{2}, fmt.Sprintf("upload %s is referenced by 3 objects, but its reference count is 2", shared), false},
		{"count of an unshared upload", objects.RefCountKey(id), []byte{2}, `reference count is 2; see object "degraded" in bucket "b"`, false},
		{"count of a discarded upload", objects.RefCountKey(testUpload(3)), []byte{2}, "referenced by 0 objects", false},
		{"count of no upload", objects.RefCountKey(testUpload(200)), []byte{2}, "referenced by 0 objects", false},
		{"undecodable row", txn.BucketKey("ghost"), []byte("?"), `row "bghost": malformed`, false},
		{"missing j", j, nil, fmt.Sprintf(`j (upload %s, referenced by row "ob\x00degraded") is missing`, id), true},
		{"extra j", objects.ReferenceKey(id, objects.ObjectKey("b", "ghost")), []byte{1, 1}, `"ob\x00ghost") should not exist`, true},
		{"wrong j", j, []byte{1, 1}, `degraded") has the wrong value`, true},
		{"malformed j", []byte("j?"), []byte{}, `"j?" should not exist`, true},
		{"missing y", objects.PendingKey(l.Group, slot, id, 0), nil, fmt.Sprintf("slot %d, part 0 of upload %s) is missing", slot, id), true},
		{"extra y", objects.PendingKey(l.Group, slot, id, 7), []byte{}, fmt.Sprintf("part 7 of upload %s) should not exist", id), true},
		{"missing Y", objects.ShapeOf(l).Key(), nil, "durable 11111, small false) is off by -1 rows, -1048576 bytes", true},
		{"extra Y", objects.Shape{Group: 9}.Key(), one, "Y (group 9,", true},
		{"wrong garbage count", objects.GarbageCountKey(), one, "Y (garbage queue) is off by -3 rows", true},
		{"malformed Y", objects.Shape{Group: 9}.Key(), []byte{0x80}, "is malformed", true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b, _ := newAuditBench(t)
			b.plant(tc.key, tc.value)
			found := b.audit()
			named, other := found.Problems, found.IndexProblems
			if tc.index {
				named, other = other, named
			}
			if !strings.Contains(strings.Join(named, "\n"), tc.want) || len(other) > 0 || !found.Unsafe || found.Index != b.index {
				t.Errorf("Audit = %+v, want %q", found, tc.want)
			}
			if report, err := verifyBytes(backupOf(t, b)); len(report.Problems) == 0 && !errors.Is(err, codec.ErrMalformed) || len(report.Problems) > 0 && err != nil {
				t.Errorf("VerifyBackup = %q, %v", report.Problems, err)
			}
		})
	}
}

// A wrong usage counter cannot make chunks appear unused, and no command corrects it. It therefore must not stop
// garbage collection.
func TestWrongUsageDoesNotStopGarbageCollection(t *testing.T) {
	b, _ := newAuditBench(t)
	b.plant(objects.UsageKey("b"), []byte{9, 0})
	if found := b.audit(); !found.Failed() || found.Unsafe {
		t.Errorf("Audit = %+v", found)
	}
}

func TestRecordedAuditIsTheLatestAndFits(t *testing.T) {
	b, _ := newAuditBench(t)
	for i := range 2 * maintenance.MaxAuditProblems {
		b.plant(objects.ReferenceKey(testUpload(uint64(i)), objects.ObjectKey("b", strings.Repeat("é", txn.MaxKeySize/2))), []byte{})
	}
	found := b.audit()
	b.must(&maintenance.RecordAudit{Result: found})
	b.must(&maintenance.RecordAudit{Result: maintenance.AuditResult{Index: found.Index - 1}})
	var stored maintenance.AuditResult
	_, err := txn.GetRow(b.DB, maintenance.AuditKey(), stored.Code)
	if err != nil || len(stored.IndexProblems) != maintenance.MaxAuditProblems || !strings.HasSuffix(stored.IndexProblems[0], "should not exist") {
		t.Errorf("stored %+v, %v", stored, err)
	}
}

func TestAuditStopsWhenPaceFails(t *testing.T) {
	b := newBench(t)
	noErrors(t, syntheticRows(t, 2000, true, func(key, value []byte) error { return b.DB.Set(key, value, pebble.NoSync) }))
	if _, found, err := verify.Audit(b.DB, func(time.Duration) error { return io.ErrClosedPipe }); !errors.Is(err, io.ErrClosedPipe) || found.Failed() {
		t.Errorf("Audit = %+v, %v", found, err)
	}
}

// The second pass of an audit identifies bad rows, but keeps only a limited number of them. The rest must still be
// counted.
func TestLedgerNamesOnlyWhatFits(t *testing.T) {
	first, second := verify.NewLedger(), verify.NewLedger()
	fill := func(l *verify.Ledger) {
		for i := range 1000 {
			l.Add(fmt.Append(nil, i), objects.Tally{Count: 1})
		}
	}
	fill(first)
	second.FocusOn(first, verify.LedgerBuckets*verify.FocusRows)
	fill(second)
	if len(second.Entries) == 0 || len(second.Entries) > 20 || second.Unnamed() != first.Unnamed()-1 {
		t.Errorf("%d keys are named and %d of %d buckets are not", len(second.Entries), second.Unnamed(), first.Unnamed())
	}
}

// A small backup produces the same report from a reader that cannot seek as from a file.
func TestSmallStreamNamesBadRows(t *testing.T) {
	b, _ := newAuditBench(t)
	b.plant(objects.RefCountKey(testUpload(1)), nil)
	report, err := verify.VerifyBackup(bytes.NewBuffer(backupOf(t, b)), func(int) {})
	if err != nil || len(report.DerivedProblems) != 1 || !strings.Contains(report.DerivedProblems[0], "reference count is 0") {
		t.Errorf("VerifyBackup = %q, %v", report.DerivedProblems, err)
	}
}
