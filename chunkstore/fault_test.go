package chunkstore_test

import (
	"bytes"
	"errors"
	"io/fs"
	"slices"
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

// faulty is an in-memory file system on which the operations that match fail return an error.
type faulty struct {
	vfs.Fault
	fail atomic.Pointer[failure]
}

type failure struct {
	kind vfs.OpKind
	name string // substring of the file name; "" matches any file
	err  error
}

func newFaulty() *faulty {
	f := &faulty{Fault: vfs.Fault{FS: vfs.NewMem()}}
	f.Before = func(op vfs.Op) error {
		if fail := f.fail.Load(); fail != nil && fail.kind == op.Kind && strings.Contains(op.Name, fail.name) {
			return fail.err
		}
		return nil
	}
	return f
}

func TestWriteFaults(t *testing.T) {
	long := chunkstoretest.Content(chunkstoretest.ID(0), 9*layout.BlockSize)
	for _, tc := range []struct {
		name    string
		failure failure
		content []byte
		want    error
		fences  bool
	}{
		{"sync", failure{vfs.OpSync, "/segments/", syscall.EIO}, long, chunkstore.ErrFenced, true},
		{"sync, no space", failure{vfs.OpSync, "/segments/", syscall.ENOSPC}, nil, chunkstore.ErrFenced, true},
		{"write, broken drive", failure{vfs.OpWrite, "/segments/", syscall.EIO}, long, chunkstore.ErrFenced, true},
		{"write, read-only drive", failure{vfs.OpWrite, "/segments/", syscall.EROFS}, nil, chunkstore.ErrFenced, true},
		{"write, no space", failure{vfs.OpWrite, "/segments/", syscall.ENOSPC}, long, chunkstore.ErrFull, false},
		{"write, quota", failure{vfs.OpWrite, "/segments/", syscall.EDQUOT}, nil, chunkstore.ErrFull, false},
		{"write, odd failure", failure{vfs.OpWrite, "/segments/", syscall.ENXIO}, nil, chunkstore.ErrUnavailable, false},
		{"new segment, no space", failure{vfs.OpCreate, "/segments/", syscall.ENOSPC}, long, chunkstore.ErrFull, false},
		{"new segment, too many open files", failure{vfs.OpCreate, "/segments/", syscall.EMFILE}, long, chunkstore.ErrUnavailable, false},
		{"new segment, read-only drive", failure{vfs.OpCreate, "/segments/", syscall.EROFS}, long, chunkstore.ErrFenced, true},
		{"sync of the directory", failure{vfs.OpSyncDir, "/segments", syscall.EIO}, long, chunkstore.ErrFenced, true},
		{"sync of the directory, too many open files", failure{vfs.OpSyncDir, "/segments", syscall.EMFILE}, long, chunkstore.ErrUnavailable, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fsys := newFaulty()
			var notified atomic.Int32
			cfg := chunkstore.DiskConfig{FS: fsys, Dir: storeDir, OnFence: func(error) { notified.Add(1) }}
			d := openDisk(t, cfg)
			old := chunkstoretest.ID(50)
			if err := chunkstoretest.Write(t.Context(), d, old, nil, []byte("old")); err != nil {
				t.Fatal(err)
			}
			fsys.fail.Store(&tc.failure)
			victim := chunkstoretest.ID(0)
			err := chunkstoretest.Write(t.Context(), d, victim, nil, tc.content)
			if !errors.Is(err, tc.want) {
				t.Errorf("write = %v, want %v", err, tc.want)
			}
			fsys.fail.Store(nil)
			checkAbsent(t, d, victim)
			checkContent(t, d, old, "old")
			if fenced := d.Fenced() != nil; fenced != tc.fences || (notified.Load() == 1) != tc.fences {
				t.Fatalf("Fenced = %v, OnFence called %d times; want fenced: %t", d.Fenced(), notified.Load(), tc.fences)
			}
			if tc.fences {
				checkFenced(t, d, old)
				if err := d.Close(); err != nil {
					t.Fatal(err)
				}
				d = openDisk(t, cfg)
				checkFenced(t, d, old)
				return
			}
			if err := chunkstoretest.Write(t.Context(), d, victim, nil, []byte("new")); err != nil {
				t.Errorf("write after the fault = %v", err)
			}
		})
	}
}

func checkAbsent(t *testing.T, d *chunkstore.Disk, id layout.ChunkID) {
	t.Helper()
	if _, err := d.Stat(t.Context(), id); !errors.Is(err, chunkstore.ErrNotFound) {
		t.Errorf("Stat = %v, want %v", err, chunkstore.ErrNotFound)
	}
}

func checkContent(t *testing.T, d *chunkstore.Disk, id layout.ChunkID, want string) {
	t.Helper()
	if got, err := chunkstoretest.Read(t.Context(), d, id, 0, -1); err != nil || string(got) != want {
		t.Errorf("Read = %q, %v; want %q", got, err, want)
	}
}

// checkFenced checks that a store is fenced: it refuses every change, but still serves reads.
func checkFenced(t *testing.T, d *chunkstore.Disk, old layout.ChunkID) {
	t.Helper()
	err := chunkstoretest.Write(t.Context(), d, chunkstoretest.ID(60), nil, nil)
	for call, err := range map[string]error{"Fenced": d.Fenced(), "Create": err, "Delete": d.Delete(t.Context(), old)} {
		if !errors.Is(err, chunkstore.ErrFenced) {
			t.Errorf("%s = %v, want %v", call, err, chunkstore.ErrFenced)
		}
	}
	checkContent(t, d, old, "old")
}

func TestFenceStopsWritersUnderWay(t *testing.T) {
	fsys := newFaulty()
	d := openMem(t, fsys)
	w, err := d.Create(t.Context(), chunkstoretest.ID(1), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Abort()
	fsys.fail.Store(&failure{vfs.OpSync, "/segments/", syscall.EIO})
	if err := chunkstoretest.Write(t.Context(), d, chunkstoretest.ID(2), nil, nil); !errors.Is(err, chunkstore.ErrFenced) {
		t.Fatalf("write = %v", err)
	}
	fsys.fail.Store(nil)
	if err := w.Commit(); !errors.Is(err, chunkstore.ErrFenced) {
		t.Errorf("Commit = %v, want %v", err, chunkstore.ErrFenced)
	}
	checkAbsent(t, d, chunkstoretest.ID(1))
}

func TestDeleteFaults(t *testing.T) {
	for _, tc := range []struct {
		name    string
		failure failure
		want    error
		fences  bool
	}{
		{"sync", failure{vfs.OpSync, "/tombstones", syscall.EIO}, chunkstore.ErrFenced, true},
		{"write, broken drive", failure{vfs.OpWrite, "/tombstones", syscall.EIO}, chunkstore.ErrFenced, true},
		{"write, no space", failure{vfs.OpWrite, "/tombstones", syscall.ENOSPC}, chunkstore.ErrFull, false},
		{"hole", failure{vfs.OpPunch, "/segments/", syscall.EIO}, nil, false},
		{"hole, impossible", failure{vfs.OpPunch, "/segments/", errors.ErrUnsupported}, nil, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fsys := newFaulty()
			d := openMem(t, fsys)
			id, old := chunkstoretest.ID(1), chunkstoretest.ID(2)
			for _, id := range []layout.ChunkID{id, old} {
				if err := chunkstoretest.Write(t.Context(), d, id, nil, []byte("old")); err != nil {
					t.Fatal(err)
				}
			}
			fsys.fail.Store(&tc.failure)
			err := d.Delete(t.Context(), id)
			if fenced := d.Fenced() != nil; !errors.Is(err, tc.want) || fenced != tc.fences {
				t.Errorf("Delete = %v, want %v; Fenced = %v, want %t", err, tc.want, d.Fenced(), tc.fences)
			}
			fsys.fail.Store(nil)
			if err == nil {
				checkAbsent(t, d, id)
			} else {
				checkContent(t, d, id, "old")
			}
			checkContent(t, d, old, "old")
		})
	}
}

func TestReadFaults(t *testing.T) {
	for _, tc := range []struct {
		name    string
		failure failure
		want    error
	}{
		{"unreadable sector", failure{vfs.OpRead, "/segments/", syscall.EIO}, chunkstore.ErrCorrupt},
		{"too many open files", failure{vfs.OpOpen, "/segments/", syscall.EMFILE}, chunkstore.ErrUnavailable},
		{"no permission", failure{vfs.OpOpen, "/segments/", syscall.EACCES}, chunkstore.ErrUnavailable},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fsys := newFaulty()
			d := openMem(t, fsys)
			id := chunkstoretest.ID(1)
			if err := chunkstoretest.Write(t.Context(), d, id, nil, []byte("x")); err != nil {
				t.Fatal(err)
			}
			fsys.fail.Store(&tc.failure)
			_, err := chunkstoretest.Read(t.Context(), d, id, 0, -1)
			if !errors.Is(err, tc.want) || errors.Is(err, chunkstore.ErrNotFound) {
				t.Errorf("Read = %v, want %v", err, tc.want)
			}
			if d.Fenced() != nil {
				t.Errorf("Fenced = %v; a read never fences", d.Fenced())
			}
		})
	}
}

func TestVanishedDriveIsNotAnAbsentChunk(t *testing.T) {
	fsys := vfs.NewMem()
	d := openMem(t, fsys)
	if err := fsys.Remove(storeDir + "/store"); err != nil {
		t.Fatal(err)
	}
	_, err := d.Stat(t.Context(), chunkstoretest.ID(1))
	if !errors.Is(err, chunkstore.ErrUnavailable) || errors.Is(err, chunkstore.ErrNotFound) {
		t.Errorf("Stat = %v, want %v", err, chunkstore.ErrUnavailable)
	}
}

// filling is a file system that reports almost no free space while full is set.
type filling struct {
	vfs.FS
	full atomic.Bool
}

func (f *filling) Space(name string) (vfs.Space, error) {
	if f.full.Load() {
		return vfs.Space{Capacity: 1 << 40, Free: 1}, nil
	}
	return f.FS.Space(name)
}

// TestALongChunkKeepsTheReserve checks that a write fails with ErrFull if the drive fills up after the write has
// begun.
func TestALongChunkKeepsTheReserve(t *testing.T) {
	fsys := &filling{FS: vfs.NewMem()}
	d := openDisk(t, chunkstore.DiskConfig{FS: fsys, Dir: storeDir, ReserveBytes: 1})
	long, err := d.Create(t.Context(), chunkstoretest.ID(1), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer long.Abort()
	fsys.full.Store(true)
	for ; err == nil; time.Sleep(time.Millisecond) { // wait until the store's cached free space has expired
		var short chunkstore.Writer
		if short, err = d.Create(t.Context(), chunkstoretest.ID(2), nil); err == nil {
			short.Abort()
		}
	}
	for blocks := 0; ; blocks++ {
		if err = long.WriteBlock(make([]byte, layout.BlockSize)); err != nil || blocks > 100 {
			break
		}
	}
	if !errors.Is(err, chunkstore.ErrFull) || d.Fenced() != nil {
		t.Errorf("100 blocks on a full drive: %v, want %v; fenced: %v", err, chunkstore.ErrFull, d.Fenced())
	}
}

func TestReserveIsKept(t *testing.T) {
	d := openDisk(t, chunkstore.DiskConfig{FS: vfs.NewMem(), Dir: storeDir, ReserveBytes: 1 << 62})
	if space, err := d.Space(); err != nil || space.FreeBytes != 0 || space.CapacityBytes == 0 {
		t.Errorf("Space = %+v, %v", space, err)
	}
	if _, err := d.Create(t.Context(), chunkstoretest.ID(1), nil); !errors.Is(err, chunkstore.ErrFull) {
		t.Errorf("Create = %v, want %v", err, chunkstore.ErrFull)
	}
}

// TestDeletesFreeSpace deletes all chunks. The space of each chunk must be freed immediately, and each segment
// file must be removed once it is empty and no longer growing.
func TestDeletesFreeSpace(t *testing.T) {
	fsys := vfs.NewMem()
	d := openDisk(t, chunkstore.DiskConfig{FS: fsys, Dir: storeDir, SegmentBytes: crashSegment})
	var ids []layout.ChunkID
	for n := range 40 {
		ids = append(ids, chunkstoretest.ID(n))
		if err := chunkstoretest.Write(t.Context(), d, ids[n], nil, chunkstoretest.Content(ids[n], n*20_000)); err != nil {
			t.Fatal(err)
		}
	}
	full := d.Usage()
	if full.Chunks != len(ids) || full.LiveBytes < 39*20*20_000 || full.Segments < 10 {
		t.Errorf("Usage = %+v", full)
	}
	for n, id := range slices.Backward(ids) {
		if err := d.Delete(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		if n == len(ids)/2 {
			if got := allocated(t, fsys); got > full.LiveBytes/2 {
				t.Errorf("%d of %d bytes are taken when the longer half of the chunks is gone", got, full.LiveBytes)
			}
		}
	}
	if got := d.Usage(); got.Chunks != 0 || got.LiveBytes != 0 {
		t.Errorf("Usage = %+v, want nothing", got)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	if entries, err := fsys.ReadDir(storeDir + "/segments"); err != nil || len(entries) > 0 {
		t.Errorf("segments left: %v, %v", entries, err)
	}
}

// Segment files are preallocated in steps that grow with the amount of data in the store. An empty store therefore
// uses little space, and a full one needs few allocations.
func TestPreallocationGrowsWithTheStore(t *testing.T) {
	fsys := vfs.NewMem()
	d := openDisk(t, chunkstore.DiskConfig{FS: directDrive{fsys}, Dir: storeDir})
	for n, step := range []struct{ write, want int }{
		{100, 1 << 20},       // the segment for short chunks starts with 1 MiB
		{20 << 20, 33 << 20}, // the segment for long chunks doubles from 1 to 32 MiB
		{510 << 10, 33 << 20},
		{510 << 10, 49 << 20}, // the first segment outgrows its 1 MiB, and gets the largest step of 16 MiB
	} {
		id := chunkstoretest.ID(n)
		if err := chunkstoretest.Write(t.Context(), d, id, nil, chunkstoretest.Content(id, step.write)); err != nil {
			t.Fatal(err)
		}
		var taken int64
		for _, name := range []string{"00000001.segment", "00000002.segment"} {
			if info, err := fsys.Stat(storeDir + "/segments/" + name); err == nil {
				taken += info.Size
			}
		}
		if taken != int64(step.want) {
			t.Errorf("after chunk %d, of %d bytes, the segments are %d bytes long, want %d", n, step.write, taken, step.want)
		}
	}
}

// allocated returns the space that all segment files occupy on the drive.
func allocated(t *testing.T, fsys vfs.FS) (total int64) {
	t.Helper()
	entries, err := fsys.ReadDir(storeDir + "/segments")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		info, err := fsys.Stat(storeDir + "/segments/" + e.Name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // the file may have been removed since ReadDir
			t.Fatal(err)
		}
		total += info.Allocated
	}
	return total
}

// Creating a store on a full drive fails with ErrFull, and succeeds once there is free space.
func TestAFullDriveTakesNoNewStore(t *testing.T) {
	fsys := newFaulty()
	fsys.fail.Store(&failure{vfs.OpWrite, "/tombstones", syscall.ENOSPC})
	cfg := chunkstore.DiskConfig{FS: fsys, Dir: storeDir, Cluster: layout.ClusterID{1}}
	if _, err := chunkstore.OpenDisk(cfg); !errors.Is(err, chunkstore.ErrFull) {
		t.Errorf("OpenDisk = %v, want %v", err, chunkstore.ErrFull)
	}
	fsys.fail.Store(nil)
	d, err := chunkstore.OpenDisk(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := d.Close(); err != nil {
		t.Error(err)
	}
}

// Compaction on a full drive cannot copy the live chunks of a segment, so their old copies must stay.
func TestAFailedCompactionKeepsTheChunks(t *testing.T) {
	const chunks, size = 100, 60_000
	fsys := newFaulty()
	fsys.FS = noHoles{vfs.NewMem()}
	cfg := crashConfig(fsys, layout.DriveID{})
	d := openDisk(t, cfg)
	ids := writeChunks(t, d, 0, chunks, size)
	d.Settle()
	fsys.fail.Store(&failure{vfs.OpWrite, "/segments/", syscall.ENOSPC})
	var kept []layout.ChunkID
	for n, id := range ids {
		if n%10 == 0 {
			kept = append(kept, id)
		} else if err := d.Delete(t.Context(), id); err != nil {
			t.Fatal(err)
		}
	}
	d.Settle()
	fsys.fail.Store(nil)
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = openDisk(t, cfg)
	for _, id := range kept {
		if got, err := chunkstoretest.Read(t.Context(), d, id, 0, -1); err != nil || !bytes.Equal(got, chunkstoretest.Content(id, size)) {
			t.Errorf("chunk %s after a restart: %d bytes, %v", id, len(got), err)
		}
	}
}
