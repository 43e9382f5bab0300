package chunkstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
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

// cutAnywhere runs work repeatedly on copies of a drive, with a power cut after 0, 1, 2... changes, until work
// runs to completion. After each run it calls check with the state that survives the cut.
func cutAnywhere(t *testing.T, base *vfs.Mem, drive func(*vfs.Mem) vfs.FS, work func(vfs.FS), check func(cut string, left *vfs.Mem)) {
	rng := testrand.New(t)
	for n, cut := int64(0), true; cut && !t.Failed(); n++ {
		mem := base.Crash()
		var changes atomic.Int64
		work(&vfs.Fault{FS: drive(mem), Before: func(op vfs.Op) error {
			if op.Mutates() && changes.Add(1) > n {
				return errCut
			}
			return nil
		}})
		cut = changes.Load() > n
		name := fmt.Sprintf("after %d changes", n)
		check(name, mem.Crash())
		check(name+", some unsynced", mem.CrashKeeping(rand.New(rand.NewPCG(rng.Uint64(), 0))))
	}
}

func plainDrive(m *vfs.Mem) vfs.FS { return m }

func compactionConfig(fsys vfs.FS) chunkstore.DiskConfig {
	return chunkstore.DiskConfig{FS: fsys, Dir: storeDir, Cluster: testCluster, SegmentBytes: 3 * mib, ReserveBytes: 9 * mib / 2}
}

// The workload makes compaction move small chunks as a whole, and one piece (a group of blocks) of a long chunk
// whose other data is in another segment. On file systems where holes free no space, compaction also closes a
// growing segment early and may write the spare file (see spare.go). Finally the workload deletes a chunk that has
// been moved.
func TestPowerLossDuringCompaction(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	const small, long = 40_000, 16*layout.BlockSize + 1
	base := vfs.NewMem()
	d := openDisk(t, compactionConfig(base))
	smalls := writeChunks(t, d, 0, 20, small)
	fillers, longs := writeChunks(t, d, 20, 21, 32*layout.BlockSize+1), writeChunks(t, d, 21, 22, long)
	smalls, longs = thinOut(t, d, smalls, oneIn(7)), append(thinOut(t, d, fillers, func(int) bool { return false }), longs...)
	d.Close()
	before := segmentFiles(t, base)
	for name, drive := range map[string]func(*vfs.Mem) vfs.FS{
		"holes": drives["direct"], "no holes": drives["no holes"], "copy-on-write": func(m *vfs.Mem) vfs.FS { return newCowDrive(m, 1<<30) },
	} {
		t.Run(name, func(t *testing.T) {
			var written, deleted bool
			var last *vfs.Mem
			late, victim := []layout.ChunkID{chunkstoretest.ID(30), chunkstoretest.ID(31)}, smalls[0]
			cutAnywhere(t, base, drive, func(fsys vfs.FS) {
				written, deleted = false, false
				d, err := chunkstore.OpenDisk(compactionConfig(fsys))
				if err != nil {
					return
				}
				defer d.Close()
				written = chunkstoretest.Write(t.Context(), d, late[0], nil, chunkstoretest.Content(late[0], small)) == nil
				_ = chunkstoretest.Write(t.Context(), d, late[1], nil, make([]byte, 6*layout.BlockSize))
				_ = d.Delete(t.Context(), late[1])
				d.Settle()
				deleted = d.Delete(t.Context(), victim) == nil
			}, func(cut string, left *vfs.Mem) {
				t.Log(cut)
				d := openDisk(t, compactionConfig(drive(left)))
				defer d.Close()
				if d.Settle(); written {
					checkChunks(t, d, late[:1], small)
				}
				checkChunks(t, d, smalls[1:], small)
				checkChunks(t, d, longs, long)
				checkAbsent(t, d, fillers[0])
				checkAbsent(t, d, chunkstoretest.ID(1))
				if _, found := d.Size(victim); found && deleted {
					t.Error("a chunk that was moved and deleted is back")
				} else if found {
					checkChunks(t, d, smalls[:1], small)
				}
				last = left
			})
			if after := segmentFiles(t, last); slices.Contains(after, before[0]) || slices.Contains(after, before[1]) {
				t.Errorf("segments %v became %v; the first two should be gone", before, after)
			}
		})
	}
}

// Tombstones mark deleted chunks. Those of a removed segment may be dropped only once a power loss can no longer
// bring the segment back.
func TestPowerLossWhileTombstonesAreRewritten(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	base := vfs.NewMem()
	d := openDisk(t, crashConfig(base, layout.DriveID{}))
	kept := thinOut(t, d, writeChunks(t, d, 0, 30, 30_000), oneIn(10))
	kept = append(kept, thinOut(t, d, writeChunks(t, d, 30, 60, 30_000), func(n int) bool { return n != 20 })...)
	d.Close()
	// Add so many tombstones for the first segment that the file is rewritten once that segment is gone.
	name := storeDir + "/tombstones"
	file := readFile(t, base, name)
	overwrite(t, base, name, append(bytes.Repeat(file[:40], 5000), file...))
	var last *vfs.Mem
	cutAnywhere(t, base, plainDrive, func(fsys vfs.FS) {
		if d, err := chunkstore.OpenDisk(crashConfig(fsys, layout.DriveID{})); err == nil {
			d.Settle()
			d.Close()
		}
	}, func(cut string, left *vfs.Mem) {
		last = left.Crash()
		d := openDisk(t, crashConfig(left, layout.DriveID{}))
		defer d.Close()
		if got := d.Usage().Chunks; got != len(kept) {
			t.Errorf("%s: %d chunks, want %d", cut, got, len(kept))
		}
		checkChunks(t, d, kept, 30_000)
	})
	if size := lengths(last, name); size > 150_000 {
		t.Errorf("the tombstones still take %d bytes", size)
	}
}

const damagedSize = 2 * layout.BlockSize

// sparseAndDamaged returns a closed drive whose first segment has only two live chunks. One bit of the first chunk
// is flipped, offset bytes from the chunk's start.
func sparseAndDamaged(t *testing.T, offset int) (_ *vfs.Mem, damaged, intact layout.ChunkID) {
	mem := vfs.NewMem()
	d := openDisk(t, compactionConfig(mem))
	var ids []layout.ChunkID
	for n := range 10 {
		ids = append(ids, chunkstoretest.ID(n))
		if err := chunkstoretest.Write(t.Context(), d, ids[n], []byte("label"), chunkstoretest.Content(ids[n], damagedSize)); err != nil {
			t.Fatal(err)
		}
	}
	kept := thinOut(t, d, ids, oneIn(5))
	d.Close()
	name := segmentFiles(t, mem)[0]
	file := readFile(t, mem, name)
	file[unit+offset] ^= 1
	overwrite(t, mem, name, file)
	return mem, kept[0], kept[1]
}

// damageOf returns a list of the parts of a chunk that are corrupt.
func damageOf(t *testing.T, d *chunkstore.Disk, id layout.ChunkID) string {
	t.Helper()
	var parts []string
	note := func(part string, err error) {
		if errors.Is(err, chunkstore.ErrCorrupt) {
			parts = append(parts, part)
		} else if err != nil {
			parts = append(parts, err.Error())
		}
	}
	for n := range int64(2) {
		got, err := chunkstoretest.Read(t.Context(), d, id, n, 1)
		if note(fmt.Sprint("block ", n), err); err == nil && !bytes.Equal(got, chunkstoretest.Content(id, damagedSize)[n*layout.BlockSize:][:layout.BlockSize]) {
			t.Errorf("wrong bytes in block %d", n)
		}
	}
	info, err := d.Stat(t.Context(), id)
	if note("label", err); err == nil && string(info.Label) != "label" {
		t.Errorf("wrong label %q", info.Label)
	}
	return strings.Join(parts, ", ")
}

func TestADamagedChunkIsMovedAsItIs(t *testing.T) {
	const end = damagedSize + unit
	for _, tc := range []struct {
		name          string
		offset        int
		before, after string
	}{
		{"block", 5, "block 0", "block 0"},
		{"checksum", 2*chunkstore.MaxFrameSize - 1, "block 1", "block 1"},
		{"label", end - 70, "label", "label"},
		{"header", end - 10, "label", ""}, // the move writes a new header from the index, which repairs this damage
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem, damaged, intact := sparseAndDamaged(t, tc.offset)
				first := segmentFiles(t, mem)[0]
				cfg, reported := compactionConfig(mem), make(chan layout.ChunkID, 10)
				cfg.OnDamage = func(id layout.ChunkID) { reported <- id }
				d := openDisk(t, cfg)
				pass(t, 30*time.Minute)
				if len(reported) != 1 || <-reported != damaged {
					t.Error("the damaged chunk was not reported once")
				}
				if got := damageOf(t, d, damaged); got != tc.before || segmentFiles(t, mem)[0] != first {
					t.Errorf("after one attempt: damage in %q, segments %v; want it in place", got, segmentFiles(t, mem))
				}
				if got, live := allocated(t, mem), d.Usage().LiveBytes; got > live+10*unit {
					t.Errorf("%d bytes are taken for %d live ones", got, live)
				}
				pass(t, time.Hour)
				if segmentFiles(t, mem)[0] == first {
					t.Error("the damaged chunk keeps its segment")
				}
				for _, d := range []*chunkstore.Disk{d, openDisk(t, compactionConfig(mem.Crash()))} {
					if got, other := damageOf(t, d, damaged), damageOf(t, d, intact); got != tc.after || other != "" {
						t.Errorf("damage in %q, want %q; in the other chunk: %q", got, tc.after, other)
					}
				}
			})
		})
	}
}

// The power is cut during the move, and again while the drive opens.
func TestPowerLossWhileADamagedChunkIsMoved(t *testing.T) {
	testtier.Gate(t)
	synctest.Test(t, func(t *testing.T) {
		base, damaged, intact := sparseAndDamaged(t, 5)
		first := segmentFiles(t, base)[0]
		check := func(cut string, left *vfs.Mem) {
			d := openDisk(t, compactionConfig(left))
			defer d.Close()
			if got, other := damageOf(t, d, damaged), damageOf(t, d, intact); got != "block 0" || other != "" {
				t.Errorf("%s: damage in %q; in the other chunk: %q", cut, got, other)
			}
		}
		runFor := func(duration time.Duration) func(vfs.FS) {
			return func(fsys vfs.FS) {
				if d, err := chunkstore.OpenDisk(compactionConfig(fsys)); err == nil {
					pass(t, duration)
					d.Close()
				}
			}
		}
		cutAnywhere(t, base, plainDrive, runFor(2*time.Hour), check)

		d := openDisk(t, compactionConfig(base))
		pass(t, 2*time.Hour)
		if segmentFiles(t, base)[0] == first {
			t.Fatal("the chunk was not moved")
		}
		cutAnywhere(t, base, plainDrive, runFor(0), check)
		d.Close()
	})
}

// A read error may be temporary, so compaction leaves the chunk in place until it can be read. Other segments are
// compacted in the meantime.
func TestAnUnreadableChunkStaysInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := newFaulty()
		d := openDisk(t, crashConfig(fsys, layout.DriveID{}))
		kept := thinOut(t, d, writeChunks(t, d, 0, 70, 30_000), oneIn(10))
		before := segmentFiles(t, fsys)
		fsys.fail.Store(&failure{vfs.OpRead, before[0], syscall.EIO})
		pass(t, 5*time.Hour)
		if after := segmentFiles(t, fsys); after[0] != before[0] || after[1] == before[1] {
			t.Errorf("segments %v became %v; only the first should stay", before, after)
		}
		fsys.fail.Store(nil)
		pass(t, 2*time.Hour)
		if segmentFiles(t, fsys)[0] == before[0] {
			t.Error("the segment stays although it can be read again")
		}
		checkChunks(t, d, kept, 30_000)
	})
}

func TestASegmentWithADamagedFooterIsCompacted(t *testing.T) {
	mem := vfs.NewMem()
	d := openDisk(t, crashConfig(mem, layout.DriveID{}))
	ids := writeChunks(t, d, 0, 40, 30_000)
	d.Settle()
	name := segmentFiles(t, mem)[0]
	file := readFile(t, mem, name)
	file[len(file)-unit] ^= 1
	overwrite(t, mem, name, file)
	kept := thinOut(t, d, ids, oneIn(10))
	if d.Settle(); segmentFiles(t, mem)[0] == name {
		t.Error("the segment is still there")
	}
	checkChunks(t, d, kept, 30_000)
}

// One chunk is deleted and another is replaced after compaction has read them, but before it commits its copies.
// The copies must be discarded.
func TestAMoveLosesToADeleteAndAReplacement(t *testing.T) {
	mem := vfs.NewMem()
	var during atomic.Pointer[func()]
	var reads atomic.Int64
	fsys := &vfs.Fault{FS: mem, Before: func(op vfs.Op) error {
		if f := during.Load(); f != nil && op.Kind == vfs.OpRead && strings.HasSuffix(op.Name, "01.segment") && reads.Add(1) == 5 {
			(*f)() // compaction has now read the footer (two reads) and two chunks
		}
		return nil
	}}
	d := openDisk(t, crashConfig(fsys, layout.DriveID{}))
	kept := thinOut(t, d, writeChunks(t, d, 0, 40, 30_000), oneIn(10))
	during.Store(new(func() {
		if err := errors.Join(d.Delete(t.Context(), kept[0]), replaceChunk(t, d, kept[1], []byte("new"))); err != nil {
			t.Error(err)
		}
	}))
	d.Settle()
	for _, d := range []*chunkstore.Disk{d, openDisk(t, crashConfig(mem.Crash(), layout.DriveID{}))} {
		checkAbsent(t, d, kept[0])
		checkContent(t, d, kept[1], "new")
		checkChunks(t, d, kept[2:], 30_000)
	}
}

// One write of a move fails because the drive is full: either the write of the copied chunks, or that of the
// interim footer that lists them. A leftover copy must not bring back a chunk that is deleted afterwards.
func TestAMoveThatFailsLeavesNoCopy(t *testing.T) {
	for _, failing := range []int64{2, 3} { // write 1 is the new segment's header
		mem := vfs.NewMem()
		var writes atomic.Int64
		d := openDisk(t, crashConfig(&vfs.Fault{FS: mem, Before: func(op vfs.Op) error {
			if op.Kind == vfs.OpWrite && strings.HasSuffix(op.Name, "03.segment") && writes.Add(1) == failing {
				return syscall.ENOSPC
			}
			return nil
		}}, layout.DriveID{}))
		kept := thinOut(t, d, writeChunks(t, d, 0, 40, 30_000), oneIn(10))
		d.Settle()
		if err := d.Delete(t.Context(), kept[0]); err != nil || writes.Load() != failing {
			t.Fatalf("delete after %d writes: %v", writes.Load(), err)
		}
		d = openDisk(t, crashConfig(mem.Crash(), layout.DriveID{}))
		checkAbsent(t, d, kept[0])
		checkChunks(t, d, kept[1:], 30_000)
	}
}
