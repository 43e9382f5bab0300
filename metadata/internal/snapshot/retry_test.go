package snapshot

import (
	"bytes"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

func TestFailedBackgroundWorkIsRetriedSlowly(t *testing.T) {
	flush := func(t *testing.T, db *pebble.DB) {
		if err := db.Set([]byte("key"), []byte("value"), pebble.NoSync); err != nil {
			t.Error(err)
		}
		if err := db.Flush(); err != nil {
			t.Error(err)
		}
	}
	manyFlushes := func(t *testing.T, db *pebble.DB) { // enough to start a compaction
		for range 8 {
			flush(t, db)
		}
	}
	for name, c := range map[string]struct {
		op   errorfs.OpKind
		err  error
		work func(*testing.T, *pebble.DB)
	}{
		"flush on a full disk":           {errorfs.OpFileWrite, syscall.ENOSPC, flush},
		"flush without descriptors":      {errorfs.OpCreate, syscall.EMFILE, flush},
		"compaction without descriptors": {errorfs.OpOpen, syscall.EMFILE, manyFlushes},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const outage, most = 10 * time.Second, 500
				var failures atomic.Int64
				end := time.Now().Add(outage)
				fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
					if op.Kind == c.op && strings.HasSuffix(op.Path, ".sst") && time.Now().Before(end) && failures.Add(1) < most {
						return c.err
					}
					return nil
				}))
				var log bytes.Buffer
				s, err := OpenState(StateConfig{
					FS: fs, Dir: "/state", Log: slog.New(slog.NewTextHandler(&log, nil)),
					Fail: func(err error) { t.Errorf("the database failed: %v", err) },
				})
				if err != nil {
					t.Fatal(err)
				}
				c.work(t, s.DB())
				time.Sleep(outage + time.Second)
				flush(t, s.DB())
				if err := s.Close(); err != nil {
					t.Error(err)
				}
				if n := failures.Load(); n < 10 || n >= most {
					t.Errorf("%d attempts failed in %s, want several per second", n, outage)
				}
				if strings.Count(log.String(), "retrying") != 1 || !strings.Contains(log.String(), c.err.Error()) {
					t.Errorf("want one warning with the cause:\n%s", &log)
				}
			})
		})
	}
}
