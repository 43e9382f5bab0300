package catalog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// putRange stores the objects numbered from up to, but not including, to.
func (b *bench) putRange(from, to uint64, headers objects.Headers) {
	b.t.Helper()
	for from < to {
		var batch []txn.Command
		for ; from < to && len(batch) < 8; from++ {
			batch = append(batch, &objects.PutObjectCommand{PutObject: objects.PutObject{
				Bucket: "b", Key: fmt.Sprintf("k%05d", from), ID: testUpload(1000 + from), Part: testPart(0, 100, b.attempt(from)), Headers: headers,
			}})
		}
		for _, r := range b.apply(batch...) {
			if r.Err() != nil {
				b.t.Fatal(r.Err())
			}
		}
	}
}

func (b *bench) wantIndex(want maintenance.IndexStatus) {
	b.t.Helper()
	if got, err := b.reader().IndexStatus(); err != nil || got != want {
		b.t.Fatalf("index status = %+v, %v; want %+v", got, err, want)
	}
	b.checkIndex()
}

func TestNewClusterIsIndexedFromTheStart(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version7})
	b.putRange(0, 3, nil)
	b.wantIndex(maintenance.IndexStatus{Complete: true})
	if j, y, counters := b.rows(txn.RowReference), b.rows(txn.RowPending), b.rows(txn.RowTally); j != 3 || y != 0 || counters != 1 {
		t.Errorf("three healthy objects have %d rows j, %d rows y and %d rows Y; want 3, 0 and 1", j, y, counters)
	}
}

func TestIndexIsBuiltInSteps(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version6})
	b.putRange(0, 1100, nil)
	if n := b.rows(txn.RowReference) + b.rows(txn.RowPending) + b.rows(txn.RowTally) + b.rows(txn.RowIndex); n != 0 {
		t.Fatalf("%d index rows below Version7", n)
	}
	b.must(&RaiseVersion{To: txn.Version7})
	b.must(&RaiseVersion{To: txn.Version7})
	b.wantIndex(maintenance.IndexStatus{Rows: 1000})

	step := &maintenance.BuildIndex{From: b.IndexState.Cursor}
	b.apply(
		&objects.DeleteObject{Request: layout.NewRequestID(), Bucket: "b", Key: "k00999"}, // the row at the index cursor
		&objects.DeleteObject{Request: layout.NewRequestID(), Bucket: "b", Key: "k01000"}, // the row after it
		step, step,
	)
	b.wantIndex(maintenance.IndexStatus{Rows: 2000})
	b = b.fromSnapshot()
	b.must(step)
	b.wantIndex(maintenance.IndexStatus{Rows: 2000})
	b.must(&maintenance.BuildIndex{From: b.IndexState.Cursor})
	b.must(&maintenance.BuildIndex{}) // a complete index has no cursor either
	b.wantIndex(maintenance.IndexStatus{Complete: true, Rows: 2199})
}

// A version that becomes current or noncurrent moves to a row of another kind. While the index is being built, it
// can therefore cross the cursor in either direction.
func TestVersionsCrossTheIndexCursor(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version7})
	b.must(txn.Clocked(&objects.ConfigureBucket{Request: layout.NewRequestID(), BucketChange: objects.BucketChange{Bucket: "b", Versioning: objects.VersioningEnabled}}, testClock))
	puts := uint64(0)
	put := func(key string) {
		puts++
		b.must(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: key, ID: testUpload(puts), Part: narrowPart(0, 1<<20, b.attempt(puts))}})
	}
	keys := []string{"a", "b", "c"}
	for i := range 12 {
		put(keys[i%3])
	}
	b.must(&maintenance.ClearIndex{Request: layout.NewRequestID()})
	b.IndexStepRows = 3
	reached := map[byte]bool{}
	for i := 0; !b.IndexState.Complete; i++ {
		key := keys[i%3]
		if i%2 == 0 {
			put(key)
		} else {
			b.must(&objects.DeleteObject{Request: layout.NewRequestID(), Bucket: "b", Key: key})
		}
		b.checkIndex()
		current, err := objects.CurrentVersion(b.DB, "b", key)
		if err != nil {
			t.Fatal(err)
		}
		b.must(&objects.DeleteVersions{Request: layout.NewRequestID(), Bucket: "b", List: []objects.VersionDeleteEntry{{Key: key, ID: current.Version()}}})
		b.must(&maintenance.BuildIndex{From: b.IndexState.Cursor})
		if b.checkIndex(); !b.IndexState.Complete {
			reached[b.IndexState.Cursor[0]] = true
		}
	}
	if !reached[txn.RowObject] || !reached[txn.RowPart] || !reached[txn.RowVersion] {
		t.Errorf("the cursor stopped only at rows of the kinds %v", reached)
	}
}

func TestIndexStepIsLimitedInBytes(t *testing.T) {
	b := newStockedBench(t)
	b.putRange(0, 100, objects.Headers{"x": strings.Repeat("x", 16_000)})
	b.must(&RaiseVersion{To: txn.Version7})
	b.wantIndex(maintenance.IndexStatus{Rows: 66})
}

func TestIndexCursorHoldsTheLongestKey(t *testing.T) {
	longest := objects.VersionKey(strings.Repeat("b", txn.MaxNameSize), strings.Repeat("\x00", txn.MaxKeySize), 1)
	if _, err := EncodeCommand(&maintenance.BuildIndex{From: longest}); err != nil {
		t.Error(err)
	}
}

// The order of a part's chunks is random. Parts that differ only in that order must share a counter, or there
// would be too many counters.
func TestPartsInAnyOrderShareACounter(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version7})
	ref := b.open(1, "k")
	for i := range 100 {
		b.must(commitOf(ref, scalePart(i, b.attempt(uint64(i)))))
	}
	groups := layout.GroupID(0)
	err := objects.EachShape(b.DB, func(s objects.Shape, n objects.Tally) {
		if want := (objects.Tally{Count: 50, Bytes: 50 * 5 << 20, ChunkBytes: 50 * 5 << 18, Overhead: 0}); s.Group != groups || s.Durable != 0x3f || s.Small || n != want {
			t.Errorf("shape %+v has %+v, want %+v", s, n, want)
		}
		groups++
	})
	if err != nil || groups != 2 {
		t.Errorf("%d shapes, %v; want one for each of two groups", groups, err)
	}
}

// A negative counter must not stop the state machine, and must have the same value wherever the Pebble batches
// end. Queries must not trust it, and a reindex must repair it.
func TestDamagedCounterIsSurvivedAndRebuilt(t *testing.T) {
	b := newStockedBench(t)
	b.must(&RaiseVersion{To: txn.Version7})
	ref := b.open(1, "k")
	b.must(commitOf(ref, testPart(1, 5<<20, b.attempt(1))))
	b.must(commitOf(ref, testPart(1, 5<<20, b.attempt(2))))
	if err := b.DB.DeleteRange([]byte{txn.RowTally}, []byte{txn.RowTally + 1}, pebble.NoSync); err != nil {
		t.Fatal(err)
	}
	b.dropCachedRows()
	queue, err := b.reader().Garbage(nil, 1)
	if err != nil || len(queue) != 1 {
		t.Fatalf("garbage queue = %+v, %v", queue, err)
	}
	other := b.fromSnapshot()
	var batches [][]byte
	for _, cmd := range []txn.Command{
		commitOf(ref, narrowPart(1, 5<<20, b.attempt(3))),
		commitOf(ref, testPart(2, 1<<20, b.attempt(4))),
		&objects.FreeGarbage{Freed: []objects.FreedGarbage{{Since: queue[0].Since, Sequence: queue[0].Sequence, Upload: ref.ID}}},
		&objects.FreeGarbage{Freed: []objects.FreedGarbage{{Since: queue[0].Since, Sequence: queue[0].Sequence + 1, Upload: ref.ID}}},
	} {
		enc, err := EncodeCommand(cmd)
		if err != nil {
			t.Fatal(err)
		}
		batches = append(batches, txn.EncodeBatch(txn.CommandBatch{Commands: [][]byte{enc.Command}}))
		b.must(cmd)
	}
	if other.applyBytes(batches...); other.hash() != b.hash() {
		t.Error("one batch and several batches give different rows")
	}
	if err := objects.EachShape(b.DB, func(objects.Shape, objects.Tally) {}); !errors.Is(err, objects.ErrIndexDamaged) {
		t.Errorf("eachShape = %v, want errIndexDamaged", err)
	}
	if n, err := objects.GarbageCount(b.DB); !errors.Is(err, objects.ErrIndexDamaged) {
		t.Errorf("garbageCount = %d, %v; want errIndexDamaged", n, err)
	}
	if len(b.indexDifferences()) == 0 {
		t.Error("the recount does not notice the damage")
	}

	reindex := &maintenance.ClearIndex{Request: layout.NewRequestID()}
	b.apply(commitOf(ref, testPart(3, 1<<20, b.attempt(5))), reindex)
	b.wantIndex(maintenance.IndexStatus{})
	b.apply(&maintenance.BuildIndex{}, reindex)
	b.wantIndex(maintenance.IndexStatus{Complete: true, Rows: 3})
}

// A backup includes the index cursor, so the restored registry continues to build the index.
func TestRestoredBackupContinuesTheIndex(t *testing.T) {
	b := newStockedBench(t)
	b.putRange(0, 600, nil)
	b.must(&RaiseVersion{To: txn.Version7})
	r := strings.NewReader(string(backupOf(t, b)))
	info, err := verify.ReadBackupHeader(r)
	if err != nil {
		t.Fatal(err)
	}
	db, report := memDB(t, vfs.NewMem()), verify.BackupReport{BackupInfo: info}
	if _, _, err := verify.VerifyRows(r, &report, func(int) {}, db); err != nil || len(report.Problems) > 0 {
		t.Fatalf("VerifyRows: %v, %v", report.Problems, err)
	}
	if _, err := BeginHistory(db, nil); err != nil {
		t.Fatal(err)
	}
	m, err := OpenMachine(db)
	if err != nil {
		t.Fatal(err)
	}
	restored := &bench{t: t, Machine: m, index: m.Meta.Index}
	restored.wantIndex(maintenance.IndexStatus{Rows: 1000})
	restored.must(&maintenance.BuildIndex{From: m.IndexState.Cursor})
	restored.wantIndex(maintenance.IndexStatus{Complete: true, Rows: 1200})
}

// BenchmarkIndexedPut measures applying a small PUT to a random new key, with the rows on disk and 8 commands in
// each log entry. Run it with -benchtime 200000x.
func BenchmarkIndexedPut(b *testing.B) {
	for _, name := range []string{"random IDs without index", "without index", "with index"} {
		b.Run(name, func(b *testing.B) {
			db, err := pebble.Open(b.TempDir(), snapshot.Options(vfs.Default))
			if err != nil {
				b.Fatal(err)
			}
			defer db.Close()
			s := &bench{t: b}
			if s.Machine, err = OpenMachine(db); err != nil {
				b.Fatal(err)
			}
			start, groups := testTopology(1)
			for len(groups.Groups) < 32 {
				groups.Groups = append(groups.Groups, layout.Group{ID: layout.GroupID(len(groups.Groups)), Epoch: 1, Slots: groups.Groups[0].Slots})
			}
			s.apply(start, groups, &objects.CreateBucket{Request: testRequest(3), Bucket: objects.Bucket{Name: "b"}}, &RaiseVersion{To: txn.Version7})
			if name != "with index" {
				s.must(&maintenance.ClearIndex{Request: layout.NewRequestID()})
			}
			r, before := rand.New(rand.NewPCG(1, 2)), cpuTime()
			for i := 0; i < b.N; i += 8 {
				var batch []txn.Command
				for j := range 8 {
					p, first := testPart(0, 1<<10, s.attempt(uint64(i+j))), uint8(r.IntN(6))
					p.Layout.Scheme, p.Layout.Group = layout.Scheme{Data: 1, Parity: 2}, layout.GroupID(r.IntN(32))
					p.Layout.Slots, p.Layout.Durable = []uint8{first, (first + 1) % 6, (first + 2) % 6}, 7
					id := testUpload(r.Uint64())
					binary.BigEndian.PutUint32(id[2:], uint32(i/3000)) // the time in seconds, as in NewUploadID
					if strings.HasPrefix(name, "random") {             // releases up to cluster version 6 made fully random IDs
						binary.BigEndian.PutUint64(id[:], r.Uint64())
					}
					batch = append(batch, &objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: fmt.Sprintf("%016x", r.Uint64()), ID: id, Part: p}})
				}
				if err := s.apply(batch...)[0].Err(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64((cpuTime()-before).Microseconds())/float64(b.N), "cpu-us/op")
		})
	}
}
