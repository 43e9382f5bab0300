package chunkstore

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// BenchmarkChecksum verifies a set of blocks that is too large for the CPU's cache.
func BenchmarkChecksum(b *testing.B) {
	const blocks = 1024
	seal := NewSeal(layout.ChunkID{Attempt: layout.NewAttemptID(1, 1, 1)})
	payload := make([]byte, blocks*layout.BlockSize)
	var sums [blocks][]byte
	block := func(i int) []byte { return payload[i*layout.BlockSize:][:layout.BlockSize] }
	for i := range sums {
		sums[i] = seal.AppendChecksum(nil, int64(i), block(i))
	}
	b.SetBytes(layout.BlockSize)
	before := cpuTime(b)
	for n := 0; b.Loop(); n++ {
		if err := seal.Verify(int64(n%blocks), block(n%blocks), sums[n%blocks]); err != nil {
			b.Fatal(err)
		}
	}
	reportCPU(b, cpuTime(b)-before, layout.BlockSize)
}

// BenchmarkRead reads and verifies whole chunks, which may be in the page cache.
func BenchmarkRead(b *testing.B) {
	for _, size := range []int{64 << 10, 2 << 20} {
		b.Run(fmt.Sprintf("size=%dKiB", size>>10), func(b *testing.B) {
			d, err := OpenDisk(DiskConfig{FS: vfs.OS{}, Dir: b.TempDir(), Cluster: layout.NewClusterID()})
			if err != nil {
				b.Fatal(err)
			}
			defer d.Close()
			var ids []layout.ChunkID
			block := make([]byte, layout.BlockSize)
			for n := range 32 {
				ids = append(ids, layout.ChunkID{Attempt: layout.NewAttemptID(1, 1, uint64(n))})
				w, err := d.Create(b.Context(), ids[n], nil)
				if err != nil {
					b.Fatal(err)
				}
				for range size / layout.BlockSize {
					if err := w.WriteBlock(block); err != nil {
						b.Fatal(err)
					}
				}
				if err := w.Commit(); err != nil {
					b.Fatal(err)
				}
			}
			b.SetBytes(int64(size))
			before := cpuTime(b)
			for n := 0; b.Loop(); n++ {
				if err := readChunk(b, d, ids[n%len(ids)], block); err != nil {
					b.Fatal(err)
				}
			}
			reportCPU(b, cpuTime(b)-before, size)
		})
	}
}

// BenchmarkSmallRead reads random chunks of 1 KiB from the page cache. To make lookups realistic, the index is
// padded to -open-chunks entries, whose IDs are interleaved with those of the real chunks.
func BenchmarkSmallRead(b *testing.B) {
	d, err := OpenDisk(DiskConfig{Dir: b.TempDir(), Cluster: layout.NewClusterID()})
	if err != nil {
		b.Fatal(err)
	}
	defer d.Close()
	var ids []layout.ChunkID
	block := make([]byte, layout.BlockSize)
	for n := range *openChunks {
		id := layout.ChunkID{Attempt: layout.NewAttemptID(layout.Incarnation(n%6+1), layout.RegistryTime(n*100), uint64(n))}
		if n%(*openChunks/4096+1) != 0 {
			d.mu.Lock()
			d.index.put(entry{header{id: id, size: int64(n % 300_000), sequence: 1<<20 + uint64(n)}, place{1 << 10, uint32(n % 65536)}}, nil)
			d.mu.Unlock()
			continue
		}
		w := d.newWriter(b.Context(), id, nil)
		if err := errors.Join(w.WriteBlock(block[:1024]), w.Commit()); err != nil {
			b.Fatal(err)
		}
		ids = append(ids, id)
	}
	for b.Loop() {
		if err := readChunk(b, d, ids[rand.IntN(len(ids))], block); err != nil {
			b.Fatal(err)
		}
	}
}

func readChunk(b *testing.B, d *Disk, id layout.ChunkID, buf []byte) error {
	r, err := d.Open(b.Context(), id, 0, -1)
	if err != nil {
		return err
	}
	defer r.Close()
	for {
		if _, err := r.Next(buf); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}
