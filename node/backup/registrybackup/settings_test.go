package registrybackup

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/testsetting"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

func TestStaleSettingsCostNoBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := daily(vfs.NewMem(), 3)
		runFor(t, cfg, 2*day+time.Hour)
		keep, interval := testsetting.New(1), testsetting.New(day)
		cfg.LiveKeep, cfg.LiveInterval = keep.Value(), interval.Value()
		wantAll := func() {
			t.Helper()
			runFor(t, cfg, time.Minute)
			wantFiles(t, cfg.FS, "0101T000000Z.backup", "0102T000000Z.backup", "0103T000000Z.backup")
		}
		for _, failure := range []error{metadata.ErrUnavailable, nil} {
			keep.SetUnnoticed(3, failure)
			wantAll()
		}
		interval.Set(time.Second)
		interval.SetUnnoticed(day, nil)
		wantAll()

		time.AfterFunc(time.Second, func() { keep.Set(1) })
		runFor(t, cfg, 2*time.Second)
		wantFiles(t, cfg.FS, "0103T000000Z.backup")
	})
}
