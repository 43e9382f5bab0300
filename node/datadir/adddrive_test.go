package datadir

import (
	"errors"
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

// create adds a drive in dir. It simulates a crash by failing the failAt-th change of node.json, counted from 1.
// If failAt is 0, no change fails.
func (d *testNode) create(dir string, failAt int) Drive {
	d.mkdir(dir)
	changes := 0
	s := DrivesConfig{
		DataDir: d.path("data"), Identity: d.id, Logger: slog.New(slog.DiscardHandler),
		Change: func(change func(*Identity)) error {
			if changes++; changes == failAt {
				return errors.New("power cut")
			}
			change(&d.id)
			return Save(d.path("data"), d.id)
		},
	}.Create(d.path(dir), layout.DriveID{})
	d.close(s)
	return s
}

func TestAnInterruptedAdditionLeavesNoMissingDrive(t *testing.T) {
	for failAt, want := range map[int]int{1: 3, 2: 4, 3: 4} {
		d := newTestNode(t)
		d.create("c", failAt)
		drives := d.open("a", "b")
		for _, s := range drives {
			if d.close(s); s.Err != nil {
				t.Errorf("cut at change %d: %s: %v", failAt, s.Dir, s.Err)
			}
		}
		if len(drives) != want {
			t.Errorf("cut at change %d: %d drives, want %d", failAt, len(drives), want)
		}
	}
}

func TestTheMountPointOfAnAddedDriveStaysEmpty(t *testing.T) {
	d := newTestNode(t)
	d.had["c"] = d.create("c", 0).ID
	d.rename("c", "away")
	d.mkdir("c")
	d.check([]string{"a", "b"}, "store: store", "a: a", "b: b", "c: c: is missing")
	d.id.Remember(d.had["c"], true)
	d.save()
	d.check([]string{"a", "b"}, "store: store", "a: a", "b: b")
}

func TestAccessErrorsSayWhatToDo(t *testing.T) {
	for cause, want := range map[error]string{syscall.EACCES: "chown ", syscall.EROFS: "ReadWritePaths="} {
		if err := ExplainAccess("/mnt/a", cause); !errors.Is(err, cause) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
