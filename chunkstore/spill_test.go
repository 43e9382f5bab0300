package chunkstore_test

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/vfs"
)

// writeSlowly writes a chunk without committing it. After each block, it sleeps for a second if pause returns
// true. It ignores write errors, because Commit returns them too.
func writeSlowly(t *testing.T, d *chunkstore.Disk, n, size int, pause func() bool) chunkstore.Writer {
	w, err := d.Create(t.Context(), chunkstoretest.ID(n), nil)
	if err != nil {
		t.Fatal(err)
	}
	for block := range slices.Chunk(chunkstoretest.Content(chunkstoretest.ID(n), size), layout.BlockSize) {
		if _ = w.WriteBlock(block); pause() {
			time.Sleep(time.Second)
		}
	}
	return w
}

func always() bool { return true }

// A slow writer spills: it writes out its partly filled buffer early to free memory (see spill.go). The segment
// files in this test are so short that a chunk spans several, all of which the commit must sync.
func TestSpilledChunksSurviveAPowerLoss(t *testing.T) {
	rng := testrand.New(t)
	sizes := []int{layout.BlockSize, layout.BlockSize + 1, mib / 2, mib/2 + 1, mib, mib + 200_000, 2*mib - 1}
	for round := range 4 {
		synctest.Test(t, func(t *testing.T) {
			m, budget := vfs.NewMem(), &testBudget{limit: int64(round/2) * 2 * mib}
			d := openDisk(t, chunkstore.DiskConfig{
				FS: directDrive{m}, Dir: storeDir, Budget: budget, SegmentBytes: mib, Type: []chunkstore.DriveType{chunkstore.DriveSSD, chunkstore.DriveHDD}[round%2],
			})
			unfinished := writeSlowly(t, d, len(sizes), mib, always)
			for n, size := range sizes {
				if err := writeSlowly(t, d, n, size, func() bool { return round == 0 || rng.IntN(4) == 0 }).Commit(); err != nil {
					t.Fatal(err)
				}
				id, after := chunkstoretest.ID(n), openDisk(t, chunkstore.DiskConfig{FS: m.Crash(), Dir: storeDir})
				if got, err := chunkstoretest.Read(t.Context(), after, id, 0, -1); err != nil || !bytes.Equal(got, chunkstoretest.Content(id, size)) {
					t.Errorf("round %d: a chunk of %d bytes has %d after a power loss: %v", round, size, len(got), err)
				}
			}
			if unfinished.Abort(); budget.lent.Load() != 0 {
				t.Errorf("%d bytes are not returned", budget.lent.Load())
			}
		})
	}
}

func TestASlowWriterSpillsOnlyWhenMemoryIsShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 3 * layout.BlockSize
		budget := &testBudget{limit: mib}
		d, drive := openSpinning(t, directDrive{vfs.NewMem()}, budget)
		written := func() (n int64) {
			spinningFile{drive: drive}.note(func(d *spinningDrive) { n = d.written })
			return n
		}
		w := writeSlowly(t, d, 0, size, always)
		if budget.lent.Load() < size || written() > 0 {
			t.Errorf("with enough memory, %d bytes are borrowed and %d written", budget.lent.Load(), written())
		}
		budget.short.Store(true)
		time.Sleep(time.Second)
		if budget.lent.Load() > 0 || written() < size {
			t.Errorf("with little memory, %d bytes are borrowed and %d written", budget.lent.Load(), written())
		}
		commitAndCompare(t, d, []chunkstore.Writer{w}, size)
	})
}

// losingDrive discards writes of chunk data while lose is set, and returns err for them. If err is nil, the loss
// is silent.
type losingDrive struct {
	vfs.FS
	lose atomic.Bool
	err  error
}

type losingFile struct {
	vfs.File
	drive *losingDrive
}

func (d *losingDrive) Create(name string, mode vfs.Mode) (vfs.File, error) {
	f, err := d.FS.Create(name, mode)
	return losingFile{f, d}, err
}

func (f losingFile) WriteBuffers(buffers [][]byte, off int64) error {
	if f.drive.lose.Load() {
		return f.drive.err
	}
	return f.File.WriteBuffers(buffers, off)
}

func TestALostSpillFailsTheCommit(t *testing.T) {
	for reported, want := range map[error]error{syscall.ENOSPC: chunkstore.ErrFull, nil: chunkstore.ErrCorrupt} {
		synctest.Test(t, func(t *testing.T) {
			drive := &losingDrive{FS: directDrive{vfs.NewMem()}, err: reported}
			d := openDisk(t, chunkstore.DiskConfig{FS: drive, Dir: storeDir, Budget: &testBudget{}})
			drive.lose.Store(true)
			w := writeSlowly(t, d, 0, 2*layout.BlockSize, always)
			drive.lose.Store(false)
			if err := w.Commit(); !errors.Is(err, want) {
				t.Errorf("Commit = %v, want %v", err, want)
			}
		})
	}
}
