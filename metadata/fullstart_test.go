package metadata

import (
	"fmt"
	"io/fs"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// fillingDisk runs out of space after a number of writes.
type fillingDisk struct {
	left atomic.Int64
	hit  atomic.Bool
}

func (d *fillingDisk) String() string { return "filling disk" }

// MaybeError implements errorfs.Injector.
func (d *fillingDisk) MaybeError(op errorfs.Op) error {
	if op.Kind != errorfs.OpCreate && op.Kind != errorfs.OpFileWrite || d.left.Add(-1) >= 0 {
		return nil
	}
	d.hit.Store(true)
	return &fs.PathError{Op: "write", Path: op.Path, Err: syscall.ENOSPC}
}

// The disk fills up at each write of a start or a stop in turn. Open and Close must return, a failed Open must
// report the full disk, and the next start must have all data.
func TestStartAndStopReturnWhenTheDiskFillsUp(t *testing.T) {
	if !inChild(t) { // Pebble leaks goroutines after a fatal error, so use a child process
		return
	}
	const plenty = 1 << 40
	var space fillingDisk
	space.left.Store(plenty)
	c := newCluster(t, 1, func(cfg *Config) { cfg.fs = errorfs.Wrap(disk.LinkFS{FS: vfs.Default}, &space) })
	n := c.nodes[0]
	returns := func(what string, call func() error) error {
		done := make(chan error, 1)
		go func() { done <- call() }()
		select {
		case err := <-done:
			return err
		case <-time.After(time.Minute):
			c.running[n.id] = false
			t.Fatalf("%s hangs", what)
			return nil
		}
	}
	refused := 0
	for writes := int64(0); writes == 0 || space.hit.Swap(false); writes++ {
		bucket := fmt.Sprint("bucket-", writes)
		c.createBucket(c.leader(), bucket)
		c.stop(n)

		space.left.Store(writes)
		if err := returns("Open", func() error { return c.tryStart(n) }); err == nil {
			_ = returns("Close", n.Close) // Close may report the full disk
		} else if refused++; !disk.IsFull(err) {
			t.Errorf("after %d writes: %v, want a full disk", writes, err)
		}

		space.left.Store(plenty)
		c.start(n)
		if _, err := n.Bucket(t.Context(), bucket); err != nil {
			t.Fatalf("after a disk that was full after %d writes: %v", writes, err)
		}
	}
	if refused == 0 {
		t.Error("no start met a full disk")
	}
}
