package nodebackup

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// The reader has no lock, like one on another machine.
func TestAReaderFollowsChunksThatPruningMoves(t *testing.T) {
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	const chunks, blocks = 20, 10
	d := &Dir{path: t.TempDir()}
	id := func(n int) layout.ChunkID { return layout.ChunkID{Attempt: layout.NewAttemptID(1, 1, uint64(n+1))} }
	block := func(n, i int) []byte { return bytes.Repeat([]byte{byte(n), byte(i)}, layout.BlockSize/2) }
	drive, err := d.openForWriting(chunksName)
	must(err)
	for n := range chunks {
		w, err := drive.Create(t.Context(), id(n), nil)
		must(err)
		for i := range blocks {
			must(w.WriteBlock(block(n, i)))
		}
		must(w.Commit())
	}
	must(drive.Close())

	store, err := openMoving(d.file(chunksName))
	must(err)
	defer store.Close()
	buffer := make([]byte, layout.BlockSize)
	read := func(r chunkstore.Reader, n, from, to int) {
		for i := from; i < to; i++ {
			if size, err := r.Next(buffer); err != nil || !bytes.Equal(buffer[:size], block(n, i)) {
				t.Fatalf("block %d of chunk %d is wrong: %v", i, n, err)
			}
		}
	}
	begun, err := store.Open(t.Context(), id(0), 0, -1)
	must(err)
	defer begun.Close()
	read(begun, 0, 0, 1)

	drive, err = d.openForWriting(chunksName)
	must(err)
	for n := 1; n < chunks; n += 2 {
		must(drive.Delete(t.Context(), id(n)))
	}
	old, err := os.ReadDir(d.file("chunks/segments"))
	must(err)
	for _, segment := range old { // on a share, an open file does not outlive its deletion
		must(os.Link(d.file("chunks/segments/"+segment.Name()), d.file(segment.Name())))
	}
	drive.Shrink()
	must(drive.Close())
	for _, segment := range old {
		if _, err := os.Stat(d.file("chunks/segments/" + segment.Name())); err != nil {
			must(os.Truncate(d.file(segment.Name()), 0))
		}
		must(os.Remove(d.file(segment.Name())))
	}
	if content := int64(chunks / 2 * blocks * layout.BlockSize); d.CopyBytes() < content || d.CopyBytes() > content*5/4 {
		t.Errorf("a copy of %d bytes of content needs %d", content, d.CopyBytes())
	}

	for n := 2; n < chunks; n += 2 {
		r, err := store.Open(t.Context(), id(n), 0, -1)
		must(err)
		read(r, n, 0, blocks)
		must(r.Close())
	}
	read(begun, 0, 1, blocks)
	if _, err := begun.Next(buffer); !errors.Is(err, io.EOF) {
		t.Errorf("after the last block: %v", err)
	}
}
