package nodebackup

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// sampleStream returns the stream of some chunks on two drives, and the label and data of each.
func sampleStream(t testing.TB, sizes ...int) ([]byte, map[layout.ChunkID]string) {
	t.Helper()
	var drives []*chunkstore.Disk
	for range 2 {
		d, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: t.TempDir(), Cluster: layout.NewClusterID()})
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		drives = append(drives, d)
	}
	chunks := map[layout.ChunkID]string{}
	ids := []layout.ChunkID{{Attempt: layout.NewAttemptID(1, 1, 99)}} // no drive has it
	for i, size := range sizes {
		id, data := layout.ChunkID{Attempt: layout.NewAttemptID(1, 1, uint64(i))}, bytes.Repeat([]byte{byte(i + 1)}, size)
		for _, d := range drives[i%2:] { // as during a move
			w, err := d.Create(t.Context(), id, []byte("label"))
			for block := range slices.Chunk(data, layout.BlockSize) {
				err = errors.Join(err, w.WriteBlock(block))
			}
			if err := errors.Join(err, w.Commit()); err != nil {
				t.Fatal(err)
			}
		}
		ids, chunks[id] = append(ids, id), "label"+string(data)
	}
	var stream bytes.Buffer
	if err := SendChunks(t.Context(), &stream, drives, ids); err != nil {
		t.Fatal(err)
	}
	return stream.Bytes(), chunks
}

// receive fails the test if the stream yields a chunk that is not one of want. It returns how many it yields.
func receive(t *testing.T, stream []byte, want map[layout.ChunkID]string) (n int, _ error) {
	for s := newChunkStream(bytes.NewReader(stream)); ; {
		info, err := s.next()
		if err == io.EOF {
			return n, nil
		}
		if err != nil {
			return n, err
		}
		got := info.Label
		whole, err := s.blocks(info, func(block []byte) error { got = append(got, block...); return nil })
		if err != nil {
			return n, err
		}
		if whole {
			if n++; string(got) != want[info.ID] {
				t.Fatalf("chunk %s arrives with other bytes", info.ID)
			}
		}
	}
}

func TestEachChunkIsSentOnce(t *testing.T) {
	stream, chunks := sampleStream(t, 1, layout.BlockSize, layout.BlockSize+1, 20*layout.BlockSize-1)
	if n, err := receive(t, stream, chunks); n != len(chunks) || err != nil {
		t.Errorf("%d of %d chunks, %v", n, len(chunks), err)
	}
}

func TestADamagedStreamIsAnError(t *testing.T) {
	stream, chunks := sampleStream(t, 3, 40)
	for at := range stream {
		flipped := bytes.Clone(stream)
		flipped[at] ^= 1
		for _, bad := range [][]byte{flipped, stream[:at]} {
			if _, err := receive(t, bad, chunks); err == nil {
				t.Errorf("damage at byte %d goes unnoticed", at)
			}
		}
	}
}

func FuzzChunkStream(f *testing.F) {
	stream, _ := sampleStream(f, 3, 40)
	f.Add(stream)
	f.Fuzz(func(t *testing.T, stream []byte) {
		for s := newChunkStream(bytes.NewReader(stream)); ; {
			info, err := s.next()
			if err != nil {
				return
			}
			_, err = s.blocks(info, func(block []byte) error {
				if len(block) > layout.BlockSize || int64(len(block)) > info.Size {
					t.Fatalf("a block of %d bytes in a chunk of %d", len(block), info.Size)
				}
				return nil
			})
			if err != nil {
				return
			}
		}
	})
}
