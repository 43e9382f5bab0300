package peer_test

import (
	"bytes"
	"errors"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/vfs"
)

// badSector is a place on a drive, recognized by its content.
type badSector struct {
	content []byte
	silent  bool // reads return wrong bytes instead of an error
	hits    atomic.Int64
}

type wornFS struct {
	vfs.FS
	bad   atomic.Pointer[badSector]
	reads atomic.Int64
}

type wornFile struct {
	vfs.File
	fs *wornFS
}

func (w *wornFS) OpenWrite(name string) (vfs.File, error) {
	f, err := w.FS.OpenWrite(name)
	return wornFile{f, w}, err
}

func (f wornFile) ReadAt(b []byte, offset int64) (int, error) {
	f.fs.reads.Add(1)
	n, err := f.File.ReadAt(b, offset)
	bad := f.fs.bad.Load()
	if bad == nil || !bytes.Contains(b[:n], bad.content) {
		return n, err
	}
	bad.hits.Add(1)
	if !bad.silent {
		return 0, syscall.EIO
	}
	b[bytes.Index(b, bad.content)]++
	return n, err
}

func TestBlocksAreReadTogetherAndFailAlone(t *testing.T) {
	const blocks = 12
	fsys := &wornFS{FS: vfs.NewMem()}
	d, err := chunkstore.OpenDisk(chunkstore.DiskConfig{FS: fsys, Dir: "/store", Cluster: testCluster})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	id, content := chunkstoretest.ID(1), make([]byte, blocks*layout.BlockSize-100)
	random := testrand.New(t)
	for i := range content {
		content[i] = byte(random.Uint32())
	}
	if err := chunkstoretest.Write(t.Context(), d, id, nil, content); err != nil {
		t.Fatal(err)
	}
	drive := remote(t, d, true)
	read := func(first int) ([]byte, error) {
		return chunkstoretest.ReadRuns(t.Context(), drive, id, int64(first), -1, 4)
	}

	fsys.reads.Store(0)
	if got, err := read(0); err != nil || !bytes.Equal(got, content) || fsys.reads.Load() > blocks/4 {
		t.Fatalf("got %d bytes with %d reads: %v", len(got), fsys.reads.Load(), err)
	}
	for _, silent := range []bool{false, true} {
		for block := range blocks {
			start := block * layout.BlockSize
			bad := &badSector{content: content[start:][:512], silent: silent}
			fsys.bad.Store(bad)
			if got, err := read(0); !errors.Is(err, chunkstore.ErrCorrupt) || !bytes.Equal(got, content[:start]) {
				t.Errorf("before block %d, silent %t: got %d bytes: %v", block, silent, len(got), err)
			}
			if got, err := read(block + 1); err != nil || !bytes.Equal(got, content[min(start+layout.BlockSize, len(content)):]) {
				t.Errorf("after block %d, silent %t: got %d bytes: %v", block, silent, len(got), err)
			}
			if hits := bad.hits.Load(); !silent && hits > 2 {
				t.Errorf("the drive failed %d times at block %d", hits, block)
			}
		}
	}
}

func TestFirstBlocksSkipADamagedChunk(t *testing.T) {
	fsys := &wornFS{FS: vfs.NewMem()}
	d, err := chunkstore.OpenDisk(chunkstore.DiskConfig{FS: fsys, Dir: "/store", Cluster: testCluster})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	ids := make([]layout.ChunkID, chunkstore.MaxFirstBlocks)
	for i := range ids {
		ids[i] = chunkstoretest.ID(i + 1)
		if err := chunkstoretest.Write(t.Context(), d, ids[i], nil, chunkstoretest.Content(ids[i], 3000)); err != nil {
			t.Fatal(err)
		}
	}
	const damaged = 70
	for _, drive := range []chunkstore.Store{d, remote(t, d, true)} {
		for _, silent := range []bool{false, true} {
			fsys.bad.Store(&badSector{content: chunkstoretest.Content(ids[damaged], 3000), silent: silent})
			found := 0
			chunkstore.ReadFirstBlocks(t.Context(), drive, ids, make([]byte, layout.BlockBufferSize), func(i int, block []byte) {
				if found++; i == damaged || !bytes.Equal(block, chunkstoretest.Content(ids[i], 3000)) {
					t.Errorf("chunk %d arrived although it is damaged, or with wrong bytes", i)
				}
			})
			if found != len(ids)-1 {
				t.Errorf("%T, silent %t: %d of %d chunks arrived", drive, silent, found, len(ids))
			}
		}
	}
}
