package chunkstore_test

import (
	"bytes"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// The first sector of a segment file holds both copies of its header. If the segment is sealed, which means that
// it ends with a footer that lists its chunks, the chunks must stay readable without that sector.
func TestASealedSegmentSurvivesTheLossOfItsFirstSector(t *testing.T) {
	fsys, contents, _ := damagedStore(t)
	for _, name := range segmentFiles(t, fsys) {
		file := readFile(t, fsys, name)
		copy(file, bytes.Repeat([]byte{0xff}, 4096))
		overwrite(t, fsys, name, file)
	}
	for range 2 { // twice, because the first open may compact the segments
		d, err := chunkstore.OpenDisk(crashConfig(fsys, layout.StoreID{}))
		if err != nil {
			t.Fatal(err)
		}
		checkNeverWrong(t, d, contents, "without headers")
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
