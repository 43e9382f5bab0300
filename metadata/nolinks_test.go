package metadata

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// fatFS is a file system without hard links, like FAT.
type fatFS struct{ vfs.FS }

func (fatFS) Link(from, to string) error {
	return &os.LinkError{Op: "link", Old: from, New: to, Err: syscall.EPERM}
}
func (f fatFS) Unwrap() vfs.FS { return f.FS }

// Snapshots can be created, sent and restored on a file system without hard links.
func TestSnapshotsWithoutLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.tune = func(c *Config) { c.fs = disk.LinkFS{FS: fatFS{c.fs}} }
		w.form(3)
		for range 300 {
			newUpload(t, w.running()[0], "b", "k")
		}
		w.within(time.Minute, "snapshot", func() bool { return w.leaders()[0].Status().SnapshotIndex > 0 })
		fresh := w.add()
		w.retry(func(p *process) error { return p.AddMember(t.Context(), fresh.id, 1) })
		w.within(time.Minute, "copy made of a snapshot", func() bool { return fresh.up().Status().SnapshotIndex > 0 })
		w.awaitRecovery()
		w.close()
	})
	if _, ok := (Config{}).withDefaults().fs.(disk.LinkFS); !ok {
		t.Error("a real disk need not have links")
	}
}
