package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// newVariedBench returns a bench (a state machine without Raft) with rows of every kind.
func newVariedBench(t testing.TB) *bench {
	b := newStockedBench(t)
	done, open, gone := b.open(1, "done\x00"), b.open(2, "open"), b.open(3, "gone")
	for i, ref := range []objects.UploadRef{done, open, gone, done, open, done, done} {
		p := testPart(layout.PartNumber(i), txn.MinPartSize+int64(i), b.attempt(uint64(i)))
		b.must(commitOf(ref, p))
	}
	b.must(commitOf(open, testPart(1, 7, b.attempt(77)))) // replaces the first part
	b.must(&objects.AbortUpload{Ref: gone})
	b.must(&objects.CompleteUploadCommand{Request: testRequest(60), CompleteUpload: objects.CompleteUpload{UploadRef: done, Parts: []objects.CompletePart{{Number: 0}, {Number: 3}}}})
	b.must(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "small", ID: testUpload(9), Part: testPart(0, 1, b.attempt(9))}})
	b.must(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "small", ID: testUpload(10), Part: testPart(0, 1, b.attempt(10))}})
	b.must(b.copyOf("done\x00", "copy"))
	b.must(b.copyOf("copy", "done"))
	b.must(b.copyOf("small", "small"))
	b.must(b.appendOf("log", 20, 5))
	b.must(b.appendOf("log", 20, 6))
	return b
}

var testBackupInfo = verify.BackupInfo{Cluster: layout.ClusterID{5}, Index: 0, Created: time.UnixMicro(1_700_000_000_123_456).UTC()}

func backupOf(t testing.TB, b *bench) []byte {
	t.Helper()
	info := testBackupInfo
	info.Index = b.index
	var out bytes.Buffer
	if err := verify.WriteBackup(&out, b.DB, info); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// verifyBytes verifies a backup, and adds the problems of the index and of derived rows to Problems. It returns an
// error if verifying the backup as a stream and as a file give different results, or if a restore would fail
// unexpectedly.
func verifyBytes(b []byte) (verify.BackupReport, error) {
	report, err := verify.VerifyBackup(bytes.NewReader(b), func(int) {})
	if err != nil {
		return report, err
	}
	k, err := verify.Checker{Stream: bytes.NewReader(b[verify.BackupHeaderSize:]), Index: report.Index}.Run()
	if (len(k.Problems)+len(k.DerivedProblems) == 0) != (len(report.Problems)+len(report.DerivedProblems) == 0) || (k.IndexProblems == nil) != (report.IndexProblems == nil) {
		err = errors.Join(err, fmt.Errorf("as a stream: %q, %q", k.Problems, k.IndexProblems))
	}
	if len(report.Problems) == 0 && len(report.DerivedProblems) > 0 {
		err = errors.Join(err, recomputeBackup(b))
	}
	report.Problems = slices.Concat(report.Problems, report.DerivedProblems, report.IndexProblems)
	return report, err
}

func TestBackupIsVerifiedWithoutARegistry(t *testing.T) {
	b := newVariedBench(t)
	report, err := verifyBytes(backupOf(t, b))
	if err != nil || len(report.Problems) > 0 {
		t.Fatalf("VerifyBackup = %+v, %v", report, err)
	}
	if report.Cluster != testBackupInfo.Cluster || report.Index != b.index || !report.Created.Equal(testBackupInfo.Created) {
		t.Errorf("info = %+v", report.BackupInfo)
	}
	n := report.Rows
	if n.Buckets != 1 || n.Uploads != 1 || n.Parts != 11 || n.Objects != 5 || n.Garbage != 4 || n.Members != 1 || n.Stores != 6 || n.Groups != 2 || n.Memory == 0 {
		t.Errorf("rows = %+v", n)
	}
}

// A backup must remain readable by later binaries. If this test fails, the change needs a new backup format or a
// new row format.
func TestBackupFormatIsStable(t *testing.T) {
	const path = "testdata/backup.golden"
	got := backupOf(t, newVariedBench(t))
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("a backup of %d bytes differs from the golden one of %d, %v", len(got), len(want), err)
	}
}

// The file is a backup in row format 3, from before garbage entries for the unused parts of an upload existed.
func TestBackupOfAnEarlierFormatIsVerified(t *testing.T) {
	b, err := os.ReadFile("testdata/backup-3.golden")
	if err != nil {
		t.Fatal(err)
	}
	if report, err := verifyBytes(b); err != nil || len(report.Problems) > 0 || report.Rows.Parts != 9 {
		t.Errorf("VerifyBackup = %+v, %v", report, err)
	}
}

// Verification must reject a backup with any flipped bit, a truncated backup, and a backup with extra bytes.
func TestDamagedBackupIsRefused(t *testing.T) {
	testtier.Gate(t)
	r := testrand.New(t)
	whole := backupOf(t, newVariedBench(t))
	for i := range whole {
		bad := bytes.Clone(whole)
		bad[i] ^= 1 << r.IntN(8)
		if report, err := verifyBytes(bad); !errors.Is(err, disk.ErrDamaged) {
			t.Fatalf("bit flipped in byte %d of %d: %+v, %v", i, len(bad), report, err)
		}
		if _, err := verifyBytes(whole[:i]); !errors.Is(err, disk.ErrDamaged) {
			t.Fatalf("cut to %d bytes: %v", i, err)
		}
	}
	if _, err := verifyBytes(append(bytes.Clone(whole), 0)); !errors.Is(err, disk.ErrDamaged) {
		t.Errorf("one byte more: %v", err)
	}
}

// Verification must find rows that are valid individually but contradict each other.
func TestVerifyFindsRowsThatContradict(t *testing.T) {
	part := func(id layout.UploadID, n layout.PartNumber) []byte {
		enc, err := codec.Encode(func(c *codec.Coder) { p := testPart(n, 5, layout.AttemptID{1}); p.Code(c) })
		if err != nil {
			t.Fatal(err)
		}
		return enc
	}
	tests := []struct {
		name   string
		change func(b *bench, batch *pebble.Batch) error
		want   string
	}{
		{"a part nothing names", func(_ *bench, w *pebble.Batch) error {
			return w.Set(objects.PartKey(testUpload(50), 4), part(testUpload(50), 4), nil)
		}, "are not referenced"},
		{"a part that is not counted", func(_ *bench, w *pebble.Batch) error {
			return w.Set(objects.PartKey(testUpload(2), 9), part(testUpload(2), 9), nil)
		}, "has a part count of"},
		{"a count of an upload that ended", func(_ *bench, w *pebble.Batch) error {
			one := 1
			enc, err := codec.Encode((&objects.PartCount{Parts: one}).Code)
			return errors.Join(err, w.Set(objects.CountKey(testUpload(1)), enc, nil))
		}, "has a part count of"},
		{"a part under another number", func(_ *bench, w *pebble.Batch) error {
			return w.Set(objects.PartKey(testUpload(2), 5), part(testUpload(2), 4), nil)
		}, "under a different number"},
		{"an object without a part", func(_ *bench, w *pebble.Batch) error {
			return w.Delete(objects.PartKey(testUpload(1), 3), nil)
		}, "has 2 parts"},
		{"an object without its bucket", func(_ *bench, w *pebble.Batch) error {
			return w.Delete(txn.BucketKey("b"), nil)
		}, "which does not exist"},
		{"an upload that is not listed", func(_ *bench, w *pebble.Batch) error {
			return w.DeleteRange([]byte{txn.RowListing}, []byte{txn.RowListing + 1}, nil)
		}, "is not listed"},
		{"an upload that is listed and gone", func(_ *bench, w *pebble.Batch) error {
			return w.Delete(objects.UploadKey(testUpload(2)), nil)
		}, "listed and not open"},
		{"a group with a strange store", func(_ *bench, w *pebble.Batch) error {
			return w.Delete(topology.DriveKey(layout.DriveID{1, 3}), nil)
		}, "references drive"},
		{"a part in a group that is none", func(_ *bench, w *pebble.Batch) error {
			return w.DeleteRange(topology.GroupKey(0), topology.GroupKey(9), nil)
		}, "in group 0, which does not exist"},
		{"garbage that is an object", func(b *bench, w *pebble.Batch) error {
			enc, err := codec.Encode((&objects.Garbage{Upload: testUpload(1)}).Code)
			return errors.Join(err, w.Set(objects.GarbageKey(1, 999), enc, nil))
		}, "more than one state"},
		{"parts left to garbage that is gone", func(_ *bench, w *pebble.Batch) error {
			return w.DeleteRange([]byte{txn.RowGarbage}, []byte{txn.RowGarbage + 1}, nil)
		}, "left parts to the garbage queue"},
		{"unused parts whose garbage entry is unknown", func(_ *bench, w *pebble.Batch) error {
			return w.Delete(objects.RestKey(testUpload(1)), nil)
		}, "inconsistent position"},
		{"fewer parts left than are said to be", func(_ *bench, w *pebble.Batch) error {
			return w.Delete(objects.PartKey(testUpload(1), 5), nil)
		}, "there are 1"},
		{"a bucket with less than it is said to have", func(_ *bench, w *pebble.Batch) error {
			return w.Set(objects.UsageKey("b"), []byte{9, 0}, nil)
		}, "counters say 9"},
		{"an uncounted bucket", func(_ *bench, w *pebble.Batch) error {
			return w.Delete(objects.UsageKey("b"), nil)
		}, "counters say 0 objects of 0"},
		{"an uncounted copy", func(_ *bench, w *pebble.Batch) error {
			return w.Delete(objects.RefCountKey(testUpload(1)), nil)
		}, "is referenced by 3 objects, but its reference count is 0"},
		{"a copy too many", func(_ *bench, w *pebble.Batch) error {
			return w.Delete(objects.ObjectKey("b", "copy"), nil)
		}, "is referenced by 2 objects, but its reference count is 3"},
		{"a count of one", func(_ *bench, w *pebble.Batch) error {
			return w.Set(objects.RefCountKey(testUpload(10)), []byte{1}, nil)
		}, "invalid reference count of 1"},
		{"a copy that is longer", func(b *bench, w *pebble.Batch) error {
			o, err := findObject(b.DB, "b", "copy")
			o.Size++
			enc, encErr := codec.Encode(o.Code)
			return errors.Join(err, encErr, w.Set(objects.ObjectKey("b", "copy"), enc, nil))
		}, "share an upload but differ"},
		{"a part that expires", func(_ *bench, w *pebble.Batch) error {
			return w.Set(txn.ExpiryKey(5, objects.PartKey(testUpload(1), 0)), nil, nil)
		}, "unexpected expiry entry"},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			b := newVariedBench(t)
			batch := b.DB.NewBatch()
			if err := errors.Join(tc.change(b, batch), batch.Commit(pebble.NoSync)); err != nil {
				t.Fatal(err)
			}
			report, err := verifyBytes(backupOf(t, b))
			if got := fmt.Sprint(report.Problems); err != nil || !strings.Contains(got, tc.want) {
				t.Errorf("problems = %s, %v; want one with %q", got, err, tc.want)
			}
		})
	}
}

func FuzzBackup(f *testing.F) {
	f.Add(backupOf(f, newVariedBench(f)))
	f.Fuzz(func(t *testing.T, b []byte) {
		if report, err := verifyBytes(b); err == nil && report.Rows.Parts > len(b) {
			t.Fatalf("%+v out of %d bytes", report, len(b))
		}
	})
}
