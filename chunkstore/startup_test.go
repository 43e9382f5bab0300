package chunkstore

import (
	"bufio"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
)

var (
	openChunks   = flag.Int("open-chunks", 1_000_000, "chunks on the drive that BenchmarkOpen opens")
	openSize     = flag.Int("open-size", 160_000, "their mean size in bytes")
	openDeleted  = flag.Int("open-deleted", 0, "percentage of the records on that drive that have a tombstone")
	openShuffled = flag.Bool("open-shuffled", false, "the chunks are in random order, as on a rebuilt drive")
	openDir      = flag.String("open-dir", "", "keep that drive in this directory, and reuse it if it has segments")
)

// population generates the index entries of a realistic drive, to which 12 nodes have written for three years,
// with 20 restarts each. Eight chunks are written at a time, so the pieces (groups of blocks) of large chunks are
// interleaved.
type population struct {
	records  int
	meanSize int
	shuffled bool
}

// id returns the ID of the nth chunk in chronological order. The drive receives a chunk from one in 24 of a node's
// uploads.
func (p population) id(n int, rng *rand.Rand) layout.ChunkID {
	const nodes, restarts, years = 12, 20, 3 * 365 * 24 * 3600 * 1000
	perStart := p.records/restarts + 1
	incarnation := layout.Incarnation(1 + n/perStart*nodes + rng.IntN(nodes))
	began := layout.RegistryTime(n*(years/p.records) + rng.IntN(years/p.records))
	return layout.ChunkID{Attempt: layout.NewAttemptID(incarnation, began, uint64(2*(n%perStart))), Index: uint8(rng.IntN(12))}
}

// chunks yields the records in the order in which they were written.
func (p population) chunks(yield func(foundChunk) bool) {
	rng := rand.New(rand.NewPCG(1, 2))
	next := place{1, 1}
	take := func(units uint32) place {
		if next.unit+units > defaultSegmentBytes/unitSize {
			next = place{next.segment + 1, 1}
		}
		next.unit += units
		return place{next.segment, next.unit - units}
	}
	var writers [8]*foundChunk
	for begun, done := 0, 0; done < p.records; {
		w := &writers[rng.IntN(len(writers))]
		if *w == nil && begun < p.records {
			n, size := begun, 1+rng.Int64N(2*int64(p.meanSize))
			if p.shuffled {
				n = n * 2_654_435_761 % p.records // the factor is prime, so this is a permutation
			}
			*w = &foundChunk{entry: entry{header: header{id: p.id(n, rng), labelSize: 100 + rng.IntN(200), size: size, pieces: piecesOf(size)}}}
			begun++
		}
		switch c := *w; {
		case c == nil:
		case len(c.table) < c.pieces:
			c.table = append(c.table, take(pieceUnits))
		default:
			done++
			c.at, c.sequence, *w = take(c.units()), uint64(done), nil
			if !yield(*c) {
				return
			}
		}
	}
}

// sparseDrive fills a drive with sparse segment files that contain only a header and a footer, the list of their
// chunks. A chunk therefore takes about 44 bytes of disk space and cannot be read. deletedPercent of the chunks
// are marked as deleted, and sparseDrive returns the number of the others.
func sparseDrive(tb testing.TB, cfg DiskConfig, p population, deletedPercent int) (live int) {
	tb.Helper()
	check := func(errs ...error) {
		if err := errors.Join(errs...); err != nil {
			tb.Fatal(err)
		}
	}
	d, err := OpenDisk(cfg)
	check(err)
	check(d.Close())
	rng := rand.New(rand.NewPCG(3, 4))
	number, found := uint32(1), []foundChunk(nil)
	seal := func() {
		const end = defaultSegmentBytes / unitSize
		s := segmentHeader{number: number, salt: rng.Uint64(), store: d.id}
		f, err := os.Create(filepath.Join(d.segmentsDir(), segmentName(number)))
		check(err)
		_, err = f.Write(s.encode())
		check(err)
		_, err = f.WriteAt(encodeFooter(found, s, end), end*unitSize)
		check(err, f.Close())
		number, found = number+1, found[:0]
	}
	f, err := os.Create(filepath.Join(cfg.Dir, tombstonesName))
	check(err)
	tombstones := bufio.NewWriter(f)
	for c := range p.chunks {
		for number < c.at.segment {
			seal()
		}
		if found = append(found, c); rng.IntN(100) < deletedPercent {
			tombstones.Write(tombstone{c.id, c.at.segment, c.sequence}.append(nil))
		} else {
			live++
		}
	}
	seal()
	check(tombstones.Flush(), f.Close())
	return live
}

// The target is 24 bytes of resident memory per chunk. The garbage collector may add 20% to the live heap, so the
// limit here is 20 bytes, plus two for each interleaved piece.
func TestTheIndexIsSmall(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	for _, p := range []population{{150_000, 160_000, false}, {150_000, 160_000, true}, {150_000, 1 << 20, false}} {
		before := heapBytes()
		var x index
		check := func(when string) {
			perChunk := float64(heapBytes()-before) / float64(x.count)
			if limit := 20 + 2*piecesOf(int64(p.meanSize)); perChunk > float64(limit) {
				t.Errorf("%+v, %s: %.1f bytes per chunk, want at most %d", p, when, perChunk, limit)
			}
		}
		for c := range p.chunks {
			x.put(c.entry, c.table)
		}
		check("written")
		rng := rand.New(rand.NewPCG(5, 6))
		for c := range p.chunks {
			if rng.IntN(2) == 0 {
				x.remove(c.id)
			}
		}
		check("half deleted")
	}
}

// A store with more than maxRewritten tombstones (deletion markers) must open correctly without rewriting their
// file.
func TestAStartWithManyTombstones(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	cfg := DiskConfig{Dir: t.TempDir(), Cluster: layout.NewClusterID()}
	live := sparseDrive(t, cfg, population{4 * maxRewritten, 20_000, true}, 30)
	name := filepath.Join(cfg.Dir, tombstonesName)
	file, err := os.Stat(name)
	if err != nil {
		t.Fatal(err)
	}
	for deleted := range 3 { // the first iteration writes the index file, which the later ones use
		d, err := OpenDisk(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if got := d.Usage().Chunks; got != live-deleted {
			t.Errorf("%d chunks, want %d", got, live-deleted)
		}
		if err := errors.Join(d.SaveIndex(), d.Delete(t.Context(), d.Index(layout.ChunkID{}, 1)[0].ID), d.Close()); err != nil {
			t.Fatal(err)
		}
	}
	if now, err := os.Stat(name); err != nil || !os.SameFile(file, now) {
		t.Errorf("the tombstones were rewritten (%v)", err)
	}
}

// residentBytes returns a memory field of /proc/self/status, such as VmRSS or VmHWM. It returns 0 on systems other
// than Linux.
func residentBytes(field string) (bytes int64) {
	status, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := strings.Cut(string(status), field+":")
	fmt.Sscan(rest, &bytes)
	return bytes << 10
}

// measureOpen opens a drive, and describes the time and memory that this took.
func measureOpen(tb testing.TB, cfg DiskConfig) (*Disk, string) {
	tb.Helper()
	used := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			tb.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	defer debug.SetGCPercent(debug.SetGCPercent(20)) // the setting that partd uses with a large heap
	heap := heapBytes()
	debug.FreeOSMemory()
	os.WriteFile("/proc/self/clear_refs", []byte("5"), 0) // resets VmHWM
	resident, cpu, began := residentBytes("VmRSS"), used(), time.Now()
	d, err := OpenDisk(cfg)
	if err != nil {
		tb.Fatal(err)
	}
	took, cpu, u := time.Since(began), used()-cpu, d.Usage()
	d.AwaitBackground()
	per := func(bytes int64) float64 { return float64(bytes) / float64(u.Chunks) }
	return d, fmt.Sprintf("%d chunks in %d segments: %.1f s, %.1f CPU-s; bytes per chunk: %.1f resident at the peak, %.1f on the heap",
		u.Chunks, u.Segments, took.Seconds(), cpu.Seconds(), per(residentBytes("VmHWM")-resident), per(heapBytes()-heap))
}

// BenchmarkOpen measures the start-up of a drive with -open-chunks chunks, without and with its index file.
func BenchmarkOpen(b *testing.B) {
	cfg := DiskConfig{Dir: cmp.Or(*openDir, b.TempDir()), Cluster: layout.NewClusterID()}
	if _, cluster, err := Identify(vfs.OS{}, cfg.Dir); err == nil {
		cfg.Cluster = cluster
	}
	if segments, _ := os.ReadDir(filepath.Join(cfg.Dir, segmentsName)); len(segments) == 0 {
		sparseDrive(b, cfg, population{*openChunks * 100 / (100 - *openDeleted), *openSize, *openShuffled}, *openDeleted)
	}
	for _, from := range []string{"footers", "index"} {
		b.Run(from, func(b *testing.B) {
			for b.Loop() {
				if from == "footers" {
					if err := os.Remove(filepath.Join(cfg.Dir, indexName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
						b.Fatal(err)
					}
				}
				d, cost := measureOpen(b, cfg)
				b.Log(cost)
				if err := d.Close(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
