package chunkstore_test

import (
	"bytes"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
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
		d, err := chunkstore.OpenDisk(crashConfig(fsys, layout.DriveID{}))
		if err != nil {
			t.Fatal(err)
		}
		checkNeverWrong(t, d, contents, "without headers")
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAnUnsealedSegmentSurvivesTheLossOfItsFirstSector(t *testing.T) {
	_, crashed, l := sweptDrive(t)
	for _, name := range segmentFiles(t, crashed) {
		file := readFile(t, crashed, name)
		clear(file[:4096])
		overwrite(t, crashed, name, file)
	}
	for range 2 { // the second time, they are sealed
		d := openSwept(t, crashed)
		l.check(t, d)
		must(t, d.Close())
	}
}

func TestARecordInClientDataIsNotTakenForAChunk(t *testing.T) {
	other, mem := vfs.NewMem(), vfs.NewMem()
	must(t, ledger{}.write(t, openSwept(t, other), 1, 100))
	record := readFile(t, other, segmentFiles(t, other)[0])[4096:]
	must(t, chunkstoretest.Write(t.Context(), openSwept(t, mem), chunkstoretest.ID(2), nil, record))
	mem = mem.Crash()
	name := segmentFiles(t, mem)[0]
	file := readFile(t, mem, name)
	clear(file[:4096])
	overwrite(t, mem, name, file)
	checkAbsent(t, openSwept(t, mem), chunkstoretest.ID(1))
	if !bytes.Equal(readFile(t, mem, name), file) {
		t.Error("the segment has changed")
	}
}
