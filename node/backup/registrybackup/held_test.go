package registrybackup

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

func TestTheBackupOfAHoldOutlastsRestartsAndPruning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := daily(vfs.NewMem(), 1)
		live := func(held bool, d time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			s := New(cfg)
			var all sync.WaitGroup
			all.Go(func() { s.KeepWhileHeld(ctx, func() bool { return held }) })
			s.Run(ctx)
			all.Wait()
		}
		live(false, time.Hour)
		wantFiles(t, cfg.FS, "0101T000000Z.backup")
		live(true, time.Hour)
		live(true, day)
		wantFiles(t, cfg.FS, "0101T010000Z.backup", "0102T000000Z.backup")
		if files, _ := cfg.FS.ReadDir("/backups"); !strings.HasPrefix(files[0].Name, "before-upgrade-") || !IsOwnFile(files[0].Name) {
			t.Errorf("the backup of the hold is named %s", files[0].Name)
		}
		live(false, time.Hour)
		wantFiles(t, cfg.FS, "0102T000000Z.backup")
		live(true, time.Hour)
		wantFiles(t, cfg.FS, "0102T030000Z.backup", "0102T000000Z.backup")
	})
}
