package chunkstore_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
)

const mib = 1 << 20

// spinningDrive is a file system that reports itself as a rotational drive, and counts the operations that would
// be expensive on one.
type spinningDrive struct {
	vfs.FS

	mu       sync.Mutex
	head     int64   // offset at which the last read ended
	seeks    int     // number of reads that needed a seek
	ahead    int64   // bytes requested by read-ahead
	starts   []int64 // start offsets of the read-ahead requests
	evicted  int64
	syncs    int
	written  int64 // the highest offset written in any segment file
	extended int   // number of writes that raised written
}

func (d *spinningDrive) Create(name string, mode vfs.Mode) (vfs.File, error) {
	f, err := d.FS.Create(name, mode)
	return spinningFile{f, d}, err
}

func (d *spinningDrive) OpenWrite(name string) (vfs.File, error) {
	f, err := d.FS.OpenWrite(name)
	return spinningFile{f, d}, err
}

type spinningFile struct {
	vfs.File
	drive *spinningDrive
}

func (spinningFile) Medium() (vfs.Medium, error) { return vfs.Spinning, nil }

func (f spinningFile) note(change func(*spinningDrive)) {
	f.drive.mu.Lock()
	defer f.drive.mu.Unlock()
	change(f.drive)
}

func (f spinningFile) ReadAhead(start, end int64) {
	f.note(func(d *spinningDrive) { d.ahead, d.starts = d.ahead+end-start, append(d.starts, start) })
}

func (f spinningFile) Sync() error {
	f.note(func(d *spinningDrive) { d.syncs++ })
	return f.File.Sync()
}

func (f spinningFile) ReadAt(b []byte, off int64) (int, error) {
	f.note(func(d *spinningDrive) {
		if off < d.head || off > d.head+layout.BlockSize {
			d.seeks++
		}
		d.head = off + int64(len(b))
	})
	return f.File.ReadAt(b, off)
}

func (f spinningFile) WriteBuffers(buffers [][]byte, off int64) error {
	f.note(func(d *spinningDrive) {
		end := off
		for _, b := range buffers {
			end += int64(len(b))
		}
		if end > d.written {
			d.written = end
			d.extended++
		}
	})
	return f.File.WriteBuffers(buffers, off)
}

type testBudget struct {
	limit int64
	lent  atomic.Int64
	short atomic.Bool
}

func (b *testBudget) Borrow(n int64) bool {
	if b.lent.Add(n) > b.limit {
		b.Return(n)
		return false
	}
	return true
}

func (b *testBudget) Return(n int64) { b.lent.Add(-n) }
func (b *testBudget) Short() bool    { return b.short.Load() }

func openSpinning(t *testing.T, fsys vfs.FS, budget *testBudget) (*chunkstore.Disk, *spinningDrive) {
	t.Helper()
	drive := &spinningDrive{FS: fsys}
	return openDisk(t, chunkstore.DiskConfig{FS: drive, Dir: storeDir, Budget: budget}), drive
}

// writeInTurns writes chunks 0 to count-1, interleaving their blocks, and returns the uncommitted writers. It
// ignores write errors, because Commit returns them too.
func writeInTurns(t *testing.T, d *chunkstore.Disk, count, size int) (writers []chunkstore.Writer) {
	var contents [][]byte
	for n := range count {
		w, err := d.Create(t.Context(), chunkstoretest.ID(n), nil)
		if err != nil {
			t.Fatal(err)
		}
		writers, contents = append(writers, w), append(contents, chunkstoretest.Content(chunkstoretest.ID(n), size))
	}
	for at := 0; at < size; at += layout.BlockSize {
		for n, w := range writers {
			_ = w.WriteBlock(contents[n][at:min(at+layout.BlockSize, size)])
		}
	}
	return writers
}

func commitAndCompare(t *testing.T, d *chunkstore.Disk, writers []chunkstore.Writer, size int) {
	t.Helper()
	for n, w := range writers {
		if err := w.Commit(); err != nil {
			t.Fatal(err)
		}
		id := chunkstoretest.ID(n)
		if got, err := chunkstoretest.Read(t.Context(), d, id, 0, -1); err != nil || !bytes.Equal(got, chunkstoretest.Content(id, size)) {
			t.Errorf("chunk %d = %d bytes, %v", n, len(got), err)
		}
	}
}

func TestConcurrentChunksAreContiguousAsFarAsMemoryAllows(t *testing.T) {
	for _, c := range []struct {
		budget             int64
		minSeeks, maxSeeks int
	}{{64 * mib, 1, 7}, {3 * mib, 8, 50}, {0, 51, 60}} {
		budget := &testBudget{limit: c.budget}
		d, drive := openSpinning(t, directDrive{vfs.NewMem()}, budget)
		commitAndCompare(t, d, writeInTurns(t, d, 3, 9*mib+1), 9*mib+1)
		if drive.seeks < c.minSeeks || drive.seeks > c.maxSeeks || budget.lent.Load() != 0 {
			t.Errorf("%+v: %d seeks, %d bytes not returned", c, drive.seeks, budget.lent.Load())
		}
	}
}

func TestCollectedPiecesAreNotHeldForLong(t *testing.T) {
	for short, limit := range map[bool]time.Duration{true: 200 * time.Millisecond, false: 6 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			budget := &testBudget{limit: 64 * mib}
			d, _ := openSpinning(t, vfs.NewMem(), budget)
			writers := writeInTurns(t, d, 3, 2*mib)
			writers[2].Abort()
			time.Sleep(time.Second)
			if budget.lent.Load() == 0 {
				t.Error("nothing is held after a short pause")
			}
			budget.short.Store(short)
			time.Sleep(limit)
			if lent := budget.lent.Load(); lent != 0 {
				t.Errorf("%d bytes are held after %s", lent, limit)
			}
			commitAndCompare(t, d, writers[:2], 2*mib)
		})
	}
}

func TestAFailedBackgroundWriteFailsTheCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var full atomic.Bool
		d, _ := openSpinning(t, &vfs.Fault{FS: vfs.NewMem(), Before: func(op vfs.Op) error {
			if full.Load() && op.Mutates() && strings.Contains(op.Name, "/segments/") {
				return syscall.ENOSPC
			}
			return nil
		}}, &testBudget{limit: 64 * mib})
		writers := writeInTurns(t, d, 2, 2*mib)
		full.Store(true)
		time.Sleep(time.Minute)
		full.Store(false)
		for _, w := range writers {
			if err := w.Commit(); !errors.Is(err, chunkstore.ErrFull) {
				t.Errorf("Commit = %v, want %v", err, chunkstore.ErrFull)
			}
		}
	})
}

func TestCommitsShareASyncWhileTheDriveIsWriting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, drive := openSpinning(t, vfs.NewMem(), &testBudget{limit: 64 * mib})
		writers := writeInTurns(t, d, 5, 2*mib)
		commitAndCompare(t, d, writers[:1], 2*mib)
		before := drive.syncs
		var commits sync.WaitGroup
		for _, w := range writers[1:] {
			commits.Go(func() {
				if err := w.Commit(); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(3 * time.Millisecond)
		}
		commits.Wait()
		if got := drive.syncs - before; got != 1 {
			t.Errorf("%d syncs, want 1", got)
		}
	})
}

func TestSmallChunksOverwriteZeros(t *testing.T) {
	d, drive := openSpinning(t, directDrive{vfs.NewMem()}, &testBudget{})
	commitAndCompare(t, d, writeInTurns(t, d, 150, 20<<10), 20<<10)
	if drive.extended > 4 {
		t.Errorf("%d of 150 commits wrote to new space", drive.extended)
	}
}

func TestReadAheadKeepsToTheRangeAndTheWindow(t *testing.T) {
	d, drive := openSpinning(t, vfs.NewMem(), &testBudget{})
	commitAndCompare(t, d, writeInTurns(t, d, 1, 20*mib), 20*mib)
	if drive.ahead/mib != 20 {
		t.Errorf("a whole read of 20 MiB read %d bytes ahead", drive.ahead)
	}
	for count, want := range map[int64]int64{0: 0, 1: 8, 20: 20, -1: 128} {
		drive.ahead = 0
		r, err := d.Open(t.Context(), chunkstoretest.ID(0), 8, count)
		if err != nil {
			t.Fatal(err)
		}
		if err := r.Close(); err != nil || drive.ahead/layout.BlockSize != want {
			t.Errorf("opening %d blocks read %d bytes ahead, want %d blocks; %v", count, drive.ahead, want, err)
		}
	}
}

func TestPrefetchReadsAheadInTheOrderOfPositions(t *testing.T) {
	d, drive := openSpinning(t, vfs.NewMem(), &testBudget{})
	ids := []layout.ChunkID{chunkstoretest.ID(99)} // this chunk does not exist
	for _, n := range testrand.New(t).Perm(20) {
		ids = append(ids, chunkstoretest.ID(n))
		if err := chunkstoretest.Write(t.Context(), d, chunkstoretest.ID(n), nil, make([]byte, layout.BlockSize)); err != nil {
			t.Fatal(err)
		}
	}
	slices.SortFunc(ids, layout.ChunkID.Compare)
	if d.Prefetch(t.Context(), ids); len(drive.starts) != 20 || !slices.IsSorted(drive.starts) || drive.ahead < 20*layout.BlockSize {
		t.Errorf("%d bytes were read ahead, at %v", drive.ahead, drive.starts)
	}
}

func TestSortByPositionFollowsTheOrderOfWrites(t *testing.T) {
	d := openDisk(t, crashConfig(vfs.NewMem(), layout.DriveID{}))
	var want []layout.ChunkID
	for _, n := range testrand.New(t).Perm(40) {
		want = append(want, chunkstoretest.ID(n))
		if err := chunkstoretest.Write(t.Context(), d, chunkstoretest.ID(n), nil, make([]byte, layout.BlockSize)); err != nil {
			t.Fatal(err)
		}
	}
	got := slices.SortedFunc(slices.Values(want), layout.ChunkID.Compare)
	if d.SortByPosition(got); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// concurrentWorkload commits several large chunks, part of whose data is still buffered in memory, concurrently
// with small chunks. It reports whether all of them succeeded.
func concurrentWorkload(t *testing.T, fsys vfs.FS) (h history, finished bool) {
	const large, size = 3, 25*layout.BlockSize + 1
	h = history{content: map[layout.ChunkID][]byte{}, committed: map[layout.ChunkID]bool{}}
	cfg := crashConfig(&spinningDrive{FS: fsys}, layout.DriveID{})
	cfg.Budget, cfg.SegmentBytes = &testBudget{limit: 3 * mib}, 4*mib
	d, err := chunkstore.OpenDisk(cfg)
	if err != nil {
		return h, false
	}
	defer d.Close()
	if h.store = d.ID(); d.Fenced() != nil {
		return h, false
	}
	writers, errs := writeInTurns(t, d, large, size), make([]error, large+4)
	var commits sync.WaitGroup
	for n := range errs {
		id := chunkstoretest.ID(n)
		if n < large {
			h.content[id] = chunkstoretest.Content(id, size)
			commits.Go(func() { errs[n] = writers[n].Commit() })
			continue
		}
		content := chunkstoretest.Content(id, 100<<10)
		h.content[id], errs[n] = content, chunkstoretest.Write(t.Context(), d, id, nil, content)
	}
	commits.Wait()
	for n, err := range errs {
		h.committed[chunkstoretest.ID(n)] = err == nil
	}
	return h, errors.Join(errs...) == nil
}

func TestPowerLossOnASpinningDrive(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	rng := testrand.New(t)
	step := 1
	if testrace.Enabled {
		step = 9
	}
	for n := 0; n < 400; n += step {
		m := vfs.NewMem()
		h, finished := concurrentWorkload(t, cutAfter(directDrive{m}, n))
		h.check(t, m.Crash())
		if h.check(t, m.CrashKeeping(rng)); t.Failed() {
			t.Fatalf("the power was cut after %d operations", n)
		}
		if finished {
			return
		}
	}
	t.Fatal("the workload never finished")
}
