package catalog

import (
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// scheduleBench has a schedule for /old, with a complete backup, a failed run, and one that is running.
func scheduleBench(t *testing.T) *bench {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version12})
	now := time.Unix(100, 0)
	b.must(&maintenance.RecordBackup{Request: testRequest(50), Now: now,
		Backup: maintenance.CompletedBackup{Instant: now, Directory: "/old", Number: 1, Exposed: "/old"}})
	b.must(expectBackups(51, "/old", "no space"))
	b.must(&maintenance.ReportBackupRun{Request: testRequest(52), Now: now,
		Run: maintenance.BackupRun{Stage: maintenance.RunAlive, Began: now, OffSite: true}})
	return b
}

func expectBackups(request uint64, dir, failure string) *maintenance.ExpectBackups {
	s := maintenance.BackupSchedule{Every: time.Hour, Directory: dir, Since: time.Unix(int64(request), 0), Failure: failure}
	return &maintenance.ExpectBackups{Request: testRequest(request), Schedule: s}
}

func (b *bench) wantSchedule(failure string, running bool) {
	b.t.Helper()
	if s, err := b.reader().BackupSchedule(); err != nil || s.Failure != failure || s.Since.Unix() != 51 {
		b.t.Errorf("BackupSchedule = %+v, %v", s, err)
	}
	if runs, err := b.reader().BackupRuns(); err != nil || runs.Alive.IsZero() == running || !runs.OffSite {
		b.t.Errorf("BackupRuns = %+v, %v", runs, err)
	}
	b.mustVerify()
}

func TestAnotherBackupDirectoryInheritsNoFailure(t *testing.T) {
	b := scheduleBench(t)
	b.must(expectBackups(53, "/old", ""))
	b.wantSchedule("no space", true)
	b.must(expectBackups(54, "/new", ""))
	b.wantSchedule("", false)
}

func TestARestoredRegistryForgetsOlderBackups(t *testing.T) {
	b := scheduleBench(t)
	if err := ForgetBackups(b.DB); err != nil {
		t.Fatal(err)
	}
	b.wantSchedule("", false)
	if last, err := b.reader().LastBackup(); err != nil || last.Number != 0 || last.Exposed != "/old" {
		t.Errorf("LastBackup = %+v, %v", last, err)
	}
}
