package catalog

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

type quietLogger struct{ pebble.Logger }

func (quietLogger) Infof(string, ...any) {}

// recomputeBackup loads a backup and recomputes its derived rows, as a restore does.
func recomputeBackup(backup []byte) error {
	db, err := pebble.Open("", &pebble.Options{FS: vfs.NewMem(), Logger: quietLogger{pebble.DefaultLogger}})
	if err != nil {
		return err
	}
	err = verify.LoadRows(bytes.NewReader(backup[verify.BackupHeaderSize:]), db, func(_, _ []byte) error { return nil })
	return errors.Join(err, verify.Recompute(db), db.Close())
}

// firstRow returns the first row with a prefix.
func (b *bench) firstRow(prefix ...byte) (key, value []byte) {
	noErrors(b.t, txn.Scan(b.DB, prefix, func(k, v []byte) error {
		key, value = bytes.Clone(k), bytes.Clone(v)
		return txn.ErrStop
	}))
	return key, value
}

// editRow returns a fault that changes the first row with a prefix.
func editRow[T any](prefix []byte, code func(*T, *codec.Coder), change func(*T)) func(*bench) {
	return func(b *bench) {
		var row T
		coder := func(c *codec.Coder) { code(&row, c) }
		key, value := b.firstRow(prefix...)
		noErrors(b.t, codec.Decode(value, coder))
		change(&row)
		b.plant(key, encodeRow(b.t, coder))
	}
}

// loseRow returns a fault that deletes the first row with a prefix.
func loseRow(prefix ...byte) func(*bench) {
	return func(b *bench) {
		key, _ := b.firstRow(prefix...)
		b.plant(key, nil)
	}
}

// newCountedBench returns the bench of newAuditBench with a quota, an event, an open upload that counts toward the
// quota, and a noncurrent null version.
func newCountedBench(t *testing.T) *bench {
	b, _ := newAuditBench(t)
	b.must(&RaiseVersion{To: txn.Known})
	b.must(&objects.SetUserQuota{Request: testRequest(700), UserLimit: objects.UserLimit{User: access.RootUser, Quota: objects.Quota{Objects: 99}}})
	b.must(commitOf(b.open(91, "counted"), testPart(1, 7, b.attempt(91))))
	b.must(&objects.ConfigureBucket{Request: testRequest(701), BucketChange: objects.BucketChange{Bucket: "b", Versioning: objects.VersioningEnabled}})
	b.must(&topology.RecordEvents{Request: testRequest(702), Events: []topology.Event{{Kind: topology.EventHealClear}}})
	b.deleteKeys([]string{"small"})
	return b
}

func TestRecomputeRestoresTheCorrectRows(t *testing.T) {
	usage := func(change func(*objects.UsageRow)) func(*bench) {
		return editRow(objects.UsageKey("b"), (*objects.UsageRow).Code, change)
	}
	references := func(upload uint64, count byte) func(*bench) {
		return func(b *bench) { b.plant(objects.RefCountKey(testUpload(upload)), []byte{count}) }
	}
	for name, fault := range map[string]func(*bench){
		"objects":               usage(func(u *objects.UsageRow) { u.Objects++ }),
		"all usage":             usage(func(u *objects.UsageRow) { u.Usage = objects.Usage{} }),
		"delete markers":        usage(func(u *objects.UsageRow) { u.DeleteMarkers++ }),
		"upload bytes":          usage(func(u *objects.UsageRow) { u.UploadBytes++ }),
		"open uploads":          usage(func(u *objects.UsageRow) { u.Uploads++ }),
		"change number":         usage(func(u *objects.UsageRow) { u.Seq-- }),
		"quota":                 editRow([]byte{txn.RowQuota}, (*objects.UserQuota).Code, func(q *objects.UserQuota) { q.Bytes++ }),
		"part count":            editRow(objects.CountKey(testUpload(91)), (*objects.PartCount).Code, func(n *objects.PartCount) { n.Parts, n.Bytes = 5, 50 }),
		"too many references":   references(1, 9),
		"one reference":         references(1, 1),
		"references to nothing": references(200, 2),
		"no reference count":    loseRow(txn.RowRefCount),
		"no listing":            loseRow(txn.RowListing),
		"no version ID":         loseRow(txn.RowVersionID),
		"no queue position":     loseRow(txn.RowRest),
		"no event counter":      loseRow(txn.RowEvent),
		"unused parts": func(b *bench) {
			_, position := b.firstRow(txn.RowRest)
			editRow(txn.RowKey(txn.RowGarbage, position), (*objects.Garbage).Code, func(g *objects.Garbage) { g.Left++ })(b)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newCountedBench(t)
			sound := b.hash()
			fault(b)
			report, err := verify.VerifyBackup(bytes.NewReader(backupOf(t, b)), func(int) {})
			if err != nil || len(report.Problems) > 0 || len(report.DerivedProblems) == 0 || !b.audit().Failed() {
				t.Fatalf("VerifyBackup = %q, derived %q, %v", report.Problems, report.DerivedProblems, err)
			}
			if err := verify.Recompute(b.DB); err != nil || b.hash() != sound {
				t.Errorf("the rows differ from the sound ones: %v", err)
			}
		})
	}
}

func TestRecomputeDoesNotHideLostRows(t *testing.T) {
	for name, prefix := range map[string][]byte{
		"an object":                objects.ObjectKey("b", "degraded"),
		"a copy":                   objects.ObjectKey("b", "copy"),
		"a noncurrent version":     {txn.RowVersion},
		"a current delete marker":  {txn.RowMarker},
		"a part of an object":      objects.PartsPrefix(testUpload(90)),
		"a part of an open upload": objects.PartsPrefix(testUpload(91)),
		"an open upload":           objects.UploadKey(testUpload(91)),
		"the stamps of a bucket":   objects.UsageKey("b"),
	} {
		t.Run(name, func(t *testing.T) {
			b := newCountedBench(t)
			loseRow(prefix...)(b)
			if err := verify.Recompute(b.DB); !errors.Is(err, disk.ErrDamaged) {
				t.Errorf("Recompute = %v, want ErrDamaged", err)
			}
		})
	}
}
