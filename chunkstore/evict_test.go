package chunkstore_test

import (
	"testing"

	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/vfs"
)

func (f spinningFile) Evict(start, end int64) {
	f.note(func(d *spinningDrive) { d.evicted += end - start })
}

func TestEvictCoversOnlyItsChunk(t *testing.T) {
	const size = 5*mib + 200_000
	for _, budget := range []int64{0, 64 * mib} { // without memory, the pieces of the chunks alternate
		d, drive := openSpinning(t, vfs.NewMem(), &testBudget{limit: budget})
		for _, w := range writeInTurns(t, d, 2, size) {
			if err := w.Commit(); err != nil {
				t.Fatal(err)
			}
		}
		d.Evict(chunkstoretest.ID(0))
		d.Evict(chunkstoretest.ID(2)) // absent
		if drive.evicted < size || drive.evicted > size*102/100 {
			t.Errorf("with a budget of %d: evicted %d bytes for a chunk of %d", budget, drive.evicted, size)
		}
	}
}
