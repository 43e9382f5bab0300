package catalog

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

var auditObjects = flag.Int("audit-objects", 200_000, "objects in BenchmarkVerifyBackup and BenchmarkAudit")

// syntheticRows visits, in key order, the rows of a registry with n objects. Each object has one part, a
// txn.RowDone and a txn.RowExpiry. If versioned is true, each key also has a noncurrent version that shares its
// upload. The rows are generated one at a time, which needs no memory and is much faster than applying commands.
func syntheticRows(t testing.TB, n int, versioned bool, visit func(key, value []byte) error) (err error) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version7})
	put := func(key []byte, code func(*codec.Coder)) {
		if err == nil {
			err = visit(key, encodeRow(t, code))
		}
	}
	part := testPart(0, 1024, b.attempt(1))
	object := func(i int, seq uint64) *objects.Object {
		o := &objects.Object{Bucket: "b", Key: fmt.Sprintf("photos/%09d/%08x.jpg", i, uint32(i)*2654435761), ID: testUpload(uint64(i)), Size: part.Size, Parts: 1, ETag: "0123456789abcdef0123456789abcdef"}
		if versioned {
			o.Seq, o.VersionID = seq, objects.NewVersionID(seq, o.ID)
		}
		return o
	}
	usage := objects.UsageRow{Usage: objects.Usage{Objects: int64(n), Bytes: int64(n) * part.Size}}
	if versioned {
		b.plant(txn.BucketKey("b"), encodeRow(t, (&objects.Bucket{Name: "b", Versioning: objects.VersioningEnabled}).Code))
		usage.Seq, usage.NoncurrentObjects, usage.NoncurrentBytes = 2, usage.Objects, usage.Bytes
	}
	b.plant(objects.UsageKey("b"), encodeRow(t, usage.Code))
	b.plant(objects.ShapeOf(part.Layout).Key(), encodeRow(t, (&objects.Tally{Count: int64(n), Bytes: usage.Bytes, ChunkBytes: int64(n) * objects.TallyOf(&part).ChunkBytes, Overhead: 0}).Code))
	ref := objects.Reference{Parts: 1, Size: part.Size}
	rows := map[byte]func(o *objects.Object, i int){
		txn.RowDone:   func(o *objects.Object, _ int) { put(objects.DoneKey(o.ID), (&objects.DoneRow{Object: o}).Code) },
		txn.RowObject: func(o *objects.Object, _ int) { put(objects.ObjectKey("b", o.Key), o.Code) },
		txn.RowPart:   func(o *objects.Object, _ int) { put(objects.PartKey(o.ID, 0), part.Code) },
		txn.RowExpiry: func(o *objects.Object, _ int) {
			put(txn.ExpiryKey(2*txn.AttemptLifetime, objects.DoneKey(o.ID)), func(*codec.Coder) {})
		},
		txn.RowReference: func(o *objects.Object, _ int) {
			if put(objects.ReferenceKey(o.ID, objects.ObjectKey("b", o.Key)), ref.Code); versioned {
				put(objects.ReferenceKey(o.ID, objects.VersionKey("b", o.Key, 1)), ref.Code)
			}
		},
	}
	if versioned {
		rows[txn.RowRefCount] = func(o *objects.Object, _ int) { put(objects.RefCountKey(o.ID), func(c *codec.Coder) { c.Count(2, 2) }) }
		rows[txn.RowVersion] = func(o *objects.Object, i int) {
			put(objects.VersionKey("b", o.Key, 1), (&objects.VersionRow{Object: *object(i, 1)}).Code)
		}
	}
	for kind := byte('A'); kind <= 'z' && err == nil; kind++ {
		err = txn.Scan(b.DB, []byte{kind}, visit)
		for i := 0; i < n && rows[kind] != nil; i++ {
			rows[kind](object(i, 2), i)
		}
	}
	return err
}

// writeSyntheticBackup writes syntheticRows to a new file, and returns it open.
func writeSyntheticBackup(t testing.TB, n int, versioned bool) *os.File {
	f, err := os.Create(filepath.Join(t.TempDir(), "backup"))
	noErrors(t, err)
	t.Cleanup(func() { _ = f.Close() })
	var header bytes.Buffer
	noErrors(t, verify.WriteBackup(&header, nil, verify.BackupInfo{Index: 4})) // the number of commands that syntheticRows applies
	out := bufio.NewWriter(f)
	_, _ = out.Write(header.Bytes()[:verify.BackupHeaderSize])
	var frame []byte
	rows := uint32(0)
	flush := func(sum uint32) {
		_, _ = out.Write(binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, uint32(len(frame))), sum))
		_, _ = out.Write(frame) // Flush returns the error
		frame = frame[:0]
	}
	noErrors(t, syntheticRows(t, n, versioned, func(key, value []byte) error {
		if rows++; len(frame) >= verify.FrameTarget {
			flush(crc32.Checksum(frame, codec.Castagnoli))
		}
		frame = append(binary.AppendUvarint(frame, uint64(len(key))), key...)
		frame = append(binary.AppendUvarint(frame, uint64(len(value))), value...)
		return nil
	}))
	flush(crc32.Checksum(frame, codec.Castagnoli))
	flush(rows)
	noErrors(t, out.Flush())
	return f
}

// verifySynthetic verifies the file, either with seeking or as a stream, and calls sample periodically.
func verifySynthetic(t testing.TB, f *os.File, n int, stream bool, sample func()) {
	var r io.Reader = io.NewSectionReader(f, 0, 1<<50)
	if stream {
		r = io.MultiReader(r)
	}
	report, err := verify.VerifyBackup(r, func(rows int) {
		if rows%(n/4) == 0 {
			sample()
		}
	})
	if err != nil || report.Rows.Objects != n || len(report.Problems)+len(report.DerivedProblems)+len(report.IndexProblems) > 0 {
		t.Fatalf("VerifyBackup = %+v, %v", report, err)
	}
}

func memoryMetric(name string) int64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// This test does not run in parallel, because it measures the heap of the process.
func TestVerifyKeepsNothingForAnObject(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	live := func(f *os.File, n int, stream bool) (most int64) {
		runtime.GC()
		before, rows := memoryMetric("/gc/heap/live:bytes"), 0
		check := verify.Checker{Source: verify.BackupSource(f, verify.BackupHeaderSize), Index: 4, Visit: func(_, _ []byte) error {
			if rows++; rows%(n/2) == 0 {
				runtime.GC()
				most = max(most, memoryMetric("/gc/heap/live:bytes")-before)
			}
			return nil
		}}
		if stream { // VerifyBackup would buffer a stream this small
			check.Source, check.Stream = nil, io.NewSectionReader(f, verify.BackupHeaderSize, 1<<50)
		}
		k, err := check.Run()
		if err != nil || k.Counts.Objects != n || len(k.Problems)+len(k.DerivedProblems)+len(k.IndexProblems) > 0 {
			t.Fatalf("%+v, %q, %q, %v", k.Counts, k.Problems, k.IndexProblems, err)
		}
		return most
	}
	const few, many = 5000, 55_000
	fewFile, manyFile := writeSyntheticBackup(t, few, true), writeSyntheticBackup(t, many, true)
	for _, stream := range []bool{false, true} {
		if small, large := live(fewFile, few, stream), live(manyFile, many, stream); large-small > 8*(many-few) {
			t.Errorf("stream %t: %d objects take %d bytes, and %d take %d", stream, few, small, many, large)
		}
	}
}

// measure calls run, and reports the CPU time per million objects. It also reports the peak memory that the Go
// runtime held, measured each time run calls sample.
func measure(b *testing.B, run func(sample func())) {
	debug.FreeOSMemory()
	peak, before := int64(0), cpuTime()
	for b.Loop() {
		run(func() {
			peak = max(peak, memoryMetric("/memory/classes/total:bytes")-memoryMetric("/memory/classes/heap/released:bytes"))
		})
	}
	b.ReportMetric((cpuTime()-before).Seconds()/float64(b.N)*1e6/float64(*auditObjects), "CPU-s/Mobjects")
	b.ReportMetric(float64(peak)/(1<<20), "peak-MiB")
}

func BenchmarkVerifyBackup(b *testing.B) {
	for _, bucket := range []string{"plain", "versioned"} {
		b.Run(bucket, func(b *testing.B) {
			f := writeSyntheticBackup(b, *auditObjects, bucket == "versioned")
			for _, from := range []string{"file", "stream"} {
				b.Run(from, func(b *testing.B) {
					measure(b, func(sample func()) { verifySynthetic(b, f, *auditObjects, from == "stream", sample) })
				})
			}
		})
	}
}

// BenchmarkAudit measures the digest and the consistency check of rows on disk. The metric peak-MiB excludes
// Pebble's cache.
func BenchmarkAudit(b *testing.B) {
	opts := snapshot.Options(vfs.Default)
	opts.Logger = pebbleErrors{b}
	db, err := pebble.Open(b.TempDir(), opts)
	noErrors(b, err)
	defer db.Close()
	f := writeSyntheticBackup(b, *auditObjects, false)
	noErrors(b, verify.LoadRows(io.NewSectionReader(f, verify.BackupHeaderSize, 1<<50), db, func(_, _ []byte) error { return nil }), db.Flush())
	measure(b, func(sample func()) {
		if _, found, err := verify.Audit(db, func(time.Duration) error { sample(); return nil }); err != nil || found.Failed() {
			b.Fatalf("Audit = %+v, %v", found, err)
		}
	})
}
