package chunkstore_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// A long chunk is synced in the background before its commit. The kernel reports a write error to only one sync.
// If that background sync gets the error, the concurrent commit of another chunk must fail too.
func TestAnEarlySyncThatFailsStopsCommits(t *testing.T) {
	var armed atomic.Bool
	began, fail := make(chan struct{}), make(chan struct{})
	d := openMem(t, &vfs.Fault{FS: vfs.NewMem(), Before: func(op vfs.Op) error {
		if op.Kind != vfs.OpSync || !strings.Contains(op.Name, "/segments/") || !armed.CompareAndSwap(true, false) {
			return nil
		}
		close(began)
		<-fail
		return syscall.EIO
	}})
	write := func(n, blocks int, w chunkstore.Writer) chunkstore.Writer {
		var err error
		if w == nil {
			if w, err = d.Create(t.Context(), chunkstoretest.ID(n), nil); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(w.Abort)
		}
		for range blocks {
			if err := w.WriteBlock(make([]byte, layout.BlockSize)); err != nil {
				t.Fatal(err)
			}
		}
		return w
	}
	other, long := write(1, 20, nil), write(2, 20, nil)
	armed.Store(true)
	write(2, 300, long)
	select {
	case <-began:
	case <-time.After(30 * time.Second):
		close(fail)
		t.Fatal("20 MiB were written without a sync")
	}
	time.AfterFunc(50*time.Millisecond, func() { close(fail) })
	for _, w := range []chunkstore.Writer{other, long} {
		if err := w.Commit(); !errors.Is(err, chunkstore.ErrFenced) {
			t.Errorf("Commit = %v, want %v", err, chunkstore.ErrFenced)
		}
	}
}
