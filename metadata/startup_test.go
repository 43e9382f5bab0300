package metadata

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
)

// flipIn flips a bit in the middle of every file that matches.
func flipIn(t *testing.T, pattern ...string) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(pattern...))
	if err != nil || len(paths) == 0 {
		t.Fatalf("Glob(%q) = %q, %v", pattern, paths, err)
	}
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err == nil {
			b[len(b)/2] ^= 1
			err = os.WriteFile(path, b, 0o600) //nolint:gosec // a file of this test
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// snapshotDirs returns the directories of a stopped node's snapshots, oldest first.
func snapshotDirs(t *testing.T, n *testNode) []string {
	t.Helper()
	dirs, err := filepath.Glob(filepath.Join(n.dir, "snapshots", "snapshot-*"))
	if err != nil || len(dirs) != 2 {
		t.Fatalf("snapshots: %q, %v", dirs, err)
	}
	slices.Sort(dirs)
	return dirs
}

// A node whose newest snapshot is damaged starts if its remaining files still cover every entry that it had.
// Otherwise Open fails.
func TestStartWithDamagedSnapshots(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	manifestOf := func(dir string) []string { return []string{dir, "manifest"} }
	rowsOf := func(dir string) []string { return []string{dir, "rows", "MANIFEST-*"} }
	type damage struct {
		newest, older func(dir string) []string
		rows          bool // delete the live rows too
	}
	const shortLog, wholeLog = 1, 1000 // values of Config.TrailingEntries
	tests := []struct {
		name     string
		trailing uint64
		damage   damage
		want     error
	}{
		{"files of the newest, the rows are newer", shortLog, damage{newest: rowsOf}, nil},
		{"files of the newest, the log has it all", wholeLog, damage{newest: rowsOf, rows: true}, nil},
		{"files of both, the log has it all", wholeLog, damage{newest: rowsOf, older: rowsOf, rows: true}, nil},
		{"manifest of the newest, the rows are newer", shortLog, damage{newest: manifestOf}, nil},
		{"manifests of both, the rows are newer", shortLog, damage{newest: manifestOf, older: manifestOf}, nil},
		{"files of the newest, no rows, short log", shortLog, damage{newest: rowsOf, rows: true}, ErrDamaged},
		{"manifests of both, no rows, short log", shortLog, damage{newest: manifestOf, older: manifestOf, rows: true}, ErrDamaged},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, func(cfg *Config) {
				cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 20, tc.trailing, 10*time.Millisecond
			})
			n := c.nodes[0]
			setUpRegistry(t, n)
			refs := []UploadRef{newUpload(t, n, "b", "first")}
			for snapshots, last := 0, uint64(0); snapshots < 3; {
				refs = append(refs, newUpload(t, n, "b", "more"))
				if now := n.Status().SnapshotIndex; now != last {
					snapshots, last = snapshots+1, now
				}
			}
			c.stop(n)
			dirs := snapshotDirs(t, n)
			flipIn(t, tc.damage.newest(dirs[1])...)
			if tc.damage.older != nil {
				flipIn(t, tc.damage.older(dirs[0])...)
			}
			if tc.damage.rows {
				if err := os.RemoveAll(filepath.Join(n.dir, "state")); err != nil {
					t.Fatal(err)
				}
			}
			err := c.tryStart(n)
			if !errors.Is(err, tc.want) {
				t.Fatalf("Open = %v, want %v", err, tc.want)
			}
			if tc.want != nil {
				if !strings.Contains(err.Error(), "the entries up to ") {
					t.Errorf("the error does not say which entries are gone: %v", err)
				}
				return
			}
			for _, ref := range refs {
				if _, err := n.Upload(t.Context(), ref); err != nil {
					t.Fatalf("Upload = %v", err)
				}
			}
			second := c.add() // a new member can catch up only from an intact snapshot or the log
			if err := n.AddMember(t.Context(), second.id, 1); err != nil {
				t.Fatal(err)
			}
			c.sameState()
		})
	}
}

// A leader that finds its snapshot damaged while sending it takes a new snapshot.
func TestDamagedSnapshotIsReplacedByAFreshOne(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 20, 1, 10*time.Millisecond
	})
	n := c.nodes[0]
	setUpRegistry(t, n)
	ref := newUpload(t, n, "b", "k")
	testwait.Until(t, "a snapshot", func() bool {
		newUpload(t, n, "b", "more")
		return n.Status().SnapshotIndex > 20
	})
	index := n.Status().SnapshotIndex
	flipIn(t, n.dir, "snapshots", fmt.Sprintf("snapshot-%016x-*", index), "rows", "MANIFEST-*")
	second := c.add()
	if err := n.AddMember(t.Context(), second.id, 1); err != nil {
		t.Fatal(err)
	}
	if _, err := second.Upload(t.Context(), ref); err != nil {
		t.Errorf("Upload on the new node = %v", err)
	}
	if now := n.Status().SnapshotIndex; now <= index {
		t.Errorf("the snapshot is still the one of entry %d", now)
	}
	c.sameState()
}

// faultyFS fails the matching operations while broken is set, and counts those failures.
type faultyFS struct {
	vfs.FS
	broken atomic.Bool
	failed atomic.Int64
}

func newFaultyFS(err error, match func(errorfs.Op) bool) *faultyFS {
	f := &faultyFS{}
	f.FS = errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if !f.broken.Load() || !match(op) {
			return nil
		}
		f.failed.Add(1)
		return err
	}))
	return f
}

// If a follower's disk fills up while it receives a snapshot, the follower keeps its rows. It installs the
// snapshot once there is free space.
func TestFullDiskInTheMiddleOfASnapshot(t *testing.T) {
	t.Parallel()
	fs := newFaultyFS(syscall.ENOSPC, func(op errorfs.Op) bool {
		return op.Kind == errorfs.OpFileWrite && strings.Contains(op.Path, "snapshots") && strings.Contains(op.Path, "MANIFEST")
	})
	opened := 0
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 20, 1, 10*time.Millisecond
		if opened++; opened > 1 { // only the follower gets the faulty file system
			cfg.fs = fs
		}
	})
	lead := c.nodes[0]
	setUpRegistry(t, lead)
	second := c.add()
	if err := lead.AddMember(t.Context(), second.id, 1); err != nil {
		t.Fatal(err)
	}
	before := newUpload(t, lead, "b", "before")
	if _, err := second.Upload(t.Context(), before); err != nil {
		t.Fatal(err)
	}
	c.stop(second)
	since := lead.Status().LastIndex
	testwait.Until(t, "a log that begins later", func() bool {
		newUpload(t, lead, "b", "more")
		return lead.journal.Log.First() > since+1
	})
	after := newUpload(t, lead, "b", "after")
	last := lead.Status().LastIndex
	fs.broken.Store(true)
	c.start(second)
	testwait.Until(t, "failed transfers", func() bool { return fs.failed.Load() >= 2 })
	if s := second.Status(); s.Failed != nil || s.AppliedIndex >= last {
		t.Errorf("with a full disk: applied %d of %d; failed: %v", s.AppliedIndex, last, s.Failed)
	}
	if _, err := second.UploadOpen(t.Context(), before); err != nil {
		t.Errorf("UploadOpen with a full disk = %v", err)
	}
	fs.broken.Store(false)
	if _, err := second.Upload(t.Context(), after); err != nil {
		t.Errorf("Upload once there is space = %v", err)
	}
	c.sameState()
	c.stop(second)
	if left, err := filepath.Glob(filepath.Join(second.dir, "snapshots", "partial-*")); err != nil || len(left) != 0 {
		t.Errorf("left of failed transfers: %q, %v", left, err)
	}
	c.start(second)
}
