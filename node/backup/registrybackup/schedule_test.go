package registrybackup

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

const (
	day  = 24 * time.Hour
	rows = "all rows"
)

func writes(text string, err error) func(context.Context, io.Writer) error {
	return func(_ context.Context, w io.Writer) error {
		io.WriteString(w, text)
		return err
	}
}

func daily(fsys vfs.FS, keep int) Config {
	return Config{
		FS: fsys, Dir: "/backups", Node: "rack/1", Interval: day, Keep: keep, Write: writes(rows, nil),
		Now: time.Now, Logger: slog.New(slog.DiscardHandler),
		Verify: func(r io.Reader) error {
			if text, err := io.ReadAll(r); err != nil || string(text) != rows {
				return errors.Join(metadata.ErrDamaged, err)
			}
			return nil
		},
	}
}

// runFor is one life of a node.
func runFor(t *testing.T, cfg Config, d time.Duration) State {
	ctx, cancel := context.WithTimeout(t.Context(), d+time.Millisecond)
	defer cancel()
	s := New(cfg)
	if err := s.Run(ctx); err != nil {
		t.Fatal(err)
	}
	return s.State()
}

// wantFiles compares the directory with the ends of names. The clock of a test begins on 2000-01-01.
func wantFiles(t *testing.T, fsys vfs.FS, want ...string) {
	t.Helper()
	got, err := fsys.ReadDir("/backups")
	if err != nil || !slices.EqualFunc(got, want, func(e vfs.Entry, end string) bool { return strings.HasSuffix(e.Name, end) }) {
		t.Errorf("files %v, %v; want %v", got, err, want)
	}
}

func TestRestartsDoNotChangeTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := daily(vfs.NewMem(), 3)
		for range 15 {
			if state := runFor(t, cfg, 7*time.Hour); state.Old || time.Since(state.Made) > day {
				t.Errorf("at %v: %+v", time.Now(), state)
			}
		}
		wantFiles(t, cfg.FS, "0103T000000Z.backup", "0104T000000Z.backup", "0105T000000Z.backup")
	})
}

func TestOnlyItsOwnBackupsAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := daily(vfs.NewMem(), 1)
		node, cluster, clock := cfg, cfg, cfg
		node.Node, cluster.Cluster, clock.Now = "rack", layout.NewClusterID(), func() time.Time { return time.Now().Add(1000 * day) }
		others := []string{runFor(t, node, 0).File, runFor(t, cluster, 0).File, runFor(t, clock, 0).File}
		first := runFor(t, cfg, 0).File
		if err := cfg.FS.Rename(first, first+".keep"); err != nil {
			t.Fatal(err)
		}
		last := runFor(t, cfg, 3*day)
		for _, file := range append(others, first+".keep", last.File) {
			if _, err := cfg.FS.Stat(file); err != nil {
				t.Error(err)
			}
		}
		if all, _ := cfg.FS.ReadDir(cfg.Dir); len(all) != 5 || last.Made.Day() != 4 {
			t.Errorf("files %v, state %+v", all, last)
		}
	})
}

func TestAFailureIsReportedAndCostsNoBackup(t *testing.T) {
	for want, write := range map[error]func(context.Context, io.Writer) error{
		syscall.ENOSPC:      writes("all", syscall.ENOSPC),
		metadata.ErrDamaged: writes("all cows", nil),
		nil:                 writes("", metadata.ErrUnavailable), // reported only when it lasts
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg := daily(vfs.NewMem(), 1)
			good := runFor(t, cfg, 0)
			cfg.Write = write
			if got := runFor(t, cfg, day+time.Minute); !errors.Is(got.Fault, want) || got.Old != (want != nil) {
				t.Errorf("%v, for a minute: %+v", want, got)
			}
			if got := runFor(t, cfg, maxOverdue+time.Minute); !got.Old || got.File != good.File {
				t.Errorf("%v, for long: %+v", want, got)
			}
			wantFiles(t, cfg.FS, "0101T000000Z.backup")
		})
	}
}

// Each operation in turn fails once, and the power fails before every one.
func TestThereIsAWholeBackupAtEveryInstant(t *testing.T) {
	rnd := testrand.New(t)
	for failing, ops := 0, 1; failing <= ops; failing++ {
		synctest.Test(t, func(t *testing.T) {
			mem := vfs.NewMem()
			runFor(t, daily(mem, 1), 0)
			time.Sleep(day)
			var crashes []*vfs.Mem
			ops = 0
			state := runFor(t, daily(&vfs.Fault{FS: mem, Before: func(vfs.Op) error {
				crashes = append(crashes, mem.Crash(), mem.CrashKeeping(rnd))
				if ops++; ops == failing {
					return syscall.EIO
				}
				return nil
			}}, 1), time.Minute)
			if state.Old || state.Made.Day() != 2 {
				t.Errorf("operation %d failed once: %+v", failing, state)
			}
			for i, crashed := range append(crashes, mem.CrashKeeping(rnd)) {
				s := New(daily(crashed, 1))
				made, err := s.list(time.Now())
				for _, at := range made {
					err = errors.Join(err, s.verify(t.Context(), s.file(at)))
				}
				if err = errors.Join(err, s.round(t.Context())); err != nil || len(made) == 0 {
					t.Errorf("operation %d failed, crash %d: %d backups, %v", failing, i, len(made), err)
				}
			}
		})
	}
}

// sized is a drive of a given size.
type sized struct {
	vfs.FS
	space vfs.Space
}

func (s *sized) Space(string) (vfs.Space, error) { return s.space, nil }

func TestBackupsOnASharedDriveAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = int64(len(rows))
		drive := &sized{vfs.NewMem(), vfs.Space{Capacity: 2 * sharedPart * size, Free: sharedPart * size}}
		cfg := daily(drive, 14)
		cfg.Shared = true
		runFor(t, cfg, 4*day)
		wantFiles(t, drive, "0104T000000Z.backup", "0105T000000Z.backup")

		drive.space.Capacity = size // the newest stays although it is too large
		runFor(t, cfg, day)
		wantFiles(t, drive, "0106T000000Z.backup")

		drive.space = vfs.Space{Capacity: reservePart * size, Free: size}
		if state := runFor(t, cfg, day); !errors.Is(state.Fault, errNoSpace) {
			t.Errorf("on a full drive: %+v", state)
		}
		wantFiles(t, drive, "0106T000000Z.backup")
	})
}

func TestBackupsAreMadeOnlyWhileNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg, from := daily(vfs.NewMem(), 3), time.Now().Add(2*day)
		cfg.Needed = func() bool { return !time.Now().Before(from) }
		if state := runFor(t, cfg, day); state.Old || state.File != "" {
			t.Errorf("while none is needed: %+v", state)
		}
		if state := runFor(t, cfg, day+time.Minute); state.Made.Before(from) {
			t.Errorf("once they are needed: %+v", state)
		}
	})
}

func TestAFullDriveLosesOnlyBackupsThatTheNextOneReplaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := daily(vfs.NewMem(), 4)
		runFor(t, cfg, 3*day)
		time.Sleep(day)
		intact := cfg.Verify
		cfg.Keep, cfg.Write = 3, writes("all", syscall.ENOSPC)
		cfg.Verify = func(io.Reader) error { return metadata.ErrDamaged }
		runFor(t, cfg, 2*day)
		wantFiles(t, cfg.FS, "0101T000000Z.backup", "0102T000000Z.backup", "0103T000000Z.backup", "0104T000000Z.backup")
		cfg.Verify = intact
		runFor(t, cfg, 2*day)
		wantFiles(t, cfg.FS, "0103T000000Z.backup", "0104T000000Z.backup")
	})
}

func TestABackupDirOnADriveOfTheNodeLeavesTheReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := daily(&sized{vfs.NewMem(), vfs.Space{Capacity: 1 << 30, Free: 1 << 20}}, 3)
		cfg.Check = func() (bool, error) { return true, nil }
		if state := runFor(t, cfg, time.Minute); !errors.Is(state.Fault, errNoSpace) {
			t.Errorf("%+v", state)
		}
		wantFiles(t, cfg.FS)
	})
}
