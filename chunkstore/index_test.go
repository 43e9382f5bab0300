package chunkstore

import (
	"flag"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
)

// TestIndexFollowsTheModel applies the same random operations to an index and to a map, and compares the results.
func TestIndexFollowsTheModel(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	rng := testrand.New(t)
	var x index
	model := map[layout.ChunkID]foundChunk{}
	ids := make([]layout.ChunkID, 4000)
	for i := range ids {
		// The IDs come from several nodes, and ascend for each node, as in production.
		ids[i] = layout.ChunkID{Attempt: layout.NewAttemptID(layout.Incarnation(i%5), 1, uint64(i)), Index: uint8(i % 3)}
		if i%500 == 499 { // arbitrary IDs must work too
			ids[i] = layout.ChunkID{Attempt: layout.NewAttemptID(layout.Incarnation(rng.Uint32()), layout.RegistryTime(rng.Uint64()), rng.Uint64()), Index: 255}
		}
	}
	for step := range 60_000 {
		id := ids[rng.IntN(len(ids))]
		if step < len(ids) {
			id = ids[step]
		}
		if rng.IntN(5) < 3 || step < len(ids) {
			c := randomChunk(rng, id, 2*uint64(step+1))
			x.put(c.entry, c.table)
			model[id] = c
		} else {
			x.remove(id)
			delete(model, id)
		}
		if step%4999 == 0 {
			checkIndex(t, &x, model, ids)
		}
	}
	for n, i := range rng.Perm(len(ids)) {
		x.remove(ids[i])
		if delete(model, ids[i]); n == len(ids)*9/10 {
			checkIndex(t, &x, model, ids)
			if len(x.pages) > x.count/minPageRows+2 {
				t.Errorf("%d pages for %d chunks", len(x.pages), x.count)
			}
		}
	}
	checkIndex(t, &x, nil, ids)
	if len(x.pages) != 0 {
		t.Errorf("an empty index has %d pages", len(x.pages))
	}
}

// randomChunk returns a chunk whose pieces (groups of blocks) are randomly adjacent, separated by gaps, or in
// other segments. It occasionally uses extreme values.
func randomChunk(rng *rand.Rand, id layout.ChunkID, sequence uint64) foundChunk {
	c := foundChunk{entry: entry{header: header{id: id, labelSize: rng.IntN(MaxLabelSize + 1), sequence: sequence}}}
	at := place{1 + rng.Uint32N(3), rng.Uint32N(1 << 16)}
	if rng.IntN(200) == 0 {
		c.sequence, at = sequence|1<<63, place{rng.Uint32(), rng.Uint32()}
	}
	for range rng.IntN(2) * rng.IntN(7) {
		c.table = append(c.table, at)
		switch at.unit += pieceUnits; rng.IntN(6) {
		case 0:
			at.unit += rng.Uint32N(9000)
		case 1:
			at = place{at.segment + rng.Uint32N(3) - 1, rng.Uint32N(1 << 16)}
		}
	}
	const piece = pieceBlocks * layout.BlockSize
	c.at, c.pieces = at, len(c.table)
	c.size = int64(c.pieces)*piece + []int64{int64(min(c.pieces, 1)), piece, 1 + rng.Int64N(piece)}[rng.IntN(3)]
	return c
}

// buildWithDuplicates builds an index as opening a drive does. The records arrive in random order, some are listed
// twice, and some chunks also have an older record.
func buildWithDuplicates(t *testing.T, model map[layout.ChunkID]foundChunk, saved []*page) index {
	t.Helper()
	var g indexBuilder
	want := map[tombstone]bool{}
	cut := 0
	for _, c := range model {
		if c.id.Attempt.Incarnation() > 2 || saved == nil {
			g.add(c)
		}
		if cut++; cut%700 == 0 {
			g.sortBatch()
		}
		if c.sequence%3 == 0 && c.id.Attempt.Incarnation() > 1 {
			g.add(c)
		}
		if c.sequence%5 == 1 && c.id.Attempt.Incarnation() > 1 {
			c.sequence, c.at.segment = c.sequence-1, 9
			want[tombstone{c.id, 9, c.sequence}] = true
			g.add(c)
			g.add(c)
		}
	}
	g.addSorted(saved)
	x, older := g.finish()
	if len(older) != len(want) || slices.ContainsFunc(older, func(t tombstone) bool { return !want[t] }) {
		t.Fatalf("%d tombstones, which are not those of the %d older records", len(older), len(want))
	}
	return x
}

func checkIndex(t *testing.T, x *index, model map[layout.ChunkID]foundChunk, ids []layout.ChunkID) {
	t.Helper()
	sorted := slices.SortedFunc(maps.Keys(model), layout.ChunkID.Compare)
	built, merged := buildWithDuplicates(t, model, nil), buildWithDuplicates(t, model, slices.Clone(x.pages))
	for _, x := range []*index{x, &built, &merged} {
		x.all(func(e entry, table []place) {
			if c := model[e.id]; e != c.entry || !slices.Equal(table, c.table) {
				t.Fatalf("all yields %+v with %v, want %+v", e, table, c)
			}
		})
		for _, id := range ids {
			e, found := x.find(id)
			if c, want := model[id]; found != want || found && (e != c.entry || !slices.Equal(x.table(e), c.table)) {
				t.Fatalf("find %s = %+v, %t; want %+v", id, e, found, c)
			}
		}
		var listed []layout.ChunkID
		for after := (layout.ChunkID{}); ; after = listed[len(listed)-1] {
			page := x.after(after, 7)
			if len(page) == 0 {
				break
			}
			for _, e := range page {
				listed = append(listed, e.id)
			}
		}
		if !slices.Equal(listed, sorted) || x.count != len(sorted) {
			t.Fatalf("listed %d of %d chunks, count %d", len(listed), len(sorted), x.count)
		}
	}
}

// TestFewFilesAreOpen reads from more segment files than may be open at once, and checks the limit.
func TestFewFilesAreOpen(t *testing.T) {
	d, err := OpenDisk(DiskConfig{FS: vfs.NewMem(), Dir: "/store", Cluster: layout.NewClusterID(), SegmentBytes: minSegmentBytes})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	d.files.limit = 3
	ids := make([]layout.ChunkID, 60)
	for n := range ids {
		ids[n] = layout.ChunkID{Attempt: layout.NewAttemptID(1, 1, uint64(n))}
		w := d.newWriter(t.Context(), ids[n], nil)
		for range 7 {
			if err := w.WriteBlock(make([]byte, layout.BlockSize)); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Commit(); err != nil {
			t.Fatal(err)
		}
	}
	for _, id := range ids {
		if _, err := readAll(t.Context(), d, id); err != nil {
			t.Fatal(err)
		}
		if open := d.files.count.Load(); open > d.files.limit {
			t.Fatalf("%d segments are open, of %d", open, len(d.segments))
		}
	}
	if len(d.segments) < 10 {
		t.Errorf("only %d segments", len(d.segments))
	}
}

var scale = flag.Int("scale", 20_000, "chunks of TestScale")

// TestScale opens a store with many chunks in three ways: from its index file, from the footers of its segments,
// and by scanning the segments. It then lists all chunks. It checks the number of chunks, and only logs the times.
func TestScale(t *testing.T) {
	testtier.Gate(t)
	dir := t.TempDir()
	cfg := DiskConfig{Dir: dir, Cluster: layout.NewClusterID(), SegmentBytes: 64 << 20}
	d, err := OpenDisk(cfg)
	if err != nil {
		t.Fatal(err)
	}
	write := make(chan int)
	failed := make(chan error, 64)
	for range 64 {
		go func() {
			var err error
			for n := range write {
				w := d.newWriter(t.Context(), layout.ChunkID{Attempt: layout.NewAttemptID(layout.Incarnation(n%6+1), 1<<20, uint64(n))}, make([]byte, 200))
				if err == nil {
					err = w.WriteBlock(make([]byte, 1000))
				}
				if err == nil {
					err = w.Commit()
				}
				w.Abort()
			}
			failed <- err
		}()
	}
	for n := range *scale {
		write <- n
	}
	close(write)
	for range 64 {
		if err := <-failed; err != nil {
			t.Fatal(err)
		}
	}
	open := func(how string) {
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(how, "footers") {
			os.Remove(filepath.Join(dir, indexName))
		}
		if how == "without footers" {
			cutFooters(t, dir)
		}
		var cost string
		d = nil
		d, cost = measureOpen(t, cfg)
		t.Logf("open %s: %s", how, cost)
	}
	open("with the index file, if it has one")
	open("with footers")
	open("without footers")
	began, listed := time.Now(), 0
	for after := (layout.ChunkID{}); ; {
		page, err := d.List(t.Context(), after, 1000)
		if err != nil {
			t.Fatal(err)
		}
		if len(page) == 0 {
			break
		}
		listed += len(page)
		after = page[len(page)-1].ID
	}
	t.Logf("%d chunks: listing took %v", *scale, time.Since(began))
	if listed != *scale {
		t.Errorf("%d chunks listed, want %d", listed, *scale)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

func heapBytes() int64 {
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its content through one collection
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// cutFooters destroys the footer of every segment by removing the file's last 4 KiB.
func cutFooters(t *testing.T, dir string) {
	t.Helper()
	fsys := vfs.OS{}
	entries, err := fsys.ReadDir(dir + "/segments")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		f, err := fsys.OpenWrite(dir + "/segments/" + e.Name)
		if err != nil {
			t.Fatal(err)
		}
		size, err := f.Size()
		if err == nil {
			err = f.Truncate(size - unitSize)
		}
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
	}
}
