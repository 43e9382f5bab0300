package catalog

import (
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestAnExposedBackupIsRecordedUntilAPrivateOne(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version12})
	for i, step := range []struct {
		number, wantNumber uint64 // 0 for an incomplete backup
		exposed            string
	}{{0, 0, "/usb"}, {1, 1, ""}, {0, 1, "/usb"}, {2, 2, "/share"}, {3, 3, ""}} {
		backup := maintenance.CompletedBackup{Number: step.number, Exposed: step.exposed}
		if step.number > 0 {
			backup.Instant, backup.Directory = time.Unix(int64(step.number), 0), "/backup"
		}
		cmd := &maintenance.RecordBackup{Request: testRequest(50 + uint64(i)), Backup: backup, Now: time.Unix(100, 0)}
		if p, err := EncodeCommand(cmd); err != nil || (p.Needs == txn.Version12) != (step.exposed != "") {
			t.Errorf("%+v needs version %d: %v", step, p.Needs, err)
		}
		b.must(cmd)
		if got, err := b.reader().LastBackup(); err != nil || got.Exposed != step.exposed || got.Number != step.wantNumber {
			t.Errorf("after %+v, LastBackup = %+v, %v", step, got, err)
		}
		b.mustVerify()
	}
}
