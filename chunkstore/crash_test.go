package chunkstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
)

var errCut = errors.New("power cut")

// cutAfter simulates a power cut. It lets n operations change the file system, and fails all later ones that would
// change it.
func cutAfter(fsys vfs.FS, n int) vfs.FS {
	var done atomic.Int64
	return &vfs.Fault{FS: fsys, Before: func(op vfs.Op) error {
		if op.Mutates() && done.Add(1) > int64(n) {
			return errCut
		}
		return nil
	}}
}

// history records which operations of a workload were acknowledged before the power was cut.
type history struct {
	store     layout.DriveID // zero if the store never opened
	content   map[layout.ChunkID][]byte
	committed map[layout.ChunkID]bool // chunks that must exist: the commit was acknowledged, and no delete began
	gone      map[layout.ChunkID]bool // chunks that must not exist: never committed, or the delete was acknowledged
}

// crashSizes are the chunk sizes of the workload. They lie on both sides of eight blocks, above which a chunk is
// written in several pieces, and together they fill several segments of crashSegment bytes.
var crashSizes = []int{1, 5000, layout.BlockSize, 17*layout.BlockSize + 1, 0, 8 * layout.BlockSize, 300, 9 * layout.BlockSize, 6 * layout.BlockSize, 8*layout.BlockSize - 1}

const crashSegment = 1 << 20

func crashConfig(fsys vfs.FS, id layout.DriveID) chunkstore.DiskConfig {
	return chunkstore.DiskConfig{FS: fsys, Dir: storeDir, ID: id, Cluster: testCluster, SegmentBytes: crashSegment}
}

// workload writes, aborts and deletes chunks until an operation fails. It reports whether it ran to completion.
func workload(t *testing.T, fsys vfs.FS) (h history, finished bool) {
	h = history{content: map[layout.ChunkID][]byte{}, committed: map[layout.ChunkID]bool{}, gone: map[layout.ChunkID]bool{}}
	d, err := chunkstore.OpenDisk(crashConfig(fsys, layout.DriveID{}))
	if err != nil {
		return h, false
	}
	defer d.Close()
	h.store = d.ID()
	for n, size := range crashSizes {
		id := chunkstoretest.ID(n)
		h.content[id] = chunkstoretest.Content(id, size)
		h.gone[id] = true
		if n == 3 {
			abortOne(t, d, id, h.content[id])
			continue
		}
		delete(h.gone, id) // from now on the chunk may exist
		if chunkstoretest.Write(t.Context(), d, id, []byte("label"), h.content[id]) != nil {
			return h, false
		}
		h.committed[id] = true
		if n%3 == 2 {
			victim := chunkstoretest.ID(n - 1)
			delete(h.committed, victim)
			if d.Delete(t.Context(), victim) != nil {
				return h, false
			}
			h.gone[victim] = true
		}
	}
	if d.Settle(); d.SaveIndex() != nil {
		return h, false
	}
	// Delete enough chunks that segments become empty or are compacted. The later deletes remove chunks that
	// compaction has moved, whose old segments a crash may bring back.
	for _, n := range []int{5, 8, 0, 2, 6} {
		victim := chunkstoretest.ID(n)
		delete(h.committed, victim)
		if d.Delete(t.Context(), victim) != nil {
			return h, false
		}
		h.gone[victim] = true
		if d.Settle(); n == 0 && d.SaveIndex() != nil {
			return h, false
		}
	}
	return h, true
}

func abortOne(t *testing.T, d *chunkstore.Disk, id layout.ChunkID, content []byte) {
	w, err := d.Create(t.Context(), id, nil)
	if err != nil {
		return
	}
	defer w.Abort()
	for block := range slices.Chunk(append(content, make([]byte, 12*layout.BlockSize)...), layout.BlockSize) {
		if w.WriteBlock(block) != nil {
			return
		}
	}
}

// check opens the store that a crash left in fsys, and compares its content with the history.
func (h history) check(t *testing.T, fsys vfs.FS) {
	t.Helper()
	d, err := chunkstore.OpenDisk(crashConfig(fsys, h.store))
	if err != nil {
		t.Errorf("open after crash: %v", err)
		return
	}
	defer d.Close()
	for id, want := range h.content {
		got, err := chunkstoretest.Read(t.Context(), d, id, 0, -1)
		switch absent := errors.Is(err, chunkstore.ErrNotFound); {
		case h.committed[id] && (err != nil || !bytes.Equal(got, want)):
			t.Errorf("committed chunk %s of %d bytes = %d bytes, %v", id, len(want), len(got), err)
		case h.gone[id] && !absent:
			t.Errorf("chunk %s = %d bytes, %v; want it gone", id, len(got), err)
		case !absent && (err != nil || !bytes.Equal(got, want)):
			t.Errorf("chunk %s of unknown fate = %d bytes, %v; want all %d or none", id, len(got), err, len(want))
		}
	}
	if _, solid := fsys.(noHoles); !solid {
		usage := d.Usage()
		limit := usage.LiveBytes + int64(usage.Segments)*20*vfs.Align // allow for each segment's header, footer and some overhead
		if got := allocated(t, fsys); got > limit {
			t.Errorf("%d bytes are taken after the crash, of them %d live", got, usage.LiveBytes)
		}
	}
	id := chunkstoretest.ID(99)
	if err := chunkstoretest.Write(t.Context(), d, id, nil, []byte("life goes on")); err != nil {
		t.Errorf("write after crash: %v", err)
	}
}

func TestPowerLossAnywhere(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	rng := testrand.New(t)
	for name, drive := range drives {
		t.Run(name, func(t *testing.T) {
			for n := 0; n < 400; n++ {
				mem := vfs.NewMem()
				fsys := cutAfter(drive(mem), n)
				h, finished := workload(t, fsys)
				t.Run(fmt.Sprintf("after %d changes", n), func(t *testing.T) {
					h.check(t, drive(mem.Crash()))
					if _, err := mem.Stat(indexFile); err == nil {
						checkLikeFooters(t, mem.CrashKeeping(rand.New(rand.NewPCG(rng.Uint64(), 0))))
					}
					for range 2 {
						h.check(t, drive(mem.CrashKeeping(rand.New(rand.NewPCG(rng.Uint64(), 0)))))
					}
				})
				if finished {
					if n < 50 {
						t.Errorf("the workload made only %d changes", n)
					}
					return
				}
			}
			t.Error("the workload never got through")
		})
	}
}

// TestVisibleIsDurable simulates a process crash, which keeps unsynced data, at every point of the workload. Every
// chunk that the restarted store lists must then survive a power loss.
func TestVisibleIsDurable(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	t.Parallel()
	t.Run("with free space", func(t *testing.T) { checkVisibleIsDurable(t, nil) })
	// Writing a segment's footer at startup also syncs the segment, which would hide a missing sync. A full drive
	// has no space for the footer.
	t.Run("full drive", func(t *testing.T) { checkVisibleIsDurable(t, &failure{vfs.OpWrite, "/segments/", syscall.ENOSPC}) })
}

func checkVisibleIsDurable(t *testing.T, afterRestart *failure) {
	for n := 0; n < 400; n++ {
		mem := vfs.NewMem()
		fsys := cutAfter(mem, n)
		h, finished := workload(t, fsys)
		visible := history{store: h.store, content: h.content, committed: map[layout.ChunkID]bool{}}
		restarted := newFaulty()
		restarted.FS = mem
		restarted.fail.Store(afterRestart)
		d, err := chunkstore.OpenDisk(crashConfig(restarted, layout.DriveID{}))
		if err != nil {
			t.Fatalf("open after %d changes: %v", n, err)
		}
		infos, err := d.List(t.Context(), layout.ChunkID{}, 100)
		if err != nil {
			t.Fatal(err)
		}
		for _, info := range infos {
			visible.committed[info.ID] = true
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		visible.check(t, mem.Crash())
		if finished {
			return
		}
	}
	t.Error("the workload never got through")
}

// TestACrashLeavesLittleToRead counts the reads needed to open a store after a crash. A growing segment contains
// interim footers, which list its chunks, so only the data after the last of them should be scanned.
func TestACrashLeavesLittleToRead(t *testing.T) {
	testtier.Gate(t)
	const chunks, size = 100, 100_000
	mem := vfs.NewMem()
	config := chunkstore.DiskConfig{FS: mem, Dir: storeDir, SegmentBytes: 16 << 20}
	d := openDisk(t, config)
	for n := range chunks {
		id := chunkstoretest.ID(n)
		if err := chunkstoretest.Write(t.Context(), d, id, nil, chunkstoretest.Content(id, size)); err != nil {
			t.Fatal(err)
		}
	}
	var reads atomic.Int64
	config.FS = &vfs.Fault{FS: mem.Crash(), Before: func(op vfs.Op) error {
		if op.Kind == vfs.OpRead {
			reads.Add(1)
		}
		return nil
	}}
	d = openDisk(t, config)
	if n := reads.Load(); n > chunks/2 {
		t.Errorf("it took %d reads to find %d chunks", n, chunks)
	}
	for n := range chunks {
		id := chunkstoretest.ID(n)
		checkContent(t, d, id, string(chunkstoretest.Content(id, size)))
	}
}
