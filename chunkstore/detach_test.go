package chunkstore_test

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// The store is detached while a Reader is open and a commit hangs in its sync. It must write nothing more, and
// must release its lock once the sync returns.
func TestADetachedStoreReleasesItsDrive(t *testing.T) {
	var hang, detached atomic.Bool
	hanging, resume, drive := make(chan struct{}), make(chan struct{}), vfs.NewMem()
	cfg := chunkstore.DiskConfig{Dir: storeDir, Cluster: layout.NewClusterID(), OnFence: func(err error) { t.Errorf("fenced: %v", err) }}
	cfg.FS = &vfs.Fault{FS: drive, Before: func(op vfs.Op) error {
		if detached.Load() && op.Mutates() {
			t.Errorf("%+v after Detach", op)
		}
		if op.Kind == vfs.OpSync && hang.Swap(false) {
			close(hanging)
			<-resume
		}
		return nil
	}}
	d, err := chunkstore.OpenDisk(cfg)
	if err != nil {
		t.Fatal(err)
	}
	id := writeChunks(t, d, 1, 2, 100)[0]
	r, err := d.Open(t.Context(), id, 0, -1)
	if err != nil || !d.Reading() {
		t.Fatalf("Open = %v, Reading = %t", err, d.Reading())
	}
	hang.Store(true)
	written := make(chan error, 1)
	go func() { written <- chunkstoretest.Write(t.Context(), d, chunkstoretest.ID(2), nil, []byte("late")) }()
	<-hanging

	closed := d.Detach()
	detached.Store(true)
	cfg.FS = drive
	if _, err := chunkstore.OpenDisk(cfg); !errors.Is(err, vfs.ErrLocked) {
		t.Fatalf("OpenDisk while a write hangs = %v", err)
	}
	close(resume)
	<-written
	<-closed
	_, errRead := r.Next(make([]byte, layout.BlockSize))
	_, errAbsent := d.Stat(t.Context(), chunkstoretest.ID(3))
	for _, err := range []error{errRead, errAbsent, chunkstoretest.Write(t.Context(), d, chunkstoretest.ID(4), nil, nil), d.Delete(t.Context(), id)} {
		if !errors.Is(err, chunkstore.ErrUnavailable) {
			t.Errorf("%v, want %v", err, chunkstore.ErrUnavailable)
		}
	}
	r.Close()
	again, err := chunkstore.OpenDisk(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	checkContent(t, again, id, string(chunkstoretest.Content(id, 100)))
}
