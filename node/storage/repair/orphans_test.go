package repair

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

var errNoLabel = errors.New("no label")

// fakeRecords simulates the registry. It knows which attempts are referenced by a record, and which are fenced,
// that is, can no longer be committed.
type fakeRecords struct {
	parts    map[metadata.PartRef]bool // the records in this node's copy of the registry
	late     map[layout.AttemptID]bool // attempts with a record that this node's copy lacks
	fenced   map[layout.AttemptID]bool
	silent   bool
	asked    int // number of attempts passed to Collectable
	approved map[layout.AttemptID]bool
}

func newFakeRecords() *fakeRecords {
	return &fakeRecords{
		parts: map[metadata.PartRef]bool{}, late: map[layout.AttemptID]bool{},
		fenced: map[layout.AttemptID]bool{}, approved: map[layout.AttemptID]bool{},
	}
}

func (f *fakeRecords) NamedHere(refs []metadata.PartRef) (named []bool, _ error) {
	for _, ref := range refs {
		named = append(named, f.parts[ref])
	}
	return named, nil
}

func (f *fakeRecords) Collectable(_ context.Context, attempts []layout.AttemptID) (map[layout.AttemptID]bool, error) {
	if f.silent {
		return nil, metadata.ErrUnavailable
	}
	f.asked += len(attempts)
	named := map[layout.AttemptID]bool{}
	for ref := range f.parts {
		named[ref.Attempt] = true
	}
	free := map[layout.AttemptID]bool{}
	for _, a := range attempts {
		free[a] = f.fenced[a] && !named[a] && !f.late[a]
		f.approved[a] = f.approved[a] || free[a]
	}
	return free, nil
}

// fakeParts lists the records of a fakeRecords as parts that have one chunk, in slot 0 of group 0.
type fakeParts struct {
	*healBench // for the other methods of PartRecords
	records    *fakeRecords
}

func (f fakeParts) AllParts(after *metadata.OwnedPart, limit int) (parts []metadata.OwnedPart, _ error) {
	for ref := range f.records.parts {
		if after == nil || ref.Number > after.Number {
			l := layout.Layout{Attempt: ref.Attempt, Slots: []uint8{0}}
			parts = append(parts, metadata.OwnedPart{Part: metadata.Part{Number: ref.Number, Layout: l}})
		}
	}
	slices.SortFunc(parts, func(a, b metadata.OwnedPart) int { return int(a.Number) - int(b.Number) })
	return parts[:min(limit, len(parts))], nil
}

// watchedStore fails the test if a chunk is deleted that Collectable has not approved.
type watchedStore struct {
	chunkstore.Store
	t       *testing.T
	records *fakeRecords
}

func (s watchedStore) Delete(ctx context.Context, id layout.ChunkID) error {
	if !s.records.approved[id.Attempt] {
		s.t.Errorf("chunk %s is deleted without a verdict", id)
	}
	return s.Store.Delete(ctx, id)
}

type orphanBench struct {
	*fakeRecords
	*Orphans
	t     *testing.T
	drive *chunkstore.Memory
	walks bool // the scan uses a Walker
	freed int64
	read  int // number of labels read
	saved OrphansState
}

func newOrphanBench(t *testing.T, walks bool) *orphanBench {
	b := &orphanBench{fakeRecords: newFakeRecords(), t: t, walks: walks, drive: chunkstore.NewMemory()}
	b.restart()
	return b
}

// restart creates a new Orphans from the saved state, as a restart of the node does.
func (b *orphanBench) restart() {
	b.Orphans = NewOrphans(OrphansConfig{
		Records: b, Drive: watchedStore{b.drive, b.t, b.fakeRecords},
		Owner: func(label []byte) (id layout.UploadID, n layout.PartNumber, err error) {
			b.read++
			if len(label) < 2 {
				return id, 0, errNoLabel
			}
			return id, layout.PartNumber(binary.BigEndian.Uint16(label)), nil
		},
		Needs:  func(context.Context, chunkstore.Info) (bool, error) { return false, nil },
		Freed:  func(bytes int64) { b.freed += bytes },
		Save:   func(s OrphansState) error { b.saved = s; return nil },
		Logger: slog.New(slog.DiscardHandler),
	}, b.saved)
	if b.walks {
		view := &layout.View{Groups: []layout.Group{{Slots: []layout.DriveID{driveID(0)}}}}
		records := fakeParts{&healBench{view: view}, b.fakeRecords}
		addWalker(NewHealer(HealerConfig{
			Records: records, Self: driveID(0), Store: b.drive, View: records.seen, Now: func() layout.RegistryTime { return 0 },
		}), b.Orphans)
	}
}

// put stores chunk 0 of an attempt with a label for part n, or without a label if n is negative.
func (b *orphanBench) put(a layout.AttemptID, n int) {
	b.t.Helper()
	var label []byte
	if n >= 0 {
		label = binary.BigEndian.AppendUint16(nil, uint16(n))
	}
	w, err := b.drive.Create(b.t.Context(), layout.ChunkID{Attempt: a}, label)
	if err == nil {
		err = errors.Join(w.WriteBlock([]byte("block")), w.Commit())
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *orphanBench) has(a layout.AttemptID) bool {
	_, err := b.drive.Stat(b.t.Context(), layout.ChunkID{Attempt: a})
	return err == nil
}

func attempt(n int) layout.AttemptID { return layout.NewAttemptID(1, 0, uint64(n)) }

func TestOrphansAreFreedPastTheirFence(t *testing.T) {
	forBothScans(t, testOrphansAreFreedPastTheirFence)
}

func testOrphansAreFreedPastTheirFence(t *testing.T, walks bool) {
	b := newOrphanBench(t, walks)
	const named, mislabelled, unknownHere, underWay, orphan, blank = 1, 2, 3, 4, 5, 6
	for a := named; a <= orphan; a++ {
		b.put(attempt(a), a)
		b.fenced[attempt(a)] = a != underWay
	}
	b.put(attempt(blank), -1)
	b.fenced[attempt(blank)] = true
	b.parts[metadata.PartRef{Number: named, Attempt: attempt(named)}] = true
	b.parts[metadata.PartRef{Number: 99, Attempt: attempt(mislabelled)}] = true
	b.late[attempt(unknownHere)] = true

	b.silent = true
	if _, err := sweepOrphans(t, b.Orphans); !errors.Is(err, metadata.ErrUnavailable) {
		t.Errorf("Sweep = %v with a registry that cannot be asked", err)
	}
	b.silent = false
	for range 2 {
		if _, err := sweepOrphans(t, b.Orphans); err != nil {
			t.Fatal(err)
		}
	}
	for a := named; a <= blank; a++ {
		if want := a < orphan; b.has(attempt(a)) != want {
			t.Errorf("attempt %d is there: %t, want %t", a, !want, want)
		}
	}
	want := Pass{Chunks: 4, Unnamed: 3}
	if walks {
		want.Unnamed-- // a wrong label does not mislead a walk
	}
	if last, passes := b.Last(); b.freed != 10 || last != want || passes != 2 {
		t.Errorf("freed %d bytes, last pass %+v of %d", b.freed, last, passes)
	}
}

// Passes over many pages delete all orphans and nothing else, while the registry is sometimes unavailable and more
// attempts become fenced.
func TestAllOrphansGoAndNothingElse(t *testing.T) {
	testtier.Gate(t)
	forBothScans(t, testAllOrphansGoAndNothingElse)
}

func testAllOrphansGoAndNothingElse(t *testing.T, walks bool) {
	testrace.Skip(t, "shares no memory")
	r := testrand.New(t)
	b := newOrphanBench(t, walks)
	for a := range 3000 {
		b.put(attempt(a), a)
		b.fenced[attempt(a)] = r.IntN(2) == 0
		if r.IntN(2) == 0 {
			b.parts[metadata.PartRef{Number: layout.PartNumber(a), Attempt: attempt(a)}] = true
		}
	}
	for range 20 {
		b.silent = r.IntN(3) == 0
		if _, err := sweepOrphans(t, b.Orphans); err != nil && !errors.Is(err, metadata.ErrUnavailable) {
			t.Fatal(err)
		}
		for range 100 {
			b.fenced[attempt(r.IntN(3000))] = true
		}
	}
	b.silent = false
	for range 2 { // the first call may only finish an interrupted pass, or miss an orphan; see marks
		if _, err := sweepOrphans(t, b.Orphans); err != nil {
			t.Fatal(err)
		}
	}
	for a := range 3000 {
		named := b.parts[metadata.PartRef{Number: layout.PartNumber(a), Attempt: attempt(a)}]
		if want := named || !b.fenced[attempt(a)]; b.has(attempt(a)) != want {
			t.Errorf("attempt %d is there: %t; named: %t, fenced: %t", a, !want, named, b.fenced[attempt(a)])
		}
	}
}

// After a restart, a pass does not read the labels of finished pages again, and does not skip a possible orphan
// that the registry had not confirmed yet. With a Walker, the pass starts again, but parses no labels.
func TestAnOrphanScanResumesAfterARestart(t *testing.T) {
	forBothScans(t, testAnOrphanScanResumesAfterARestart)
}

func testAnOrphanScanResumesAfterARestart(t *testing.T, walks bool) {
	const chunks, orphan = 3 * listPage, 2*listPage + 7
	b := newOrphanBench(t, walks)
	for a := range chunks {
		b.put(attempt(a), a)
		b.fenced[attempt(a)] = true
		b.parts[metadata.PartRef{Number: layout.PartNumber(a), Attempt: attempt(a)}] = true
	}
	delete(b.parts, metadata.PartRef{Number: orphan, Attempt: attempt(orphan)})
	b.silent = true
	if _, err := sweepOrphans(t, b.Orphans); !errors.Is(err, metadata.ErrUnavailable) {
		t.Fatalf("Sweep = %v with a registry that cannot be asked", err)
	}
	restLabels, allLabels := listPage, chunks-1
	if walks {
		restLabels, allLabels = 0, 0
	}
	b.silent, b.read = false, 0
	b.restart()
	pass, err := sweepOrphans(t, b.Orphans)
	if want := (Pass{Chunks: chunks, Unnamed: 1, Freed: 1}); err != nil || pass != want || b.has(attempt(orphan)) || b.read != restLabels {
		t.Errorf("the rest of the pass: %+v, %v, with %d labels read; want %+v with %d", pass, err, b.read, want, restLabels)
	}
	b.read = 0
	if pass, err := sweepOrphans(t, b.Orphans); err != nil || pass != (Pass{Chunks: chunks - 1}) || b.read != allLabels {
		t.Errorf("the next pass: %+v, %v, with %d labels read", pass, err, b.read)
	}
}

// A drive that joins a cluster is scanned again soon only if it already has chunks.
func TestANewStoreWaitsForTheInterval(t *testing.T) {
	forBothScans(t, testANewStoreWaitsForTheInterval)
}

func testANewStoreWaitsForTheInterval(t *testing.T, walks bool) {
	for _, brings := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := newOrphanBench(t, walks)
			b.cfg.Cluster, b.cfg.Interval = layout.ClusterID{1}, time.Hour
			if brings {
				b.put(layout.AttemptID{1}, 1)
			}
			t.Cleanup(startWalker(t, b.Orphans))
			go func() { _ = b.Run(t.Context()) }() // ends with the test
			time.Sleep(time.Minute)
			if _, passes := b.Last(); passes == 0 || (passes > 1) != brings {
				t.Errorf("with chunks %t: %d passes in a minute", brings, passes)
			}
		})
	}
}
