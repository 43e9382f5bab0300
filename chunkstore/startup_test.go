package chunkstore

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

var openChunks = flag.Int("open-chunks", 1_000_000, "chunks on the drive that BenchmarkOpen opens")

// sparseDrive creates a drive with many chunks of 1 KiB from six nodes. Its segments have only a
// header and a footer, so a chunk takes 44 bytes of disk and cannot be read. Chunks that clients
// wrote are nearly in the order of their IDs; those of a rebuilt drive may be shuffled.
func sparseDrive(tb testing.TB, chunks int, shuffled bool) DiskConfig {
	tb.Helper()
	cfg := DiskConfig{Dir: tb.TempDir(), Cluster: layout.NewClusterID()}
	d, err := OpenDisk(cfg)
	if err != nil {
		tb.Fatal(err)
	}
	if err := d.Close(); err != nil {
		tb.Fatal(err)
	}
	const perSegment = defaultSegmentBytes/unitSize - 1
	rng := rand.New(rand.NewPCG(1, 2))
	for first := 0; first < chunks; first += perSegment {
		s := segmentHeader{number: uint32(first/perSegment + 1), salt: rng.Uint64(), store: d.id}
		found := make([]foundChunk, min(perSegment, chunks-first))
		for i := range found {
			n := uint64(first + i)
			began := layout.RegistryTime(n)
			if shuffled {
				began = layout.RegistryTime(rng.Uint32())
			}
			id := layout.ChunkID{Attempt: layout.NewAttemptID(layout.Incarnation(n%6+1), began, n)}
			found[i].entry = entry{header{id: id, labelSize: 200, size: 1024, sequence: n + 1}, place{s.number, uint32(i + 1)}}
		}
		end := uint32(len(found) + 1)
		f, err := os.Create(filepath.Join(d.segmentsDir(), segmentName(s.number)))
		if err != nil {
			tb.Fatal(err)
		}
		for offset, b := range map[int64][]byte{0: s.encode(), int64(end) * unitSize: encodeFooter(found, s, end)} {
			if _, err := f.WriteAt(b, offset); err != nil {
				tb.Fatal(err)
			}
		}
		if err := f.Close(); err != nil {
			tb.Fatal(err)
		}
	}
	return cfg
}

// allocatedBytes is all that the process has allocated so far, freed or not.
func allocatedBytes() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// openCost opens and closes a drive. The bytes that this allocates are an upper bound of its peak heap.
func openCost(tb testing.TB, cfg DiskConfig, chunks int) (cpu time.Duration, allocated uint64) {
	tb.Helper()
	used := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			tb.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	cpu, allocated = used(), allocatedBytes()
	d, err := OpenDisk(cfg)
	if err != nil {
		tb.Fatal(err)
	}
	cpu, allocated = used()-cpu, allocatedBytes()-allocated
	if got := d.Usage().Chunks; got != chunks {
		tb.Errorf("the drive has %d chunks, want %d", got, chunks)
	}
	if err := d.Close(); err != nil {
		tb.Fatal(err)
	}
	return cpu, allocated
}

func TestOpeningAllocatesLittleMoreThanTheIndex(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short: shares no memory")
	}
	const chunks = 600_000
	if _, allocated := openCost(t, sparseDrive(t, chunks, true), chunks); allocated > 100*chunks {
		t.Errorf("opening allocated %d bytes per chunk, want at most 100", allocated/chunks)
	}
}

// BenchmarkOpen measures the start-up of a drive with -open-chunks chunks.
func BenchmarkOpen(b *testing.B) {
	for _, shuffled := range []bool{false, true} {
		b.Run(fmt.Sprintf("shuffled=%t", shuffled), func(b *testing.B) {
			cfg := sparseDrive(b, *openChunks, shuffled)
			millions := float64(*openChunks) / 1e6
			for b.Loop() {
				runtime.GC()
				debug.FreeOSMemory()
				cpu, allocated := openCost(b, cfg, *openChunks)
				b.ReportMetric(cpu.Seconds()/millions, "CPU-s/million")
				b.ReportMetric(float64(allocated)/1e6/millions, "allocated-MB/million")
			}
		})
	}
}
