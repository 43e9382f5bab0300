package chunkstore_test

import (
	"bytes"
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
)

// thinOut deletes each chunk ids[n] for which keep(n) is false, and returns the others.
func thinOut(t *testing.T, d *chunkstore.Disk, ids []layout.ChunkID, keep func(n int) bool) (kept []layout.ChunkID) {
	t.Helper()
	var doomed []layout.ChunkID
	for n, id := range ids {
		if keep(n) {
			kept = append(kept, id)
		} else {
			doomed = append(doomed, id)
		}
	}
	if err := errors.Join(d.DeleteAll(t.Context(), doomed)...); err != nil {
		t.Fatal(err)
	}
	return kept
}

func oneIn(count int) func(int) bool { return func(n int) bool { return n%count == 0 } }

func checkChunks(t *testing.T, d *chunkstore.Disk, ids []layout.ChunkID, size int) {
	t.Helper()
	for _, id := range ids {
		got, err := chunkstoretest.Read(t.Context(), d, id, 0, -1)
		if err == nil {
			_, err = d.Stat(t.Context(), id)
		}
		if err != nil || !bytes.Equal(got, chunkstoretest.Content(id, size)) {
			t.Errorf("chunk %s: %d bytes, %v", id, len(got), err)
		}
	}
}

func reopen(t *testing.T, d *chunkstore.Disk, cfg chunkstore.DiskConfig) *chunkstore.Disk {
	t.Helper()
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	return openDisk(t, cfg)
}

// pass sleeps for d, which is virtual time inside synctest.Test.
func pass(t *testing.T, d time.Duration) { _ = tick.Sleep(t.Context(), d) }

// Background compaction must free the space of deleted chunks without a call of Settle, even though their segment
// file is still growing. It must also do so after a restart, when only the tombstones (deletion markers) show what
// was deleted.
func TestSpaceComesBackWhereHolesFreeNothing(t *testing.T) {
	testtier.Gate(t)
	for name, restart := range map[string]bool{"running": false, "restarted": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const size = 60_000
				mem := vfs.NewMem()
				cfg := chunkstore.DiskConfig{FS: newCowDrive(mem, 1<<30), Dir: storeDir, SegmentBytes: 16 * mib}
				d := openDisk(t, cfg)
				kept := thinOut(t, d, writeChunks(t, d, 0, 100, size), oneIn(10))
				if restart {
					d = reopen(t, d, cfg)
				}
				checkUncompacted := func() {
					t.Helper()
					dead := lengths(mem, storeDir+"/segments") - int64(len(kept))*15*unit
					if got := d.UncompactedBytes(); got > dead || got < dead-2*unit {
						t.Errorf("UncompactedBytes = %d, but the segments have %d bytes besides the live chunks", got, dead)
					}
				}
				checkUncompacted()
				pass(t, 15*time.Second)
				if got := lengths(mem, storeDir+"/segments"); got > 11*size {
					t.Errorf("the segments take %d bytes for %d chunks of %d", got, len(kept), size)
				}
				checkUncompacted()
				checkChunks(t, d, kept, size)
			})
		})
	}
}

// fillDrive writes chunks until the drive returns ErrFull.
func fillDrive(t *testing.T, d *chunkstore.Disk, first, size int) (ids []layout.ChunkID) {
	t.Helper()
	for n := first; ; n++ {
		id := chunkstoretest.ID(n)
		err := chunkstoretest.Write(t.Context(), d, id, nil, chunkstoretest.Content(id, size))
		if errors.Is(err, chunkstore.ErrFull) {
			return ids
		}
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
}

// Only a quarter of the chunks are deleted, so no segment reaches the usual threshold for compaction, which is
// half. A segment of the default size would also be too large to copy into the reserved space. Compaction must
// adapt to both.
func TestAFullDriveGetsSpaceBackFromFewDeletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 100_000
		drive := newCowDrive(vfs.NewMem(), 20*mib)
		d := openDisk(t, chunkstore.DiskConfig{FS: drive, Dir: storeDir, ReserveBytes: 2 * mib})
		d.Settle()
		kept := thinOut(t, d, fillDrive(t, d, 0, size), func(n int) bool { return n%4 != 0 })
		pass(t, time.Minute)
		if free := drive.free() - 2*mib; free < 2*mib {
			t.Errorf("%d bytes are free after 25%% of the chunks were deleted", free)
		}
		checkChunks(t, d, kept, size)
	})
}

func TestADriveThatSomethingElseFilledCanDelete(t *testing.T) {
	const size = 100_000
	drive := newCowDrive(vfs.NewMem(), 64*mib)
	cfg := chunkstore.DiskConfig{FS: drive, Dir: storeDir, ReserveBytes: 6 * mib}
	d := openDisk(t, cfg)
	ids := writeChunks(t, d, 0, 100, size)
	d.Settle()
	drive.foreign.Store(drive.free())
	d = reopen(t, d, cfg)
	kept := thinOut(t, d, ids, oneIn(10))
	d.Settle()
	if free := drive.free(); free < 7*mib || d.Fenced() != nil {
		t.Errorf("%d bytes are free; fenced: %v", free, d.Fenced())
	}
	if lengths(drive.mem, storeDir+"/spare") == 0 {
		t.Error("the spare file was not written again")
	}
	checkChunks(t, d, kept, size)
}

func TestCompactionDoesNotFillADriveWithSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 100_000
		drive := newCowDrive(vfs.NewMem(), 1<<30)
		d := openDisk(t, crashConfig(drive, layout.DriveID{}))
		ids := writeChunks(t, d, 0, 200, size)
		d.Settle()
		drive.snapshot.Store(true)
		drive.foreign.Store(drive.free() - 20*mib)
		kept := thinOut(t, d, ids, func(n int) bool { return n%4 != 0 })
		pass(t, 10*time.Minute)
		if free := drive.free(); free < 16*mib {
			t.Errorf("compaction has left %d of %d free bytes", free, 20*mib)
		}
		drive.snapshot.Store(false)
		pass(t, time.Hour)
		if left := d.UncompactedBytes(); left > mib {
			t.Errorf("%d bytes are not compacted after the snapshot is gone", left)
		}
		checkChunks(t, d, kept, size)
	})
}

// Copy-on-write and network file systems may report that they are full only during a sync. If that sync covers no
// chunk data, the store must return ErrFull and keep accepting writes. On other file systems the same error means
// lost data, and must fence the store (stop its writes).
func TestAFullFileSystemMayFailASync(t *testing.T) {
	for _, tc := range []struct {
		name   string
		drive  vfs.FS
		fences bool
	}{{"copy-on-write", newCowDrive(vfs.NewMem(), 1<<30), false}, {"thin device", vfs.NewMem(), true}} {
		fsys := newFaulty()
		fsys.FS = tc.drive
		cfg := crashConfig(fsys, layout.DriveID{})
		d := openDisk(t, cfg)
		ids := writeChunks(t, d, 0, 3, 100)
		fsys.fail.Store(&failure{vfs.OpSync, "", syscall.ENOSPC})
		deleted := d.Delete(t.Context(), ids[0])
		written := chunkstoretest.Write(t.Context(), d, chunkstoretest.ID(9), nil, make([]byte, mib)) // fails while creating a segment
		fsys.fail.Store(nil)
		if fenced := d.Fenced() != nil; fenced != tc.fences || !fenced && !(errors.Is(deleted, chunkstore.ErrFull) && errors.Is(written, chunkstore.ErrFull)) {
			t.Fatalf("%s: delete: %v; write: %v; fenced: %v", tc.name, deleted, written, d.Fenced())
		}
		if !tc.fences {
			kept := thinOut(t, d, ids, func(n int) bool { return n == 2 })
			d = reopen(t, d, cfg)
			checkAbsent(t, d, ids[0])
			checkChunks(t, d, kept, 100)
		}
	}
}

// Even where punching holes frees the space of deleted chunks, segments with only a few surviving chunks must be
// compacted, so that their files and tombstones can be removed.
func TestSurvivorsDoNotKeepSegmentsAndTombstones(t *testing.T) {
	testtier.Gate(t)
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		cfg := crashConfig(mem, layout.DriveID{})
		d := openDisk(t, cfg)
		ids := writeChunks(t, d, 0, 5000, 10)
		kept := thinOut(t, d, ids, func(n int) bool { return n%100 == 0 || n >= 4900 && n%2 == 0 })
		pass(t, 3*time.Minute)
		if segments, tombstones := len(segmentFiles(t, mem)), lengths(mem, storeDir+"/tombstones"); segments > 3 || tombstones > 100_000 {
			t.Errorf("%d segments and %d bytes of tombstones are left", segments, tombstones)
		}
		d = openDisk(t, crashConfig(mem.Crash(), layout.DriveID{}))
		if got := d.Usage().Chunks; got != len(kept) {
			t.Errorf("%d chunks after a power loss, want %d", got, len(kept))
		}
		checkChunks(t, d, kept, 10)
	})
}

// A long chunk spans several segments. Its first piece (group of blocks) is in a segment whose other data is
// deleted, and whose footer does not list the chunk. Compaction must find that piece, and copy only that piece
// rather than the whole chunk.
func TestCompactionCopiesOnlyWhatIsInTheSegment(t *testing.T) {
	const long = 20 * mib
	mem := vfs.NewMem()
	cfg := chunkstore.DiskConfig{FS: mem, Dir: storeDir, SegmentBytes: 8 * mib}
	d := openDisk(t, cfg)
	doomed, kept := writeChunks(t, d, 0, 1, 7*mib), writeChunks(t, d, 1, 2, long)
	d = reopen(t, d, cfg)
	before := segmentFiles(t, mem)
	reader, err := d.Open(t.Context(), kept[0], 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	thinOut(t, d, doomed, func(int) bool { return false })
	d.Settle()
	after := segmentFiles(t, mem)
	if copied := lengths(mem, after[len(after)-1]); after[0] == before[0] || len(after) != len(before) || copied > 3*mib/2 {
		t.Errorf("segments %v became %v; the last has %d bytes", before, after, copied)
	}
	buf, want := make([]byte, layout.BlockSize), chunkstoretest.Content(kept[0], long)
	for at := 0; at < long; at += len(buf) {
		if _, err := reader.Next(buf); err != nil || !bytes.Equal(buf, want[at:][:len(buf)]) {
			t.Fatalf("a read that began before the move, at %d: %v", at, err)
		}
	}
	reader.Close()
	d.Settle()
	if got, live := allocated(t, mem), d.Usage().LiveBytes; got > live+20*unit {
		t.Errorf("%d bytes are taken for %d live ones", got, live)
	}
	checkChunks(t, reopen(t, d, cfg), kept, long)
}

func TestSegmentsThatSaveLittleAreNotCopied(t *testing.T) {
	for name, tc := range map[string]struct {
		drive vfs.FS
		keep  func(int) bool
	}{
		"holes":    {vfs.NewMem(), oneIn(3)},
		"no holes": {noHoles{vfs.NewMem()}, func(n int) bool { return n%3 != 0 }},
	} {
		d := openDisk(t, crashConfig(tc.drive, layout.DriveID{}))
		ids := writeChunks(t, d, 0, 100, 30_000)
		before := strings.Join(segmentFiles(t, tc.drive), " ")
		thinOut(t, d, ids, tc.keep)
		d.Settle()
		if after := strings.Join(segmentFiles(t, tc.drive), " "); after != before {
			t.Errorf("%s: segments %s became %s", name, before, after)
		}
	}
}

// Each of compaction's reads takes 10 ms on this drive, and the client reads every 50 ms. Compaction should use an
// idle drive fully, but only about 20% of the time while the client is active.
func TestCompactionYieldsToClients(t *testing.T) {
	busyShare := func(client bool) (share float64) {
		synctest.Test(t, func(t *testing.T) {
			var first, last atomic.Pointer[time.Time]
			var reads atomic.Int64
			drive := &vfs.Fault{FS: noHoles{vfs.NewMem()}, Before: func(op vfs.Op) error {
				if op.Kind == vfs.OpRead && strings.HasSuffix(op.Name, "01.segment") {
					first.CompareAndSwap(nil, new(time.Now()))
					pass(t, 10*time.Millisecond)
					last.Store(new(time.Now()))
					reads.Add(1)
				}
				return nil
			}}
			d := openDisk(t, chunkstore.DiskConfig{FS: drive, Dir: storeDir, SegmentBytes: 2 * mib, Type: chunkstore.DriveHDD})
			thinOut(t, d, writeChunks(t, d, 0, 400, 10), oneIn(3))
			other := writeChunks(t, d, 400, 401, 9*layout.BlockSize)[0]
			for range 500 {
				if pass(t, 50*time.Millisecond); client {
					if _, err := chunkstoretest.Read(t.Context(), d, other, 0, 1); err != nil {
						t.Fatal(err)
					}
				}
			}
			if reads.Load() < 134 {
				t.Fatalf("compaction has read %d chunks", reads.Load())
			}
			share = float64(reads.Load()) / 100 / last.Load().Sub(*first.Load()).Seconds()
		})
		return share
	}
	if idle, busy := busyShare(false), busyShare(true); idle < 0.9 || busy > 0.25 {
		t.Errorf("compaction takes %.2f of an idle drive's time, and %.2f with a client", idle, busy)
	}
}
