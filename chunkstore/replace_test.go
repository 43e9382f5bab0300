package chunkstore_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/vfs"
)

// replaceChunk replaces the content of an existing chunk.
func replaceChunk(t *testing.T, d *chunkstore.Disk, id layout.ChunkID, content []byte) error {
	w, err := d.Replace(t.Context(), id, []byte("new"))
	if err != nil {
		return err
	}
	defer w.Abort()
	for block := range slices.Chunk(content, layout.BlockSize) {
		if err := w.WriteBlock(block); err != nil {
			return err
		}
	}
	return w.Commit()
}

// A power loss at any step of a replacement must leave either the old or the new chunk. Once Commit has returned,
// it must leave the new one. Once the chunk has been deleted, it must leave neither.
func TestReplaceSurvivesPowerLoss(t *testing.T) {
	rng := testrand.New(t)
	for _, size := range []int{5000, 9*layout.BlockSize + 1} {
		base, id := vfs.NewMem(), chunkstoretest.ID(1)
		before, after := chunkstoretest.Content(id, size), chunkstoretest.Content(chunkstoretest.ID(2), size)
		d, err := chunkstore.OpenDisk(crashConfig(base, layout.DriveID{}))
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(chunkstoretest.Write(t.Context(), d, id, []byte("old"), before), d.Close()); err != nil {
			t.Fatal(err)
		}
		for n, finished := 0, false; !finished; n++ {
			mem := base.Crash()
			replaced, deleting := false, false
			if d, err := chunkstore.OpenDisk(crashConfig(cutAfter(mem, n), layout.DriveID{})); err == nil {
				replaced = replaceChunk(t, d, id, after) == nil
				deleting = replaced
				finished = replaced && d.Delete(t.Context(), id) == nil
				d.Close()
			}
			for _, left := range []vfs.FS{mem.Crash(), mem.CrashKeeping(rng)} {
				d, err := chunkstore.OpenDisk(crashConfig(left, layout.DriveID{}))
				if err != nil {
					t.Fatalf("open after %d changes: %v", n, err)
				}
				got, err := chunkstoretest.Read(t.Context(), d, id, 0, -1)
				isOld, isNew, isGone := err == nil && bytes.Equal(got, before), err == nil && bytes.Equal(got, after), errors.Is(err, chunkstore.ErrNotFound)
				ok := isOld || isNew
				switch {
				case finished:
					ok = isGone
				case deleting:
					ok = isNew || isGone
				}
				if !ok {
					t.Errorf("%d bytes, after %d changes, replaced: %t: old %t, new %t, gone %t, %v", size, n, replaced, isOld, isNew, isGone, err)
				}
				if err := d.Close(); err != nil {
					t.Error(err)
				}
			}
		}
	}
}

// The tombstone (deletion marker) of a replaced chunk cannot be written, because the drive is full. The store must
// write it later. Otherwise, deleting the new chunk would bring back the old one at the next start.
func TestReplacedChunkDoesNotComeBack(t *testing.T) {
	mem, id := vfs.NewMem(), chunkstoretest.ID(1)
	var full atomic.Bool
	fsys := &vfs.Fault{FS: mem, Before: func(op vfs.Op) error {
		if full.Load() && op.Mutates() && strings.Contains(op.Name, "tombstones") {
			return syscall.ENOSPC
		}
		return nil
	}}
	d := openDisk(t, crashConfig(fsys, layout.DriveID{}))
	if err := chunkstoretest.Write(t.Context(), d, id, nil, []byte("old")); err != nil {
		t.Fatal(err)
	}
	full.Store(true)
	if err := replaceChunk(t, d, id, []byte("new")); err != nil {
		t.Fatal(err)
	}
	if err := d.Delete(t.Context(), id); !errors.Is(err, chunkstore.ErrFull) {
		t.Fatalf("Delete without space for a tombstone = %v", err)
	}
	if got, err := chunkstoretest.Read(t.Context(), d, id, 0, -1); err != nil || string(got) != "new" {
		t.Fatalf("the chunk is %q, %v", got, err)
	}
	full.Store(false)
	if err := d.Delete(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	again := openDisk(t, crashConfig(mem.Crash(), layout.DriveID{}))
	if info, err := again.Stat(t.Context(), id); !errors.Is(err, chunkstore.ErrNotFound) {
		t.Errorf("after a restart: %+v, %v", info, err)
	}
}

// Stat must report damage to a chunk's header, its label, or its table of block positions. Otherwise the damage
// would go unnoticed until a restart depends on them.
func TestDamageBesideTheBlocksShowsInStat(t *testing.T) {
	rng := testrand.New(t)
	mem, id := vfs.NewMem(), chunkstoretest.ID(1)
	d := openMem(t, mem)
	label := []byte("a label that is nowhere else")
	if err := chunkstoretest.Write(t.Context(), d, id, label, chunkstoretest.Content(id, 17*layout.BlockSize)); err != nil {
		t.Fatal(err)
	}
	name := segmentFiles(t, mem)[0]
	file := readFile(t, mem, name)
	at := bytes.Index(file, label)
	const header, sum, table = 64, 4, 2 * 8
	for what, span := range map[string][2]int{
		"table": {at - sum - table, at}, "label": {at, at + len(label) + sum}, "header": {at + len(label) + sum, at + len(label) + sum + header},
	} {
		for range 20 {
			spoiled := bytes.Clone(file)
			spoiled[span[0]+rng.IntN(span[1]-span[0])] ^= 1 << rng.IntN(8)
			overwrite(t, mem, name, spoiled)
			if info, err := d.Stat(t.Context(), id); !errors.Is(err, chunkstore.ErrCorrupt) {
				t.Errorf("the %s is damaged: Stat = %+v, %v", what, info, err)
			}
		}
	}
	overwrite(t, mem, name, file)
	if _, err := d.Stat(t.Context(), id); err != nil {
		t.Error(err)
	}
}

// A crash after a replacement is committed, but before the old copy has its tombstone, leaves two records (stored
// copies) of the chunk. The next start must write the tombstone for the old one. If it chose the new one, the
// start after that would lose the chunk.
func TestAnInterruptedReplacementSurvivesSeveralStarts(t *testing.T) {
	for _, size := range []int{5000, 9*layout.BlockSize + 1} {
		mem, id := vfs.NewMem(), chunkstoretest.ID(1)
		var full atomic.Bool
		d := openDisk(t, crashConfig(&vfs.Fault{FS: mem, Before: func(op vfs.Op) error {
			if full.Load() && op.Mutates() && strings.Contains(op.Name, "tombstones") {
				return syscall.ENOSPC
			}
			return nil
		}}, layout.DriveID{}))
		if err := chunkstoretest.Write(t.Context(), d, id, nil, chunkstoretest.Content(id, size)); err != nil {
			t.Fatal(err)
		}
		full.Store(true)
		var last []byte
		for n := range 2 {
			last = chunkstoretest.Content(chunkstoretest.ID(2+n), size)
			if err := replaceChunk(t, d, id, last); err != nil {
				t.Fatal(err)
			}
		}
		for start := 1; start <= 3; start++ {
			mem = mem.Crash()
			d = openDisk(t, crashConfig(mem, layout.DriveID{}))
			if got, err := chunkstoretest.Read(t.Context(), d, id, 0, -1); err != nil || !bytes.Equal(got, last) {
				t.Fatalf("%d bytes, start %d: the chunk is not the last replacement (%v)", size, start, err)
			}
		}
		if err := d.Delete(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		if u := openDisk(t, crashConfig(mem.Crash(), layout.DriveID{})).Usage(); u.Chunks != 0 {
			t.Errorf("%d bytes: an old record came back after the delete", size)
		}
	}
}
