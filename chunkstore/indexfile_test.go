package chunkstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
)

const indexFile = storeDir + "/index"

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// view opens a copy of a drive, with or without its index file (the saved copy of the in-memory index), and
// describes each chunk as a caller sees it. It also returns how many segment files were read while opening.
func view(t *testing.T, mem *vfs.Mem, withIndex bool) (chunks []string, segmentsRead int) {
	t.Helper()
	mem = mem.Crash()
	if _, err := mem.Stat(indexFile); err == nil && !withIndex {
		must(t, mem.Remove(indexFile))
	}
	var mu sync.Mutex
	read := map[string]bool{}
	d, err := chunkstore.OpenDisk(crashConfig(&vfs.Fault{FS: mem, Before: func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && strings.HasSuffix(op.Name, ".segment") {
			mu.Lock()
			defer mu.Unlock()
			read[op.Name] = true
		}
		return nil
	}}, layout.DriveID{}))
	must(t, err)
	defer d.Close()
	mu.Lock()
	segmentsRead = len(read)
	mu.Unlock()
	d.AwaitBackground()
	for _, info := range d.Index(layout.ChunkID{}, 1<<20) {
		content, err := chunkstoretest.Read(t.Context(), d, info.ID, 0, -1)
		stat, statErr := d.Stat(t.Context(), info.ID)
		chunks = append(chunks, fmt.Sprintf("%s: %d bytes, readable %t, label %q %t", info.ID, info.Size,
			err == nil && bytes.Equal(content, chunkstoretest.Content(info.ID, int(info.Size))), stat.Label, statErr == nil))
	}
	return chunks, segmentsRead
}

// checkLikeFooters checks that opening a drive with its index file gives the same chunks as opening it from the
// segment footers alone.
func checkLikeFooters(t *testing.T, mem *vfs.Mem) (chunks, segmentsRead int) {
	t.Helper()
	got, segmentsRead := view(t, mem, true)
	if want, _ := view(t, mem, false); !slices.Equal(got, want) {
		t.Errorf("with the index file:\n%s\nwithout it:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	return len(got), segmentsRead
}

// writeMixed writes chunks first to end-1, of mixed sizes. About five fit into a segment.
func writeMixed(t *testing.T, d *chunkstore.Disk, first, end int) {
	t.Helper()
	for n := first; n < end; n++ {
		id := chunkstoretest.ID(n)
		size := []int{300_000, 100, 9 * layout.BlockSize, 0, 100_000}[n%5]
		must(t, chunkstoretest.Write(t.Context(), d, id, fmt.Append(nil, "label ", n), chunkstoretest.Content(id, size)))
	}
}

// change opens a drive, calls f, and closes the drive.
func change(t *testing.T, fsys vfs.FS, f func(*chunkstore.Disk)) {
	t.Helper()
	d := openDisk(t, crashConfig(fsys, layout.DriveID{}))
	f(d)
	must(t, d.Close())
}

func deleteRange(t *testing.T, d *chunkstore.Disk, first, end, step int) {
	t.Helper()
	for n := first; n < end; n += step {
		must(t, d.Delete(t.Context(), chunkstoretest.ID(n)))
	}
}

// syncHoles makes the holes that were punched in segment files durable. If a crash undid the holes, the segment
// would appear modified and would be read again.
func syncHoles(t *testing.T, mem *vfs.Mem) {
	t.Helper()
	for _, name := range segmentFiles(t, mem) {
		f, err := mem.OpenWrite(name)
		must(t, err)
		must(t, f.Sync(), f.Close())
	}
}

const indexedChunks = 30

// indexedStore returns a closed store whose index file covers all segments.
func indexedStore(t *testing.T) *vfs.Mem {
	t.Helper()
	mem := vfs.NewMem()
	change(t, mem, func(d *chunkstore.Disk) { writeMixed(t, d, 0, indexedChunks) })
	change(t, mem, func(d *chunkstore.Disk) { must(t, d.SaveIndex()) })
	return mem
}

func TestAStartReadsOnlySegmentsThatTheIndexFileLacks(t *testing.T) {
	mem := indexedStore(t)
	before := len(segmentFiles(t, mem))
	if chunks, read := checkLikeFooters(t, mem); chunks != indexedChunks || read != 1 || before < 6 {
		t.Errorf("%d chunks after reading %d of %d segments; want only the last one read", chunks, read, before)
	}
	d := openDisk(t, crashConfig(mem, layout.DriveID{}))
	deleteRange(t, d, 0, indexedChunks, 3)
	writeMixed(t, d, 100, 102) // these go into one new segment, which has no footer after a crash
	d.AwaitBackground()
	syncHoles(t, mem)
	if chunks, read := checkLikeFooters(t, mem); chunks != indexedChunks*2/3+2 || read != 2 {
		t.Errorf("after deletes and a crash: %d chunks after reading %d segments, want 2", chunks, read)
	}
}

func TestTheIndexFileIsWrittenWhenItIsDue(t *testing.T) {
	mem := vfs.NewMem()
	var written atomic.Int32
	fsys := &vfs.Fault{FS: mem, Before: func(op vfs.Op) error {
		if op.Kind == vfs.OpRename && op.Name == indexFile+".tmp" {
			written.Add(1)
		}
		return nil
	}}
	step := func(name string, want int32, f func(*chunkstore.Disk)) {
		t.Helper()
		change(t, fsys, func(d *chunkstore.Disk) {
			f(d)
			d.AwaitBackground()
		})
		if got := written.Swap(0); got != want {
			t.Errorf("%s: the index file was written %d times, want %d", name, got, want)
		}
	}
	step("a few segments", 0, func(d *chunkstore.Disk) { writeMixed(t, d, 0, 20) })
	step("many segments", 1, func(d *chunkstore.Disk) { writeMixed(t, d, 20, 130) })
	step("a restart", 0, func(*chunkstore.Disk) {})
	must(t, mem.Remove(indexFile))
	step("a restart without the file", 1, func(*chunkstore.Disk) {})
	step("everything deleted", 1, func(d *chunkstore.Disk) { deleteRange(t, d, 0, 130, 1) })
	if !chunkstore.IsOwnEntry("index") || !chunkstore.IsOwnEntry("index.tmp") {
		t.Error("the index file is not among the store's own entries")
	}
}

func TestADamagedIndexFileIsIgnored(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	rng := testrand.New(t)
	mem := vfs.NewMem()
	change(t, mem, func(d *chunkstore.Disk) { writeMixed(t, d, 1, 5) })
	change(t, mem, func(d *chunkstore.Disk) { must(t, d.SaveIndex()) })
	want, _ := view(t, mem, false)
	file := readFile(t, mem, indexFile)
	spoiled := [][]byte{nil, make([]byte, len(file)), readFile(t, indexedStore(t), indexFile)}
	for at := rng.IntN(3); at < len(file); at += 3 {
		flipped := bytes.Clone(file)
		flipped[at] ^= 1 << rng.IntN(8)
		spoiled = append(spoiled, flipped, file[:at])
	}
	for i, content := range spoiled {
		overwrite(t, mem, indexFile, content)
		if got, read := view(t, mem, true); !slices.Equal(got, want) || read != len(segmentFiles(t, mem)) {
			t.Fatalf("damage %d: read %d segments and found %q, want %q", i, read, got, want)
		}
	}
}

func TestTheIndexFileAndSegmentsThatChanged(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	mem := indexedStore(t)
	names := segmentFiles(t, mem)
	for name, spoil := range map[string]func(*vfs.Mem, string, []byte){
		"missing":     func(m *vfs.Mem, name string, _ []byte) { must(t, m.Remove(name), m.SyncDir(storeDir+"/segments")) },
		"truncated":   func(m *vfs.Mem, name string, b []byte) { overwrite(t, m, name, b[:len(b)/2]) },
		"zeroed":      func(m *vfs.Mem, name string, b []byte) { overwrite(t, m, name, make([]byte, len(b))) },
		"half copied": func(m *vfs.Mem, name string, b []byte) { clear(b[len(b)/2:]); overwrite(t, m, name, b) },
		"overwritten": func(m *vfs.Mem, name string, b []byte) { overwrite(t, m, name, bytes.Repeat([]byte{7}, len(b))) },
	} {
		t.Run(name, func(t *testing.T) {
			for _, segment := range []string{names[0], names[1], names[len(names)-1]} {
				closed := mem.Crash()
				spoil(closed, segment, readFile(t, closed, segment))
				checkLikeFooters(t, closed)

				running := mem.Crash()
				change(t, running, func(d *chunkstore.Disk) {
					spoil(running, segment, readFile(t, running, segment))
					must(t, d.SaveIndex())
				})
				checkLikeFooters(t, running)
			}
		})
	}
}

// Release 0.4 neither reads nor updates the index file. The file must do no harm after that release has changed
// the drive.
func TestAnIndexFileThatAnotherReleaseIgnored(t *testing.T) {
	for _, kept := range []int{0, 12} {
		mem := indexedStore(t)
		stale := readFile(t, mem, indexFile)
		must(t, mem.Remove(indexFile))
		change(t, mem, func(d *chunkstore.Disk) { deleteRange(t, d, kept, indexedChunks, 1) })
		change(t, mem, func(*chunkstore.Disk) {}) // this restart drops the obsolete tombstones, which allows segment numbers to be reused
		// The new segments have the same sizes as the old ones, and the deletes punch holes in them.
		change(t, mem, func(d *chunkstore.Disk) {
			writeMixed(t, d, 100+kept, 100+indexedChunks)
			deleteRange(t, d, 101+kept, 100+indexedChunks, 5)
		})
		putFile(t, mem, indexFile, stale)
		checkLikeFooters(t, mem)
	}
}

// A new segment can reuse the number of a deleted one, and have the same size. After a delete, its newer
// modification time is no longer suspicious either. The stale index file must still not be trusted for it.
func TestAReusedSegmentNumberIsNoticed(t *testing.T) {
	mem := vfs.NewMem()
	write := func(d *chunkstore.Disk, n, size int) {
		id := chunkstoretest.ID(n)
		must(t, chunkstoretest.Write(t.Context(), d, id, nil, chunkstoretest.Content(id, size)))
	}
	change(t, mem, func(d *chunkstore.Disk) { write(d, 1, 100); write(d, 2, 100) })
	change(t, mem, func(d *chunkstore.Disk) { must(t, d.SaveIndex()); deleteRange(t, d, 1, 3, 1) })
	stale := readFile(t, mem, indexFile)
	must(t, mem.Remove(indexFile))
	change(t, mem, func(*chunkstore.Disk) {})
	change(t, mem, func(d *chunkstore.Disk) { write(d, 3, 100); write(d, 4, 100); deleteRange(t, d, 3, 4, 1) })
	putFile(t, mem, indexFile, stale)
	checkLikeFooters(t, mem)
}

func putFile(t *testing.T, fsys vfs.FS, name string, content []byte) {
	t.Helper()
	f, err := fsys.Create(name, vfs.Buffered)
	must(t, err)
	_, err = f.WriteAt(content, 0)
	must(t, err, f.Sync(), f.Close(), fsys.SyncDir(storeDir))
}

func TestAnIndexFileThatIsNewerThanTheDrive(t *testing.T) {
	older := indexedStore(t)
	newer := older.Crash()
	change(t, noHoles{newer}, func(d *chunkstore.Disk) { // without holes, deletes do not modify the segment files
		deleteRange(t, d, 1, indexedChunks, 5)
		writeMixed(t, d, 100, 110)
		d.AwaitBackground()
		must(t, d.SaveIndex())
	})
	overwrite(t, older, indexFile, readFile(t, newer, indexFile))
	if chunks, _ := checkLikeFooters(t, older); chunks != indexedChunks {
		t.Errorf("%d chunks, want %d", chunks, indexedChunks)
	}
}

// When a chunk is replaced, its old record leaves the index before its tombstone (deletion marker) is written. If
// that write fails, the index file must not keep the next start from finding and deleting the old record.
func TestTheIndexFileHidesNoRecordThatLacksItsTombstone(t *testing.T) {
	for _, inProgress := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			mem := indexedStore(t)
			var failing atomic.Bool
			fail := make(chan struct{})
			d := openDisk(t, crashConfig(&vfs.Fault{FS: noHoles{mem}, Before: func(op vfs.Op) error {
				if failing.Load() && op.Kind == vfs.OpWrite && strings.Contains(op.Name, "tombstones") {
					<-fail
					return syscall.ENOSPC
				}
				return nil
			}}, layout.DriveID{}))
			failing.Store(true)
			id := chunkstoretest.ID(1)
			w, err := d.Replace(t.Context(), id, nil)
			must(t, err)
			must(t, w.WriteBlock(chunkstoretest.Content(id, 100)))
			results := make(chan error, 2)
			go func() { results <- w.Commit() }()
			save := func() { go func() { results <- d.SaveIndex() }() }
			if synctest.Wait(); inProgress {
				save()
				synctest.Wait()
			}
			close(fail)
			if synctest.Wait(); !inProgress {
				save()
			}
			must(t, <-results, <-results, d.Close())

			change(t, noHoles{mem}, func(d *chunkstore.Disk) { must(t, d.Delete(t.Context(), id)) })
			if chunks, _ := checkLikeFooters(t, mem); chunks != indexedChunks-1 {
				t.Errorf("%d chunks, want %d", chunks, indexedChunks-1)
			}
		})
	}
}

func TestTheIndexFileOfABusyDrive(t *testing.T) {
	mem := vfs.NewMem()
	d := openDisk(t, crashConfig(mem, layout.DriveID{}))
	var writers sync.WaitGroup
	for w := range 4 {
		writers.Go(func() {
			for n := w; n < 1600; n += 4 {
				id := chunkstoretest.ID(n)
				err := chunkstoretest.Write(t.Context(), d, id, nil, chunkstoretest.Content(id, 10))
				if n%3 == 0 && n >= 400 {
					err = errors.Join(err, d.Delete(t.Context(), chunkstoretest.ID(n-400)))
				}
				if n%150 == 0 {
					err = errors.Join(err, d.SaveIndex())
				}
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	d.AwaitBackground()
	syncHoles(t, mem)
	if chunks, _ := checkLikeFooters(t, mem); chunks != 1200 {
		t.Errorf("%d chunks, want 1200", chunks)
	}
}

func TestAFailureToWriteTheIndexFile(t *testing.T) {
	for _, tc := range []struct {
		failure failure
		fenced  bool
	}{
		{failure{vfs.OpCreate, "/index", syscall.ENOSPC}, false},
		{failure{vfs.OpWrite, "/index", syscall.ENOSPC}, false},
		{failure{vfs.OpRename, "/index", syscall.ENOSPC}, false},
		{failure{vfs.OpSync, "/index", syscall.EIO}, true},
	} {
		mem, fsys := indexedStore(t), newFaulty()
		fsys.FS = mem
		change(t, fsys, func(d *chunkstore.Disk) {
			fsys.fail.Store(&tc.failure)
			if err := d.SaveIndex(); err == nil || (d.Fenced() != nil) != tc.fenced {
				t.Errorf("%v: error %v, fenced %v", tc.failure, err, d.Fenced())
			}
		})
		if _, err := mem.Stat(indexFile + ".tmp"); err == nil {
			t.Errorf("%v: the unfinished file remains", tc.failure)
		}
		// The previous index file must still be used, even if the failure has fenced the drive (stopped its
		// writes).
		if chunks, read := checkLikeFooters(t, mem); chunks != indexedChunks || read != 1 {
			t.Errorf("%v: %d chunks after reading %d segments", tc.failure, chunks, read)
		}
	}
	cfg := crashConfig(indexedStore(t), layout.DriveID{})
	cfg.ReserveBytes = 1 << 40
	if err := openDisk(t, cfg).SaveIndex(); !errors.Is(err, chunkstore.ErrFull) {
		t.Errorf("with only the reserve free: %v", err)
	}
}

func TestAnUnreadableIndexFileIsIgnored(t *testing.T) {
	fsys := newFaulty()
	fsys.FS = indexedStore(t)
	fsys.fail.Store(&failure{vfs.OpRead, "/index", syscall.EIO})
	if got := openDisk(t, crashConfig(fsys, layout.DriveID{})).Usage().Chunks; got != indexedChunks {
		t.Errorf("%d chunks, want %d", got, indexedChunks)
	}
}

func TestSpaceOfManySegmentsIsReclaimedAfterAStart(t *testing.T) {
	testtier.Gate(t)
	mem := vfs.NewMem()
	fsys := newFaulty()
	fsys.FS = mem
	change(t, fsys, func(d *chunkstore.Disk) {
		writeMixed(t, d, 0, 400)
		fsys.fail.Store(&failure{vfs.OpPunch, "/segments/", syscall.EAGAIN})
		deleteRange(t, d, 4, 400, 5)
	})
	before := allocated(t, mem)
	change(t, mem, func(d *chunkstore.Disk) { d.AwaitBackground() })
	if freed := before - allocated(t, mem); freed < 80*100_000 {
		t.Errorf("%d bytes were freed, want those of 80 chunks", freed)
	}
	chunks, _ := view(t, mem, true)
	if len(chunks) != 320 || strings.Contains(strings.Join(chunks, ""), "false") {
		t.Errorf("the chunks after that: %q", chunks)
	}
}
