package chunkstore_test

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
)

// writeChunks writes the chunks numbered from first up to but not including end.
func writeChunks(t *testing.T, d *chunkstore.Disk, first, end, size int) (ids []layout.ChunkID) {
	t.Helper()
	for n := first; n < end; n++ {
		id := chunkstoretest.ID(n)
		if err := chunkstoretest.Write(t.Context(), d, id, nil, chunkstoretest.Content(id, size)); err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	return ids
}

// Two concurrent calls delete the same chunks in opposite orders. Each chunk must be deleted exactly once and stay
// deleted after a restart. The other chunks must be intact, and the space must be freed.
func TestDeleteAll(t *testing.T) {
	testtier.Gate(t)
	for name, drive := range drives {
		t.Run(name, func(t *testing.T) {
			fsys := drive(vfs.NewMem())
			d := openDisk(t, crashConfig(fsys, layout.DriveID{}))
			const size = 6000
			var doomed, kept []layout.ChunkID
			for n, id := range writeChunks(t, d, 0, 700, size) {
				if n%10 == 0 {
					kept = append(kept, id)
				} else {
					doomed = append(doomed, id)
				}
			}
			doomed = append(doomed, writeChunks(t, d, 700, 702, 1<<20+size)...)
			reversed := slices.Clone(doomed)
			slices.Reverse(reversed)
			var deleted atomic.Int64
			var calls sync.WaitGroup
			for _, ids := range [][]layout.ChunkID{doomed, reversed} {
				calls.Go(func() {
					for _, err := range d.DeleteAll(t.Context(), ids) {
						if err == nil {
							deleted.Add(1)
						} else if !errors.Is(err, chunkstore.ErrNotFound) {
							t.Error(err)
						}
					}
				})
			}
			calls.Wait()
			d.Settle()
			if got, limit := allocated(t, fsys), 2*d.Usage().LiveBytes+3*crashSegment; int(deleted.Load()) != len(doomed) || got > limit {
				t.Errorf("%d of %d chunks were deleted; %d bytes are taken, want at most %d", deleted.Load(), len(doomed), got, limit)
			}
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
			d = openDisk(t, crashConfig(fsys, layout.DriveID{}))
			for _, id := range doomed {
				checkAbsent(t, d, id)
			}
			for _, id := range kept {
				checkContent(t, d, id, string(chunkstoretest.Content(id, size)))
			}
		})
	}
}

// On a file system that cannot punch holes, chunks are deleted from a segment file while it is still growing. The
// segment must be compacted once it is full (sealed), even though no later delete affects it.
func TestASegmentThatIsSparseWhenSealedIsCompacted(t *testing.T) {
	fsys := noHoles{vfs.NewMem()}
	d := openDisk(t, crashConfig(fsys, layout.DriveID{}))
	for n := range 200 {
		id := writeChunks(t, d, n, n+1, 60_000)[0]
		if n%10 != 0 {
			if err := d.Delete(t.Context(), id); err != nil {
				t.Fatal(err)
			}
		}
		d.Settle()
	}
	live := d.Usage().LiveBytes
	if got, limit := allocated(t, fsys), 2*live+2*crashSegment; got > limit {
		t.Errorf("%d bytes are taken for %d live ones, want at most %d", got, live, limit)
	}
}
