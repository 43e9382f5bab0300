package metadata

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/partstore/partstore/metadata/internal/journal"
)

func TestADamagedMirrorIsRebuilt(t *testing.T) {
	t.Parallel()
	for name, pattern := range map[string]string{"deleted": "", "log": "mirror-log/*", "manifest": "snapshots/*/[mM]*", "table": "snapshots/*/*/*.sst"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			dir := filepath.Join(t.TempDir(), "mirror")
			c := newCluster(t, 1, func(cfg *Config) { mirrorIn(cfg, dir) })
			n := c.nodes[0]
			setUpRegistry(t, n)
			c.raise(Version8)
			c.mirrored(n)
			u, old := newUpload(t, n, "b", "key"), n.mirrorAt(dir)
			must(n.raft.Snapshot().Error())
			c.eventually("a snapshot", func() bool { return old.snapshots.Newest() == n.snapshots.Newest() })
			for range 3 {
				n.VerifyMirror(dir)
				c.eventually("an intact mirror that is kept", func() bool { return !old.verify.Load() })
			}
			if pattern == "" {
				must(os.Rename(dir, dir+"-gone"))
			} else {
				files, err := filepath.Glob(filepath.Join(dir, pattern))
				must(err)
				for _, file := range files {
					f, err := os.OpenFile(file, os.O_WRONLY, 0)
					must(err)
					_, err = f.WriteString("bad sector")
					must(err)
					must(f.Close())
				}
				n.VerifyMirror(dir)
			}
			c.eventually("a new mirror", func() bool { m := n.mirrorAt(dir); return m != nil && m != old })
			c.stop(n)
			must(os.RemoveAll(n.dir))
			_, err := RestoreMirror(t.Context(), dir, c.config(n))
			must(err)
			c.start(n)
			_, err = n.Upload(t.Context(), u)
			must(err)
		})
	}
}

func TestAStaleMirrorIsRemovedOnceThereIsAnother(t *testing.T) {
	t.Parallel()
	first, second := filepath.Join(t.TempDir(), "mirror"), filepath.Join(t.TempDir(), "mirror")
	var dirs atomic.Pointer[[]string]
	dirs.Store(&[]string{first})
	c := newCluster(t, 1, func(cfg *Config) {
		mirrorIn(cfg, first)
		cfg.Mirrors.Dirs = func() []string { return *dirs.Load() }
	})
	n := c.nodes[0]
	setUpRegistry(t, n)
	for _, tc := range []struct {
		dirs   []string
		mirror string
		kept   bool
	}{{[]string{first}, first, true}, {nil, "", true}, {[]string{second}, second, false}} {
		dirs.Store(&tc.dirs)
		c.eventually("the mirror has moved", func() bool { return n.Status().Mirror == tc.mirror })
		err := n.RemoveStaleMirror(first)
		if _, missing := os.Stat(first); err != nil || (missing == nil) != tc.kept {
			t.Errorf("with the mirror in %q: %v, %v", tc.mirror, err, missing)
		}
	}
}

func TestAnUnreadableMirrorStaysUntilTheRegistryIsVerified(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mirror")
	var registryFails, mirrorFails atomic.Bool
	var failures atomic.Int32
	readsOfVote := func(fail *atomic.Bool) errorfs.InjectorFunc {
		return func(op errorfs.Op) error {
			if !fail.Load() || op.Kind != errorfs.OpFileReadAt || filepath.Base(op.Path) != "vote" {
				return nil
			}
			failures.Add(1)
			return syscall.EIO
		}
	}
	c := newCluster(t, 1, func(cfg *Config) {
		mirrorIn(cfg, dir)
		files := cfg.withDefaults().fs
		cfg.fs = errorfs.Wrap(files, readsOfVote(&registryFails))
		cfg.mirrorFS = errorfs.Wrap(files, readsOfVote(&mirrorFails))
		cfg.openMirrorLog = journal.OpenFile
	})
	n := c.nodes[0]
	setUpRegistry(t, n)
	c.mirrored(n)
	old := n.mirrorAt(dir)
	registryFails.Store(true)
	mirrorFails.Store(true)
	n.VerifyMirror(dir)
	c.eventually("repeated checks", func() bool { return failures.Load() > 4 })
	if n.mirrorAt(dir) != old {
		t.Fatal("the mirror was deleted while the registry could not be read either")
	}
	registryFails.Store(false)
	c.eventually("the end of the old mirror", func() bool { return n.mirrorAt(dir) != old })
	mirrorFails.Store(false)
	c.mirrored(n)
}

// The data directory is a stale copy, and the mirror with the later writes fails its reads when the registry starts.
func TestAStartDoesNotTakeAnUnreadableMirrorForNone(t *testing.T) {
	t.Parallel()
	for name, failedReads := range map[string]int32{"briefly": 3, "for a long time": math.MaxInt32} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dirs := []string{filepath.Join(t.TempDir(), "first"), filepath.Join(t.TempDir(), "second")}
			var failures atomic.Int32
			c := newCluster(t, 1, func(cfg *Config) {
				mirrorIn(cfg, "")
				cfg.Timeout = DefaultTimeout
				cfg.Mirrors.Dirs = func() []string { return dirs }
				cfg.openMirrorLog = journal.OpenFile
				cfg.mirrorFS = errorfs.Wrap(cfg.withDefaults().fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
					if op.Kind == errorfs.OpFileReadAt && op.Path == filepath.Join(dirs[0], "vote") && failures.Add(-1) >= 0 {
						return syscall.EIO
					}
					return nil
				}))
			})
			n := c.nodes[0]
			setUpRegistry(t, n)
			c.mirrored(n)
			c.stop(n)
			if err := os.CopyFS(n.dir+"-earlier", os.DirFS(n.dir)); err != nil {
				t.Fatal(err)
			}
			c.start(n)
			c.mirrored(n)
			later := newUpload(t, n, "b", "since")
			for range 200 {
				newUpload(t, n, "b", "since")
			}
			c.stop(n)
			want, err := LookAtMirror(dirs[0])
			if err := errors.Join(err, os.RemoveAll(n.dir), os.Rename(n.dir+"-earlier", n.dir)); err != nil {
				t.Fatal(err)
			}
			failures.Store(failedReads)
			c.start(n)
			if failedReads < math.MaxInt32 {
				if _, err := n.Upload(t.Context(), later); err != nil {
					t.Errorf("what only the mirror had: %v", err)
				}
				return
			}
			c.eventually("a mirror on the second drive", func() bool { return n.Status().Mirror == dirs[1] })
			left := failures.Load()
			c.eventually("another look at the first", func() bool { return failures.Load() < left-1 })
			c.stop(n)
			if got, err := LookAtMirror(dirs[0]); err != nil || got.Last != want.Last {
				t.Errorf("the unread mirror ends at entry %d, %v; want %d", got.Last, err, want.Last)
			}
		})
	}
}
