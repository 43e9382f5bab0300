package chunkstore_test

import (
	"bytes"
	"errors"
	"io"
	"syscall"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// fencedDisk returns a store with one chunk, which was fenced while it committed a second. It has no marker file.
func fencedDisk(t *testing.T, fsys *faulty) (d *chunkstore.Disk, kept, lost layout.ChunkID) {
	t.Helper()
	d, err := chunkstore.OpenDisk(chunkstore.DiskConfig{FS: fsys, Dir: storeDir, Cluster: testCluster})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { <-d.Detach() })
	kept, lost = chunkstoretest.ID(1), chunkstoretest.ID(2)
	if err := chunkstoretest.Write(t.Context(), d, kept, nil, []byte("kept")); err != nil {
		t.Fatal(err)
	}
	fsys.fail.Store(&failure{vfs.OpSync, "", syscall.EIO})
	if err := chunkstoretest.Write(t.Context(), d, lost, nil, []byte("only in the cache")); !errors.Is(err, chunkstore.ErrFenced) {
		t.Fatalf("write = %v", err)
	}
	if err := chunkstore.RenewFence(fsys, storeDir, d.Fenced()); !errors.Is(err, syscall.EIO) {
		t.Fatalf("RenewFence on a drive that still fails = %v", err)
	}
	fsys.fail.Store(nil)
	return d, kept, lost
}

func reopenFenced(t *testing.T, fsys vfs.FS, d *chunkstore.Disk) *chunkstore.Disk {
	t.Helper()
	if err := errors.Join(chunkstore.RenewFence(fsys, storeDir, d.Fenced()), d.DropCache(t.Context())); err != nil {
		t.Fatal(err)
	}
	<-d.Detach()
	fresh, err := d.Reopen(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = fresh.Close() }) // no write is pending
	return fresh
}

// lossyCache is a file system on which some bytes vanish when the cache is dropped.
type lossyCache struct{ vfs.FS }

type lossyFile struct{ vfs.File }

func (c lossyCache) OpenWrite(name string) (vfs.File, error) {
	f, err := c.FS.OpenWrite(name)
	return lossyFile{f}, err
}

func (f lossyFile) DropCache() error {
	content, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
	if at := bytes.Index(content, []byte("only in the cache")); at >= 0 {
		_, err = f.WriteAt(make([]byte, 4), int64(at))
	}
	return err
}

func TestAFenceIsLiftedLastAndTrustsNoCache(t *testing.T) {
	mem, fsys := vfs.NewMem(), newFaulty()
	fsys.FS = lossyCache{mem}
	old, kept, lost := fencedDisk(t, fsys)
	d := reopenFenced(t, fsys, old)
	checkContent(t, d, kept, "kept")
	checkAbsent(t, d, lost)

	fsys.fail.Store(&failure{vfs.OpWrite, "00000001.segment", errors.New("a write to the old segment")})
	if err := chunkstoretest.Write(t.Context(), d, lost, nil, []byte("healed")); err != nil {
		t.Fatal(err)
	}
	if openDisk(t, chunkstore.DiskConfig{FS: mem.Crash(), Dir: storeDir}).Fenced() == nil {
		t.Error("a crash during healing lifts the fence")
	}
	if err := d.RemoveFence(); err != nil {
		t.Fatal(err)
	}
	restarted := openDisk(t, chunkstore.DiskConfig{FS: mem.Crash(), Dir: storeDir})
	if err := restarted.Fenced(); err != nil {
		t.Errorf("after RemoveFence and a crash: %v", err)
	}
	checkContent(t, restarted, kept, "kept")
	checkContent(t, restarted, lost, "healed")
}

func TestAFailureDuringHealingKeepsTheFence(t *testing.T) {
	mem, fsys := vfs.NewMem(), newFaulty()
	fsys.FS = mem
	old, _, _ := fencedDisk(t, fsys)
	d := reopenFenced(t, fsys, old)
	fsys.fail.Store(&failure{vfs.OpSync, "/segments/", syscall.EIO})
	if err := chunkstoretest.Write(t.Context(), d, chunkstoretest.ID(3), nil, nil); !errors.Is(err, chunkstore.ErrFenced) {
		t.Fatalf("write = %v", err)
	}
	if err := d.RemoveFence(); !errors.Is(err, chunkstore.ErrFenced) {
		t.Errorf("RemoveFence = %v", err)
	}
	if openDisk(t, chunkstore.DiskConfig{FS: mem.Crash(), Dir: storeDir}).Fenced() == nil {
		t.Error("the marker file is gone")
	}
}
