package chunkstore_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/vfs"
)

// coldDrive is a spinning drive that takes a long time for each read, unless its data is set to be cached.
type coldDrive struct {
	vfs.FS
	cached  atomic.Bool
	running atomic.Int32
}

type coldFile struct {
	vfs.File
	drive *coldDrive
}

func (d *coldDrive) OpenWrite(name string) (vfs.File, error) {
	f, err := d.FS.OpenWrite(name)
	return coldFile{f, d}, err
}

func (f coldFile) Uncached(int64) bool { return !f.drive.cached.Load() }

func (f coldFile) AwaitReadAhead(start, _ int64) {
	if f.Uncached(start) {
		f.drive.running.Add(1)
		defer f.drive.running.Add(-1)
		time.Sleep(time.Second)
	}
}

func (f coldFile) ReadAt(b []byte, offset int64) (int, error) {
	f.AwaitReadAhead(offset, 0)
	return f.File.ReadAt(b, offset)
}

func TestOnlyUncachedReadsWaitForASaturatedDrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		drive := &coldDrive{FS: &spinningDrive{FS: vfs.NewMem()}}
		drive.cached.Store(true)
		d := openDisk(t, chunkstore.DiskConfig{FS: drive, Dir: storeDir})
		commitAndCompare(t, d, writeInTurns(t, d, 1, mib/4), mib/4)
		read := func(ctx context.Context) error {
			r, err := d.Open(ctx, chunkstoretest.ID(0), 0, -1)
			if err != nil {
				return err
			}
			defer r.Close()
			_, err = r.Next(make([]byte, chunkstore.MaxFrameSize))
			return err
		}
		drive.cached.Store(false)
		var readers sync.WaitGroup
		defer readers.Wait()
		for range 50 {
			readers.Go(func() {
				if err := read(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		time.Sleep(3 * time.Second / 2)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		if err := read(ctx); !errors.Is(err, context.DeadlineExceeded) || drive.running.Load() > 20 {
			t.Errorf("a queued read returned %v, while the drive had %d reads", err, drive.running.Load())
		}
		drive.cached.Store(true)
		if err := read(t.Context()); err != nil || time.Since(began) != time.Second {
			t.Errorf("a cancelled and a cached read took %s together: %v", time.Since(began), err)
		}
	})
}

func TestAWriterSeesTheProgressOfOthersOnAFastDrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openDisk(t, chunkstore.DiskConfig{FS: vfs.NewMem(), Dir: storeDir})
		waiting, err := d.Create(t.Context(), chunkstoretest.ID(1), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer waiting.Abort()
		defer writeInTurns(t, d, 1, mib)[0].Abort()
		if moved := waiting.(interface{ QueueMoved() time.Time }).QueueMoved(); !moved.Equal(time.Now()) {
			t.Errorf("the queue last moved at %v", moved)
		}
	})
}
