package snapshot

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// testNode is the database and the snapshot store of one node, on an in-memory file system. The rows of the
// database are arbitrary, except for indexRow.
type testNode struct {
	t         testing.TB
	fs        vfs.FS
	state     *State
	snapshots *Store
}

func newTestNode(t testing.TB, fs vfs.FS) *testNode {
	t.Helper()
	s := &testNode{t: t, fs: fs}
	err := disk.MakeDir(fs, "/registry")
	if err != nil {
		t.Fatal(err)
	}
	s.state, err = OpenState(StateConfig{
		FS: fs, Dir: "/registry/state", Log: slog.New(slog.DiscardHandler),
		Fail: func(err error) { t.Logf("rows: %v", err) },
		Follows: func(_, next pebble.Reader, index uint64) error {
			if has, err := indexOf(next); err != nil || has < index {
				return fmt.Errorf("rows of entry %d, want %d: %w", has, index, err)
			}
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.close)
	s.reopenSnapshots()
	return s
}

func (s *testNode) reopenSnapshots() {
	s.t.Helper()
	s.reopenWith(time.Hour, func() {})
}

func (s *testNode) reopenWith(timeout time.Duration, stalled func()) {
	s.t.Helper()
	var err error
	s.snapshots, err = OpenStore(StoreConfig{
		FS: s.fs, Dir: "/registry/snapshots", Log: slog.New(slog.DiscardHandler), StallTimeout: timeout, Stalled: stalled,
	})
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *testNode) close() {
	if err := s.state.Close(); err != nil {
		s.t.Errorf("close state: %v", err)
	}
}

// indexRow is the key of the row that holds the index of the last applied entry.
var indexRow = []byte("index")

func indexOf(rows pebble.Reader) (uint64, error) {
	value, closer, err := rows.Get(indexRow)
	if errors.Is(err, pebble.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), closer.Close()
}

// index returns the index of the last applied entry.
func (s *testNode) index() uint64 {
	s.t.Helper()
	index, err := indexOf(s.state.DB())
	if err != nil {
		s.t.Fatal(err)
	}
	return index
}

// hash returns a hash of all rows.
func (s *testNode) hash() (sum [32]byte) {
	s.t.Helper()
	it, err := s.state.DB().NewIter(nil)
	if err != nil {
		s.t.Fatal(err)
	}
	h := sha256.New()
	for ok := it.First(); ok; ok = it.Next() {
		fmt.Fprintf(h, "%q %q\n", it.Key(), it.Value())
	}
	if err := it.Close(); err != nil {
		s.t.Fatal(err)
	}
	return [32]byte(h.Sum(nil))
}

// fill simulates applying a log entry that adds n rows, and returns the entry's index.
func (s *testNode) fill(n int) uint64 {
	s.t.Helper()
	index := s.index() + 1
	batch := s.state.DB().NewBatch()
	for i := range n {
		value := sha256.Sum256(fmt.Appendf(nil, "%d %d", index, i))
		if err := batch.Set(fmt.Appendf(nil, "row %d %d", index, i), bytes.Repeat(value[:], 3), nil); err != nil {
			s.t.Fatal(err)
		}
	}
	if err := errors.Join(batch.Set(indexRow, binary.BigEndian.AppendUint64(nil, index), nil), batch.Commit(pebble.NoSync)); err != nil {
		s.t.Fatal(err)
	}
	return index
}

// testServers is the Raft configuration of the snapshots in these tests.
var testServers = raft.Configuration{Servers: []raft.Server{{ID: codec.Server{Node: layout.NodeID{1}, Generation: 1}.ID(), Address: codec.Server{Node: layout.NodeID{1}, Generation: 1}.Address()}}}

// take takes a snapshot of the database.
func (s *testNode) take(index uint64) error {
	return s.snapshots.Make(s.t.Context(), s.state, index, 1, testServers)
}

// newest opens the newest snapshot.
func (s *testNode) newest() (*raft.SnapshotMeta, *Reader, error) {
	list, err := s.snapshots.List()
	if err != nil {
		return nil, nil, err
	}
	if len(list) == 0 {
		return nil, nil, errors.New("no snapshot")
	}
	_, r, err := s.snapshots.Open(list[0].ID)
	if err != nil {
		return nil, nil, err
	}
	return list[0], r.(*Reader), nil
}

// send streams the newest snapshot to another node, as Raft does. If damage is not nil, it is called to modify the
// stream in transit.
func (s *testNode) send(to *testNode, damage func([]byte)) error {
	meta, r, err := s.newest()
	if err != nil {
		return err
	}
	defer r.Close()
	sink, err := to.snapshots.Create(1, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	stream, err := io.ReadAll(r)
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if int64(len(stream)) != meta.Size {
		s.t.Errorf("stream of %d bytes, announced were %d", len(stream), meta.Size)
	}
	if damage != nil {
		damage(stream)
	}
	if _, err := io.CopyBuffer(onlyWriter{sink}, onlyReader{bytes.NewReader(stream)}, make([]byte, 10_007)); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// restore replaces the database with the newest snapshot.
func (s *testNode) restore() error {
	_, r, err := s.newest()
	if err != nil {
		return err
	}
	return errors.Join(s.state.Restore(r), r.Close())
}

// Restoring a snapshot reproduces the rows as they were when it was taken, both on the node that took it and on a
// node that received it. Rows that were written afterwards are not included.
func TestSnapshotIsTheRows(t *testing.T) {
	a, b := newTestNode(t, vfs.NewMem()), newTestNode(t, vfs.NewMem())
	for round := range 4 {
		index := a.fill(300)
		hash := a.hash()
		if err := a.take(index); err != nil {
			t.Fatalf("round %d: take: %v", round, err)
		}
		a.fill(10)
		if err := a.send(b, nil); err != nil {
			t.Fatalf("round %d: send: %v", round, err)
		}
		for name, s := range map[string]*testNode{"receiver": b, "sender": a} {
			if err := s.restore(); err != nil {
				t.Fatalf("round %d: restore on the %s: %v", round, name, err)
			}
			if s.hash() != hash || s.index() != index {
				t.Errorf("round %d: %s has entry %d and another hash than entry %d had", round, name, s.index(), index)
			}
		}
		if list, err := a.snapshots.List(); err != nil || len(list) != min(round+1, snapshotsKept) {
			t.Errorf("round %d: %d snapshots kept, %v", round, len(list), err)
		}
	}
	names, err := a.fs.List("/registry/snapshots")
	if err != nil || len(names) != snapshotsKept {
		t.Errorf("left in the directory: %q, %v", names, err)
	}
}

// A snapshot that newer snapshots have replaced is not deleted until its reader is closed.
func TestSnapshotIsKeptForItsReaders(t *testing.T) {
	a := newTestNode(t, vfs.NewMem())
	if err := a.take(a.fill(1)); err != nil {
		t.Fatal(err)
	}
	meta, r, err := a.newest()
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if err := a.take(a.fill(1)); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := io.Copy(io.Discard, r); err != nil || n != meta.Size {
		t.Errorf("read %d bytes of %d, %v", n, meta.Size, err)
	}
	path := a.snapshots.path(r.snapshot)
	if _, err := a.fs.Stat(path); err != nil {
		t.Errorf("%s while it is read: %v", path, err)
	}
	if err := errors.Join(r.Close(), r.Close()); err != nil {
		t.Error(err)
	}
	if _, err := a.fs.Stat(path); err == nil {
		t.Errorf("%s is still there", path)
	}
}

// A flipped bit in a snapshot, on disk or in transit, is detected before the snapshot is used. A snapshot that was
// found to be damaged is no longer listed.
func TestFlippedBitsInASnapshotAreFound(t *testing.T) {
	const flips = 250 // on disk, and as many again in transit
	fs := vfs.NewMem()
	a, r := newTestNode(t, fs), testrand.New(t)
	if err := a.take(a.fill(2000)); err != nil {
		t.Fatal(err)
	}
	before := newTestNode(t, vfs.NewMem())
	before.fill(5)
	rows := before.hash()
	list, err := a.snapshots.List()
	if err != nil || len(list) != 1 {
		t.Fatalf("List = %v, %v", list, err)
	}
	var files []string
	dir := filepath.Join("/registry/snapshots", list[0].ID)
	for _, sub := range []string{"", rowsDir} {
		names, err := fs.List(filepath.Join(dir, sub))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			path := filepath.Join(dir, sub, name)
			if info, err := fs.Stat(path); err == nil && !info.IsDir() && info.Size() > 0 {
				files = append(files, path)
			}
		}
	}
	for i := range flips {
		path := files[r.IntN(len(files))]
		data, err := fs.UnsafeGetFileDataBuffer(path)
		if err != nil {
			t.Fatal(err)
		}
		at, bit := r.IntN(len(data)), byte(1)<<r.IntN(8)
		data[at] ^= bit
		a.reopenSnapshots()
		if err := a.send(before, nil); err == nil || !errors.Is(err, disk.ErrDamaged) && path != filepath.Join(dir, manifestName) {
			t.Fatalf("flip %d: bit %#x of byte %d of %s: sending it = %v", i, bit, at, path, err)
		}
		if list, err := a.snapshots.List(); err != nil || len(list) != 0 {
			t.Fatalf("flip %d: byte %d of %s: still offered: %v, %v", i, at, path, list, err)
		}
		a.reopenSnapshots()
		if err := a.restore(); err == nil {
			t.Fatalf("flip %d: bit %#x of byte %d of %s: restored", i, bit, at, path)
		}
		data[at] ^= bit
	}
	a.reopenSnapshots()
	for i := range flips {
		var at int
		err := a.send(before, func(stream []byte) {
			at = r.IntN(len(stream))
			stream[at] ^= 1 << r.IntN(8)
		})
		if !errors.Is(err, disk.ErrDamaged) {
			t.Fatalf("flip %d: in byte %d of the stream: %v", i, at, err)
		}
	}
	names, err := before.fs.List("/registry/snapshots")
	if err != nil || len(names) != 0 || before.hash() != rows {
		t.Errorf("refused snapshots left %q, %v", names, err)
	}
	if err := errors.Join(a.send(before, nil), before.restore()); err != nil || before.hash() != a.hash() {
		t.Errorf("intact again: %v", err)
	}
}

// Raft's metadata for a snapshot transfer has no checksum, so the receiver rejects a snapshot whose manifest
// differs from that metadata. It also rejects a stream that is too short or too long.
func TestSnapshotMustBeTheOneAnnounced(t *testing.T) {
	a, b := newTestNode(t, vfs.NewMem()), newTestNode(t, vfs.NewMem())
	if err := a.take(a.fill(20)); err != nil {
		t.Fatal(err)
	}
	meta, r, err := a.newest()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	stream, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	other := raft.Configuration{Servers: slices.Clone(meta.Configuration.Servers)}
	other.Servers[0].Suffrage = raft.Nonvoter
	tests := []struct {
		name        string
		index, term uint64
		servers     raft.Configuration
		stream      []byte
	}{
		{"another index", meta.Index ^ 4, meta.Term, meta.Configuration, stream},
		{"another term", meta.Index, meta.Term + 1, meta.Configuration, stream},
		{"another configuration", meta.Index, meta.Term, other, stream},
		{"cut", meta.Index, meta.Term, meta.Configuration, stream[:len(stream)-1]},
		{"cut to the manifest", meta.Index, meta.Term, meta.Configuration, stream[:manifestHeader]},
		{"nothing", meta.Index, meta.Term, meta.Configuration, nil},
		{"too long", meta.Index, meta.Term, meta.Configuration, append(slices.Clone(stream), 0)},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			sink, err := b.snapshots.Create(1, tc.index, tc.term, tc.servers, meta.ConfigurationIndex, nil)
			if err != nil {
				t.Fatal(err)
			}
			_, err = sink.Write(tc.stream)
			if err == nil {
				err = sink.Close()
			}
			if !errors.Is(err, disk.ErrDamaged) {
				t.Errorf("%v, want ErrDamaged", err)
			}
			if err := sink.Cancel(); err != nil {
				t.Errorf("Cancel: %v", err)
			}
			if names, err := b.fs.List("/registry/snapshots"); err != nil || len(names) != 0 {
				t.Errorf("left %q, %v", names, err)
			}
		})
	}
}

// Taking a snapshot fails if a table is already corrupt. Otherwise the snapshot's checksums would make the corrupt
// data look valid.
func TestSnapshotOfDamagedRowsIsRefused(t *testing.T) {
	fs := vfs.NewMem()
	a := newTestNode(t, fs)
	index := a.fill(2000)
	if err := a.state.DB().Flush(); err != nil {
		t.Fatal(err)
	}
	names, err := fs.List(a.state.current.path)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if !isTable(name) {
			continue
		}
		data, err := fs.UnsafeGetFileDataBuffer(filepath.Join(a.state.current.path, name))
		if err != nil {
			t.Fatal(err)
		}
		data[len(data)/3] ^= 1
		if err := a.take(index); !errors.Is(err, disk.ErrDamaged) {
			t.Errorf("snapshot with a bit flipped in %s = %v, want ErrDamaged", name, err)
		}
		data[len(data)/3] ^= 1
	}
	if err := a.take(index); err != nil {
		t.Errorf("snapshot of sound rows: %v", err)
	}
}

// The database may be large, so the checksum of a table is computed only once, and is reused for later snapshots,
// even after a restart. Later corruption of the table is then detected by the original checksum.
func TestTablesKeepTheirChecksums(t *testing.T) {
	fs := vfs.NewMem()
	a := newTestNode(t, fs)
	if err := a.take(a.fill(500)); err != nil {
		t.Fatal(err)
	}
	first := a.snapshots.stored[0].manifest.tables()
	if len(first) == 0 {
		t.Fatal("a snapshot without tables")
	}
	if err := a.state.Close(); err != nil {
		t.Fatal(err)
	}
	b := newTestNode(t, fs)
	b.snapshots.ReuseChecksums(b.snapshots.stored[0].id(), b.state)
	if !maps.Equal(b.state.current.sums, first) {
		t.Errorf("after a restart: sums %v, want %v", b.state.current.sums, first)
	}
	a.state = b.state // the old State is already closed, and must not be closed again in the cleanup
	b.state.current.number++
	b.state.current.sums = nil
	b.snapshots.ReuseChecksums(b.snapshots.stored[0].id(), b.state)
	if b.state.current.sums != nil {
		t.Error("tables of other rows got the sums")
	}
	b.state.current.number--
	if err := errors.Join(b.take(b.fill(5)), b.restore()); err != nil {
		t.Fatal(err)
	}
}

func FuzzManifest(f *testing.F) {
	m := newManifest(7, 3, testServers, 2)
	m.files = []fileSum{{"000004.sst", 100, 5}, {"CURRENT", 0, 0}}
	b, err := m.encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := parseManifest(b)
		if err != nil {
			return
		}
		if again, err := m.encode(); err != nil || !bytes.Equal(again, b) {
			t.Fatalf("%x encodes to %x, %v", b, again, err)
		}
	})
}

// A node cannot vote while it receives a snapshot, so it must detect a sender that stops in the middle of the
// transfer.
func TestAStalledSnapshotTransferTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newTestNode(t, vfs.NewMem()), newTestNode(t, vfs.NewMem())
		stalled := make(chan time.Duration, 1)
		start := time.Now()
		const timeout = 3 * time.Second
		b.reopenWith(timeout, func() { stalled <- time.Since(start) })
		if err := errors.Join(a.take(a.fill(5)), a.send(b, nil)); err != nil {
			t.Fatal(err)
		}
		meta, r, err := a.newest()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		sink, err := b.snapshots.Create(1, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
		if err != nil {
			t.Fatal(err)
		}
		piece := make([]byte, 100)
		for range 5 { // a slow sender that keeps making progress does not count as stalled
			time.Sleep(timeout - time.Millisecond)
			if _, err := r.Read(piece); err != nil {
				t.Fatal(err)
			}
			if _, err := sink.Write(piece); err != nil {
				t.Fatal(err)
			}
		}
		last := time.Since(start)
		if got := <-stalled - last; got != timeout {
			t.Errorf("timed out %v after the last bytes, want %v", got, timeout)
		}
		if err := sink.Cancel(); err != nil {
			t.Error(err)
		}
	})
}

// After a crash at any point, all listed snapshots are intact, and the newest is at least as new as the last
// completed snapshot. The database is consistent, and either is at least as new as that snapshot or can be
// restored from it.
func TestSnapshotsSurviveAnyCrash(t *testing.T) {
	r := testrand.New(t)
	mem := vfs.NewCrashableMem()
	type crash struct {
		fs       *vfs.MemFS
		promised uint64 // index of the last finished snapshot
	}
	var (
		mu       sync.Mutex
		crashes  []crash
		promised uint64
		hashes   = map[uint64][32]byte{}
	)
	fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && r.IntN(3) == 0 {
			// Keep either all unsynced data or none. Pebble relies on changes to a directory becoming durable in
			// order, as they do on a journaling file system.
			cfg := vfs.CrashCloneCfg{UnsyncedDataPercent: 100 * r.IntN(2), RNG: r}
			crashes = append(crashes, crash{mem.CrashClone(cfg), promised})
		}
		return nil
	}))
	promise := func(index uint64) {
		mu.Lock()
		defer mu.Unlock()
		promised = index
	}
	a, leader := newTestNode(t, fs), newTestNode(t, vfs.NewMem())
	grow := func(s *testNode) uint64 {
		for range 4 {
			hashes[s.fill(1)] = s.hash()
		}
		return s.index()
	}
	for range 3 {
		index := grow(a)
		if err := a.take(index); err != nil {
			t.Fatal(err)
		}
		promise(index)
	}
	var index uint64
	for range 4 {
		index = grow(leader)
	}
	if err := errors.Join(leader.take(index), leader.send(a, nil)); err != nil {
		t.Fatal(err)
	}
	if err := a.restore(); err != nil {
		t.Fatal(err)
	}
	promise(index)
	index = grow(a)
	if err := a.take(index); err != nil {
		t.Fatal(err)
	}
	mu.Lock() // Pebble may still be removing files
	seen := slices.Clone(crashes)
	mu.Unlock()
	t.Logf("%d crashes", len(seen))
	if len(seen) < 50 {
		t.Errorf("%d crashes are too few to show anything", len(seen))
	}
	for i, crash := range seen {
		checkCrash(t, i, newTestNode(t, crash.fs), crash.promised, hashes)
	}
}

func checkCrash(t *testing.T, i int, s *testNode, promised uint64, hashes map[uint64][32]byte) {
	t.Helper()
	if want, known := hashes[s.index()]; s.index() != 0 && known && s.hash() != want {
		t.Fatalf("crash %d: rows of entry %d differ", i, s.index())
	}
	list, err := s.snapshots.List()
	if err != nil || len(list) != len(s.snapshots.stored) {
		t.Fatalf("crash %d: damaged snapshots, %v", i, err)
	}
	newest := uint64(0)
	if len(list) > 0 {
		newest = list[0].Index
		if newest > s.index() { // the crash came after the snapshot was received, but before it was restored
			if err := s.restore(); err != nil {
				t.Fatalf("crash %d: %v", i, err)
			}
		} else if err := s.send(newTestNode(t, vfs.NewMem()), nil); err != nil {
			t.Fatalf("crash %d: %v", i, err)
		}
	}
	if newest < promised || s.index() < newest {
		t.Fatalf("crash %d: snapshot of entry %d, rows of %d; promised was %d", i, newest, s.index(), promised)
	}
}

// An earlier release decodes a manifest and encodes it to the same bytes.
func TestReleaseReadsAManifest(t *testing.T) {
	m := newManifest(7, 3, raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "b"}}}, 2)
	m.files = []fileSum{{"000004.sst", 100, 5}, {"CURRENT", 0, 0}}
	b, err := m.encode()
	if err != nil {
		t.Fatal(err)
	}
	released.Beside(t, func(_ *testing.T, old *released.Reader) { old.Repeats("manifest", b) })
}
