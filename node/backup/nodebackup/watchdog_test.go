package nodebackup

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// slowDrive takes its time for a Stat or a Write.
type slowDrive struct {
	vfs.FS
	delay time.Duration
}

func (d slowDrive) Stat(string) (vfs.Info, error) {
	time.Sleep(d.delay)
	return vfs.Info{}, nil
}

func (d slowDrive) Write(p []byte) (int, error) {
	time.Sleep(d.delay)
	return len(p), nil
}

func TestOnlyABackupWithoutProgressIsEnded(t *testing.T) {
	const limit, slow, hung = 10 * time.Second, 8 * time.Second, time.Minute
	useStore := func(d *Dir) { d.storeFS().Stat("segment") }
	readFile := func(d *Dir) {
		d.withFile(context.Background(), os.DevNull, func(r io.Reader) error {
			_, err := io.ReadAll(r)
			return err
		})
	}
	snapshot := func(write, silence time.Duration) func(*Dir) {
		return func(d *Dir) { snapshotWriter{slowDrive{delay: write}, d.watch, silence}.Write(nil) }
	}
	for name, tc := range map[string]struct {
		step         func(*Dir)
		drive, pause time.Duration
		want         error
	}{
		"a store with slow calls":      {step: useStore, drive: slow},
		"a store with many fast calls": {step: useStore, drive: 2 * time.Millisecond},
		"a store that hangs":           {step: useStore, drive: hung, want: errNoProgress},
		"a store that only polls":      {step: useStore, drive: time.Microsecond, pause: time.Second, want: errNoProgress},
		"a slow registry file":         {step: readFile, pause: slow},
		"a huge part":                  {step: func(d *Dir) { d.watch.observe(context.Background(), func(Status) {})(Status{}) }, pause: slow},
		"a node that prepares":         {step: snapshot(0, time.Hour), pause: hung},
		"a node that stays silent":     {step: snapshot(0, slow), pause: hung, want: errNoProgress},
		"a snapshot on a hung drive":   {step: snapshot(hung, time.Hour), want: errNoProgress},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := &Dir{watch: newWatchdog(slowDrive{delay: tc.drive})}
			_, err := d.watch.run(t.Context(), limit, func(context.Context) (Created, error) {
				for began := time.Now(); time.Since(began) < hung; time.Sleep(tc.pause) {
					tc.step(d)
				}
				return Created{}, nil
			})
			if !errors.Is(err, tc.want) {
				t.Errorf("%s: got %v, want %v", name, err, tc.want)
			}
			time.Sleep(hung) // until the work has ended
		})
	}
}

func TestAHungBackupCanBeInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		_, err := newWatchdog(vfs.OS{}).run(ctx, time.Hour, func(context.Context) (Created, error) {
			interrupt()
			time.Sleep(time.Minute)
			return Created{}, nil
		})
		if err == nil {
			t.Error("the interrupted backup waited for its drive")
		}
		time.Sleep(time.Minute)
	})
}
