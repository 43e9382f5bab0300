package metadata

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// mirrorIn configures a registry to keep its mirror in dir.
func mirrorIn(cfg *Config, dir string) {
	cfg.Mirrors = Mirrors{Dirs: func() []string { return []string{dir} }}
	cfg.MirrorInterval = 5 * time.Millisecond
	cfg.MinimumVersions = anyVersion{}
}

// anyVersion implements MinimumVersions so that a cluster can raise its version.
type anyVersion struct{ fixedVersion }

func (anyVersion) Ask(context.Context, layout.NodeID, Version) error { return nil }

func (c *cluster) raise(v Version) {
	c.t.Helper()
	if err := c.leader().RaiseVersion(c.t.Context(), v); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) mirrored(n *testNode) {
	c.t.Helper()
	c.eventually("a mirror", func() bool { return n.Status().Mirror != "" })
}

// The mirror has every acknowledged write, even after snapshots and log compaction. The registry that is restored
// from it is the same server.
func TestARegistryIsRestoredFromItsMirror(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mirror")
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 20, 5, 10*time.Millisecond
		mirrorIn(cfg, dir)
	})
	n := c.nodes[0]
	setUpRegistry(t, n)
	var uploads []UploadRef
	fill := func() {
		for range 50 {
			uploads = append(uploads, newUpload(t, n, "b", "key"))
		}
	}
	fill()
	c.mirrored(n)
	fill()
	c.eventually("a mirror that removes entries", func() bool {
		fill()
		return n.mirroring.now.journal.Log.First() > 60
	})
	for _, v := range []Version{Version7, Version8, Version8} {
		c.raise(v)
		fill()
		c.eventually("a log that earlier releases can read until version 8", func() bool {
			_, err := os.Stat(filepath.Join(dir, journal.LogName))
			return (err == nil) == (v < Version8)
		})
		c.stop(n)
		info, err := LookAtMirror(dir)
		if err != nil || info.Node != n.id || info.Cluster != c.id || info.Last == 0 {
			t.Fatalf("LookAtMirror = %+v, %v", info, err)
		}
		if err := os.RemoveAll(n.dir); err != nil {
			t.Fatal(err)
		}
		if _, err := RestoreMirror(t.Context(), dir, c.config(n)); err != nil {
			t.Fatal(err)
		}
		c.start(n)
		for _, u := range uploads {
			if _, err := n.Upload(t.Context(), u); err != nil {
				t.Fatalf("upload %s: %v", u.ID, err)
			}
		}
		c.mirrored(n)
		fill()
	}
}

// lone is a registry with one voter, whose main disk and mirror disk lose power together.
type lone struct {
	*testing.T
	c            *cluster
	n            *testNode
	disk, mirror *virtualDisk

	mu    sync.Mutex
	acked []UploadRef
}

func (l *lone) use(cfg *Config) {
	cfg.fs, cfg.openLog = virtualFS{l.disk.fs, l.disk}, l.disk.openLog
	cfg.mirrorFS, cfg.openMirrorLog = virtualFS{l.mirror.fs, l.mirror}, l.mirror.openLog
	mirrorIn(cfg, "mirror")
	cfg.Dir = "registry"
	cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 20, 5, 5*time.Millisecond
}

// crash cuts the power of both disks at the n-th change to first from now on. It returns how many uploads had been
// acknowledged, and whether the registry reported a mirror at that moment.
func (l *lone) crash(first, second *virtualDisk, n int) (acked int, mirrored bool) {
	done := make(chan struct{})
	first.crashAfter(n, func() {
		l.mu.Lock()
		acked = len(l.acked)
		l.mu.Unlock()
		dir, _ := l.n.mirrored()
		mirrored = dir != ""
		second.crashNow(func() {})
		close(done)
	})
	for {
		u := newUpload(l.T, l.n, "b", "key")
		l.mu.Lock()
		l.acked = append(l.acked, u)
		l.mu.Unlock()
		select {
		case <-done:
			return acked, mirrored
		default:
		}
	}
}

func (l *lone) check(acked int, when string) {
	l.Helper()
	for _, u := range l.acked[:acked] {
		if _, err := l.n.Upload(l.Context(), u); err != nil {
			l.Fatalf("%s: upload %s, acknowledged: %v", when, u.ID, err)
		}
	}
}

// The power fails at random points while a mirror is being created, catching up or in use. With both disks, every
// acknowledged write survives. If the registry reported a mirror, every acknowledged write also survives with the
// mirror alone.
func TestMirroredWritesSurviveCrashes(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, v := range []Version{Version7, Version8} {
		t.Run(fmt.Sprint("version ", v), func(t *testing.T) { crashWithMirror(t, v) })
	}
}

func crashWithMirror(t *testing.T, v Version) {
	rng := testrand.New(t)
	l := &lone{T: t, disk: newVirtualDisk(rng), mirror: newVirtualDisk(rng)}
	if err := l.disk.fs.MkdirAll("", 0o700); err != nil {
		t.Fatal(err)
	}
	l.c = newCluster(t, 1, l.use)
	l.n = l.c.nodes[0]
	setUpRegistry(t, l.n)
	l.c.raise(v)
	alone := 0
	for round := range 45 {
		first, second := l.mirror, l.disk
		if round%3 == 2 {
			first, second = second, first
		}
		acked, mirrored := l.crash(first, second, 1+rng.IntN(1+3*round))
		l.c.stop(l.n)
		l.disk, _ = l.disk.after()
		l.mirror, _ = l.mirror.after()
		switch {
		case mirrored && round%2 == 0: // the main disk is lost
			alone++
			l.disk = newVirtualDisk(rng)
			if _, err := RestoreMirror(t.Context(), "mirror", l.c.config(l.n)); err != nil {
				t.Fatalf("round %d: %v", round, err)
			}
		case round%5 == 4: // the mirror is lost
			l.mirror = newVirtualDisk(rng)
		}
		l.c.start(l.n)
		l.check(acked, "after a crash")
		l.acked = l.acked[:acked]
	}
	if alone < 5 {
		t.Errorf("the mirror was all that was left %d times only", alone)
	}
}

// If the mirror's disk fails or fills up, the registry continues without a mirror. It has a mirror again once that
// disk works or another is available.
func TestARegistryGoesOnWithoutItsMirror(t *testing.T) {
	t.Parallel()
	for _, fault := range []error{syscall.EIO, syscall.ENOSPC} {
		t.Run(fault.Error(), func(t *testing.T) {
			t.Parallel()
			first, second := filepath.Join(t.TempDir(), "mirror"), filepath.Join(t.TempDir(), "mirror")
			var broken, replaced atomic.Bool
			c := newCluster(t, 1, func(cfg *Config) {
				mirrorIn(cfg, first)
				cfg.Mirrors.Dirs = func() []string {
					if replaced.Load() {
						return []string{second}
					}
					return []string{first}
				}
				cfg.mirrorFS = cfg.withDefaults().fs
				cfg.openMirrorLog = func(path string, create bool) (journal.File, error) {
					f, err := journal.OpenFile(path, create)
					return brokenLog{f, fault, func() bool { return broken.Load() && filepath.Dir(path) == first }}, err
				}
			})
			n := c.nodes[0]
			setUpRegistry(t, n)
			c.mirrored(n)
			broken.Store(true)
			newUpload(t, n, "b", "without a mirror")
			if s := n.Status(); s.Mirror != "" || !errors.Is(s.MirrorFault, fault) || s.Failed != nil {
				t.Errorf("with a mirror that fails: mirror %q, fault %v; failed: %v", s.Mirror, s.MirrorFault, s.Failed)
			}
			broken.Store(false)
			c.mirrored(n)
			broken.Store(true)
			u := newUpload(t, n, "b", "without a mirror")
			replaced.Store(true)
			c.eventually("another mirror", func() bool { return n.Status().Mirror == second })
			c.stop(n)
			if err := os.RemoveAll(n.dir); err != nil {
				t.Fatal(err)
			}
			if _, err := RestoreMirror(t.Context(), second, c.config(n)); err != nil {
				t.Fatal(err)
			}
			c.start(n)
			if _, err := n.Upload(t.Context(), u); err != nil {
				t.Errorf("of the other mirror: %v", err)
			}
		})
	}
}

// brokenLog is a log whose appends fail while broken returns true.
type brokenLog struct {
	journal.File
	fault  error
	broken func() bool
}

func (l brokenLog) StoreLogs(entries []*raft.Log) error {
	if l.broken() {
		return l.fault
	}
	return l.File.StoreLogs(entries)
}

// A stale copy of the registry's directory is brought up to date from the mirror. If the mirror's log does not
// reach back to the stale copy, Open refuses the copy.
func TestAStaleCopyCatchesUpFromItsMirrorOrIsRefused(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, reaches := range []bool{true, false} {
		t.Run(fmt.Sprint("the mirror reaches back: ", reaches), func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "mirror")
			c := newCluster(t, 1, func(cfg *Config) {
				mirrorIn(cfg, dir)
				if !reaches {
					cfg.SnapshotEntries, cfg.TrailingEntries, cfg.SnapshotInterval = 20, 5, 10*time.Millisecond
				}
			})
			n := c.nodes[0]
			setUpRegistry(t, n)
			c.mirrored(n)
			c.stop(n)
			earlier := n.dir + "-earlier"
			if err := os.CopyFS(earlier, os.DirFS(n.dir)); err != nil {
				t.Fatal(err)
			}
			c.start(n)
			first := newUpload(t, n, "b", "since")
			c.eventually("a longer log", func() bool {
				newUpload(t, n, "b", "more")
				log := n.journal.Log
				dir, _ := n.mirrored()
				return log.Last() > 100 && dir != "" && (reaches || n.mirroring.now.journal.Log.First() > 60)
			})
			c.stop(n)
			if err := errors.Join(os.RemoveAll(n.dir), os.Rename(earlier, n.dir)); err != nil {
				t.Fatal(err)
			}
			err := c.tryStart(n)
			if !reaches {
				if !errors.Is(err, ErrOlder) {
					t.Fatalf("Open = %v, want ErrOlder", err)
				}
				if err := os.RemoveAll(n.dir); err != nil {
					t.Fatal(err)
				}
				if _, err = RestoreMirror(t.Context(), dir, c.config(n)); err == nil {
					err = c.tryStart(n)
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			if _, err := n.Upload(t.Context(), first); err != nil {
				t.Errorf("what the stale copy did not have: %v", err)
			}
		})
	}
}

// A mirror that is ahead of the registry is not overwritten, even if its disk appears only after the registry has
// started.
func TestAMirrorThatHasMoreIsKept(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mirror")
	var offline atomic.Bool
	c := newCluster(t, 1, func(cfg *Config) {
		mirrorIn(cfg, dir)
		cfg.Mirrors.Dirs = func() []string {
			if offline.Load() {
				return nil
			}
			return []string{dir}
		}
	})
	n := c.nodes[0]
	setUpRegistry(t, n)
	c.mirrored(n)
	c.stop(n)
	earlier := n.dir + "-earlier"
	if err := os.CopyFS(earlier, os.DirFS(n.dir)); err != nil {
		t.Fatal(err)
	}
	c.start(n)
	c.mirrored(n)
	for range 100 {
		newUpload(t, n, "b", "since")
	}
	c.stop(n)
	want, err := LookAtMirror(dir)
	if err := errors.Join(err, os.RemoveAll(n.dir), os.Rename(earlier, n.dir)); err != nil {
		t.Fatal(err)
	}
	offline.Store(true)
	c.start(n)
	newUpload(t, n, "b", "diverged")
	offline.Store(false)
	c.eventually("the reason why there is no mirror", func() bool { return errors.Is(n.Status().MirrorFault, ErrOlder) })
	if got, err := LookAtMirror(dir); err != nil || got.Last != want.Last {
		t.Errorf("the mirror ends at entry %d, %v; want %d", got.Last, err, want.Last)
	}
}

// A mirror that another cluster left behind is replaced. Once there are three voters, the mirror is removed, so
// that it cannot become stale.
func TestAMirrorIsRemovedWithThreeVoters(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mirror")
	first := true
	tune := func(cfg *Config) {
		if first {
			mirrorIn(cfg, dir)
			first = false
		}
	}
	former := newCluster(t, 1, tune)
	setUpRegistry(t, former.nodes[0])
	former.mirrored(former.nodes[0])
	former.stop(former.nodes[0])

	first = true
	c := newCluster(t, 1, tune)
	n := c.nodes[0]
	setUpRegistry(t, n)
	c.mirrored(n)
	if info, err := LookAtMirror(dir); err != nil || info.Cluster != c.id {
		t.Errorf("the mirror is of cluster %s, %v; want %s", info.Cluster, err, c.id)
	}
	for range 2 {
		if err := n.AddMember(t.Context(), c.add().id, 1); err != nil {
			t.Fatal(err)
		}
	}
	c.eventually("three voters and no mirror", func() bool {
		_, err := os.Stat(dir)
		s := n.Status()
		return errors.Is(err, os.ErrNotExist) && s.Mirror == "" && s.MirrorFault == nil
	})
}

// If the main disk is lost during a snapshot, the mirror's snapshot may include entries that its log lacks. After
// a restore, new entries must not reuse the indexes of those entries.
func TestAMirrorWhoseRowsAreAheadOfItsLog(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mirror")
	c := newCluster(t, 1, nil)
	n := c.nodes[0]
	setUpRegistry(t, n)
	var last UploadRef
	for range 20 {
		last = newUpload(t, n, "b", "last")
	}
	c.stop(n)
	r := newRaft(c.config(n).withDefaults())
	if err := r.openCopy(); err != nil {
		t.Fatal(err)
	}
	servers, err := readServers(r.state.DB())
	if err != nil {
		t.Fatal(err)
	}
	rows := r.fsm.machine.Position()
	if err := r.snapshots.Make(t.Context(), r.state, rows.Index-15, rows.Term, servers); err != nil {
		t.Fatal(err)
	}
	m, err := r.openMirror(dir, true)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(m.snapshots.Mirror(t.Context(), r.snapshots), m.close(), r.Close(), os.RemoveAll(n.dir)); err != nil {
		t.Fatal(err)
	}
	if _, err := RestoreMirror(t.Context(), dir, c.config(n)); err != nil {
		t.Fatal(err)
	}
	c.start(n)
	for _, u := range []UploadRef{last, newUpload(t, n, "b", "new")} {
		if _, err := n.Upload(t.Context(), u); err != nil {
			t.Errorf("upload of key %s: %v", u.Key, err)
		}
	}
	if first := n.journal.Log.First(); first <= rows.Index {
		t.Errorf("entry %d is new, and the rows have those up to %d", first, rows.Index)
	}
}
