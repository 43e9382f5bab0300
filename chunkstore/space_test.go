package chunkstore_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// countedDrive is a file system whose used space is set by the test.
type countedDrive struct {
	vfs.FS
	capacity int64
	used     atomic.Int64
}

func (d *countedDrive) Space(string) (vfs.Space, error) {
	return vfs.Space{Capacity: d.capacity, Free: d.capacity - d.used.Load()}, nil
}

// The uploads arrive faster than the store refreshes its cached free space. The store must therefore subtract its
// own writes, or uploads would use the space that KeepFree reserves for healing.
func TestABurstOfUploadsLeavesTheSpaceForHealing(t *testing.T) {
	const size, kept = 64 << 10, 1 << 20
	drive := &countedDrive{FS: vfs.NewMem(), capacity: 2 << 20}
	cfg := crashConfig(drive, layout.DriveID{})
	cfg.SegmentBytes = 1 << 20
	d := openDisk(t, cfg)
	d.KeepFree(kept)
	id := chunkstoretest.ID(0)
	for n := 1; ; n++ {
		err := chunkstoretest.Write(t.Context(), d, id, nil, chunkstoretest.Content(id, size))
		if errors.Is(err, chunkstore.ErrFull) {
			break
		}
		if used := drive.used.Add(size); err != nil || used > drive.capacity-kept+size {
			t.Fatalf("after %d bytes of uploads: %v; want ErrFull", used, err)
		}
		id = chunkstoretest.ID(n)
	}
	if err := chunkstoretest.Write(chunkstore.ForHealing(t.Context()), d, id, nil, chunkstoretest.Content(id, size)); err != nil {
		t.Errorf("healing after %d bytes of uploads: %v", drive.used.Load(), err)
	}
}

func TestAWriteContinuesIfRoomIsMade(t *testing.T) {
	drive := &countedDrive{FS: vfs.NewMem(), capacity: 64 << 20}
	d := openDisk(t, crashConfig(drive, layout.DriveID{}))
	drive.used.Store(drive.capacity)
	asked := 0
	d.OnFull(func(context.Context) {
		if asked++; asked == 2 {
			drive.used.Store(0)
		}
	})
	for _, want := range []error{chunkstore.ErrFull, nil, nil} {
		id := chunkstoretest.ID(asked)
		if err := chunkstoretest.Write(t.Context(), d, id, nil, chunkstoretest.Content(id, 1000)); !errors.Is(err, want) {
			t.Errorf("after %d requests for room: %v, want %v", asked, err, want)
		}
	}
	if asked != 2 {
		t.Errorf("room was requested %d times", asked)
	}
}
