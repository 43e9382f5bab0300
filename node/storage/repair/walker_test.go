package repair

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

// countedRegistry wraps the registry's real state machine, and counts the part records that it returns.
type countedRegistry struct {
	*metadatatest.Registry
	swept, walked, pending atomic.Int64
	hidesPending           bool  // as if the index had lost its rows
	refusal                error // returned by Collectable for an empty list of attempts
}

func (r *countedRegistry) AllParts(after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, error) {
	parts, err := r.Registry.AllParts(after, limit)
	r.swept.Add(int64(len(parts)))
	return parts, err
}

func (r *countedRegistry) ReadLayouts(after *metadata.OwnedPart, page []metadata.OwnedPart) (int, error) {
	n, err := r.Registry.ReadLayouts(after, page)
	r.walked.Add(int64(n))
	return n, err
}

func (r *countedRegistry) PendingParts(g layout.GroupID, slot uint8, after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, bool, error) {
	if r.hidesPending {
		return nil, true, nil
	}
	parts, indexed, err := r.Registry.PendingParts(g, slot, after, limit)
	r.pending.Add(int64(len(parts)))
	return parts, indexed, err
}

func (r *countedRegistry) Collectable(ctx context.Context, attempts []layout.AttemptID) (map[layout.AttemptID]bool, error) {
	if len(attempts) == 0 && r.refusal != nil {
		return nil, r.refusal
	}
	return r.Registry.Collectable(ctx, attempts)
}

// newCountedRegistry returns a registry with one node of incarnation 1, a bucket, and the given groups.
func newCountedRegistry(t testing.TB, v metadata.Version, groups []layout.Group) *countedRegistry {
	r := &countedRegistry{Registry: metadatatest.New(t, v)}
	start := metadata.StartNode{Request: layout.NewRequestID(), Node: layout.NodeID{1}}
	for _, id := range groups[0].Slots {
		start.Stores = append(start.Stores, metadata.Drive{ID: id})
	}
	_, err := r.StartNode(t.Context(), start)
	if err := errors.Join(err, r.CreateGroups(t.Context(), groups[0].Scheme, groups), r.CreateBucket(t.Context(), metadata.Bucket{Name: "b"})); err != nil {
		t.Fatal(err)
	}
	return r
}

// walkBench is a node with six drives in one group.
type walkBench struct {
	*healBench
	r        *rand.Rand
	registry *countedRegistry
	walker   *Walker
	routines []*routine
	orphans  []*Orphans
	labels   atomic.Int64 // number of labels read for orphans
	held     bool         // OrphansConfig.Needs keeps every orphan
}

func newWalkBench(t *testing.T, v metadata.Version) *walkBench {
	b := &walkBench{healBench: newRewriteBench(t), r: testrand.New(t)}
	b.view.Groups[0].Epoch = 1
	b.registry = newCountedRegistry(t, v, b.view.Groups)
	b.walker = NewWalker(WalkerConfig{
		Records: b.registry, Garbage: b.registry, View: b.seen, Now: b.registry.Now, Interval: time.Hour, Logger: slog.New(slog.DiscardHandler),
		Owner: func(label []byte) (layout.UploadID, layout.PartNumber, error) {
			var n int
			if _, err := fmt.Sscanf(string(label), "label %d", &n); err != nil {
				return layout.UploadID{}, 0, err
			}
			return b.parts[n].Upload, 0, nil
		},
	})
	for i, store := range b.stores {
		cfg := b.healer(i).cfg
		cfg.Records = b.registry
		cfg.Attempt = func() (layout.AttemptID, error) { return layout.NewAttemptID(1, 0, b.r.Uint64()>>24|1<<32), nil }
		h := NewHealer(cfg)
		o := NewOrphans(OrphansConfig{
			Records: b.registry, Drive: store, Freed: func(int64) {}, Save: func(OrphansState) error { return nil }, Logger: cfg.Logger,
			Needs: func(context.Context, chunkstore.Info) (bool, error) { b.labels.Add(1); return b.held, nil },
		}, OrphansState{})
		b.walker.Add(h, o, func() int { return len(store.Index(layout.ChunkID{}, 1<<20)) })
		b.routines, b.orphans = append(b.routines, &routine{Healer: h, held: h.heldSlots(b.view)}), append(b.orphans, o)
	}
	return b
}

// commit records a part as an object.
func (b *walkBench) commit(p *metadata.OwnedPart) *metadata.OwnedPart {
	b.t.Helper()
	if _, err := b.registry.PutObject(b.t.Context(), metadata.PutObject{Bucket: "b", Key: p.Upload.String(), ID: p.Upload, Part: p.Part}); err != nil {
		b.t.Fatal(err)
	}
	return p
}

func (b *walkBench) fill(parts int) {
	for range parts {
		b.commit(b.put(b.r, 100))
	}
}

// putWithout records a part whose chunk on a drive was never written.
func (b *walkBench) putWithout(drive int) {
	p := b.put(b.r, 100)
	b.lose(p, drive, false)
	p.Layout.Durable &^= 1 << slices.Index(p.Layout.Slots, uint8(drive))
	b.commit(p)
}

func (b *walkBench) walk() {
	b.t.Helper()
	if err := b.walker.newWalk(true).run(b.t.Context()); err != nil {
		b.t.Fatal(err)
	}
}

// wantPass runs the next pass of a drive's Healer, and checks every field of the result except Chunks.
func (b *walkBench) wantPass(drive int, want Healed) {
	b.t.Helper()
	b.routines[drive].blockedUntil = time.Time{}
	got, err := b.routines[drive].next(b.t.Context())
	if got.Chunks = 0; err != nil || got != want {
		b.t.Fatalf("pass on drive %d: %+v, %v; want %+v", drive, got, err, want)
	}
}

// wantWhole checks that every recorded part has all its chunks and is readable.
func (b *walkBench) wantWhole() {
	b.t.Helper()
	parts, err := b.registry.Registry.AllParts(nil, 1<<20)
	if err != nil || len(parts) == 0 {
		b.t.Fatal(len(parts), err)
	}
	b.parts = parts
	b.checkWhole(b.r)
}

func (b *walkBench) runWalker() {
	ended := make(chan error)
	go func() { ended <- b.walker.Run(b.t.Context()) }()
	b.t.Cleanup(func() { <-ended })
}

func TestRoutinePassReadsOnlyPartsWithWork(t *testing.T) {
	b := newWalkBench(t, metadata.Version7)
	b.fill(50)
	b.putWithout(2)
	b.putWithout(3)
	b.commit(b.putUnder(b.r, layout.Scheme{Data: 2, Parity: 2}, layout.SmallPartSize+1))
	b.wantPass(2, Healed{Rebuilt: 1})
	b.wantPass(3, Healed{Rebuilt: 1})
	b.wantPass(int(b.parts[52].Layout.Slots[0]), Healed{Widened: 1})
	for drive := range b.stores {
		b.wantPass(drive, Healed{})
	}
	if pending, swept := b.registry.pending.Load(), b.registry.swept.Load(); pending != 3 || swept != 0 {
		t.Errorf("read %d parts by the index and %d by scanning; want 3 and 0", pending, swept)
	}
}

// The index lists a part under the group that it was written to, even after a split. Here one of the two new
// groups has moved a slot to another drive, so the original drive must heal only the parts of the other group.
func TestRoutinePassFollowsSplits(t *testing.T) {
	b := newWalkBench(t, metadata.Version7)
	for range 20 {
		b.putWithout(2)
	}
	whole := b.view.Groups[0]
	first, second := whole, whole
	first.ID, second.ID, second.Slots = 1, 2, slices.Clone(whole.Slots)
	second.Slots[2] = driveID(40)
	whole.Ended, whole.Slots, whole.Halves = true, nil, 1
	b.view = &layout.View{Drives: b.view.Drives, Groups: []layout.Group{whole, first, second}}
	own := 0
	for _, p := range b.parts {
		if layout.Resolve(b.view.Groups, p.Layout) == first.ID {
			own++
		}
	}
	if own == 0 || own == len(b.parts) {
		t.Fatalf("%d of %d parts are in the first half", own, len(b.parts))
	}
	b.wantPass(2, Healed{Rebuilt: own})
}

func TestHealerScansWithoutACompleteIndex(t *testing.T) {
	for _, v := range []metadata.Version{metadata.Version6, metadata.Version7} {
		b := newWalkBench(t, v)
		b.fill(5)
		b.putWithout(2)
		b.lose(&b.parts[0], 2, false)
		if v == metadata.Version7 {
			if err := b.registry.Reindex(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		b.wantPass(2, Healed{Rebuilt: 2})
		b.wantWhole()
	}
}

func TestWalkFindsWhatTheIndexDoesNotList(t *testing.T) {
	b := newWalkBench(t, metadata.Version7)
	b.fill(healPage + 10)
	b.putWithout(2)
	b.registry.hidesPending = true
	for i := range 3 {
		b.lose(&b.parts[i], 4, false)
	}
	if err := b.registry.DeleteObject(t.Context(), "b", b.parts[0].Upload.String()); err != nil {
		t.Fatal(err)
	}
	b.wantPass(2, Healed{})
	b.wantPass(4, Healed{})
	b.walk()
	if walked := b.registry.walked.Load(); walked != int64(len(b.parts)) {
		t.Errorf("the walk read %d rows for %d parts on six drives", walked, len(b.parts))
	}
	if last, _ := b.routines[0].Last(); last.Chunks != len(b.parts) {
		t.Errorf("%d chunks on a drive, want %d", last.Chunks, len(b.parts))
	}
	b.wantPass(2, Healed{Rebuilt: 1})
	b.wantPass(4, Healed{Rebuilt: 2}) // not the deleted part
	if swept := b.registry.swept.Load(); swept != 0 {
		t.Errorf("healers scanned %d rows", swept)
	}
	b.parts = b.parts[1:]
	b.parts[len(b.parts)-1].Layout.Durable = 1<<6 - 1
	b.checkWhole(b.r)
}

// Lost chunks are retried and reported without another walk, even if there are more than maxNotes.
func TestLostChunksWaitUntilTheyCanBeHealed(t *testing.T) {
	for _, lost := range []int{3, maxNotes + 5} {
		if lost > maxNotes && testrace.Enabled {
			continue
		}
		b := newWalkBench(t, metadata.Version7)
		b.fill(lost)
		for i := range lost {
			b.lose(&b.parts[i], 4, false)
		}
		b.up(0, false)
		b.up(1, false)
		b.walk()
		b.wantPass(4, Healed{Left: lost})
		swept := b.registry.swept.Load()
		b.wantPass(4, Healed{Left: lost})
		if again := b.registry.swept.Load(); again != swept || (swept > 0) != (lost > maxNotes) {
			t.Errorf("%d lost chunks: scanned %d rows, then %d more", lost, swept, again-swept)
		}
		b.up(0, true)
		b.up(1, true)
		others := max(0, lost-maxNotes)
		b.wantPass(4, Healed{Rebuilt: lost - others, Left: others})
		b.wantPass(4, Healed{Rebuilt: others})
		if n := len(b.stores[4].Index(layout.ChunkID{}, 1<<20)); n != lost {
			t.Errorf("%d of %d chunks are back", n, lost)
		}
	}
}

func TestBlockedHealerBacksOffUntilADriveReturns(t *testing.T) {
	b := newWalkBench(t, metadata.Version7)
	b.putWithout(2)
	b.up(0, false)
	b.up(1, false)
	b.wantPass(2, Healed{Left: 1})
	r := b.routines[2]
	if r.blockedUntil.IsZero() {
		t.Fatal("no back-off after a pass that got nowhere")
	}
	r.blockedUntil = time.Now().Add(time.Hour)
	if _, err := r.next(t.Context()); err != nil || b.registry.pending.Load() != 1 {
		t.Fatalf("read %d parts, %v; want no second pass", b.registry.pending.Load(), err)
	}
	b.view = &layout.View{Groups: b.view.Groups, Drives: map[layout.DriveID]layout.DriveStatus{}}
	for i := range b.stores {
		b.up(i, true)
	}
	if healed, err := r.next(t.Context()); err != nil || healed.Rebuilt != 1 {
		t.Errorf("after the drives returned: %+v, %v", healed, err)
	}
}

// plant stores a chunk that no record references.
func (b *walkBench) plant(drive int, a layout.AttemptID) layout.ChunkID {
	b.t.Helper()
	w, err := b.stores[drive].Create(b.t.Context(), layout.ChunkID{Attempt: a}, nil)
	if err == nil {
		err = errors.Join(w.WriteBlock([]byte("block")), w.Commit())
	}
	if err != nil {
		b.t.Fatal(err)
	}
	return layout.ChunkID{Attempt: a}
}

func TestWalkFreesOnlyOrphansPastTheirFence(t *testing.T) {
	b := newWalkBench(t, metadata.Version7)
	b.fill(20)
	now := metadata.AttemptLifetime + 1
	if err := b.registry.SetTime(now); err != nil {
		t.Fatal(err)
	}
	orphan, underWay := b.plant(3, layout.NewAttemptID(1, 0, 1000)), b.plant(3, layout.NewAttemptID(1, now, 1))
	b.runWalker()
	sweep := func(want Pass, labels int64) {
		t.Helper()
		b.labels.Store(0)
		if pass, err := b.orphans[3].Sweep(t.Context()); err != nil || pass != want || b.labels.Load() != labels {
			t.Fatalf("%+v, %v, with %d labels read; want %+v with %d", pass, err, b.labels.Load(), want, labels)
		}
	}
	b.registry.refusal = metadata.ErrOtherHistory
	if _, err := b.orphans[3].Sweep(t.Context()); !errors.Is(err, b.registry.refusal) {
		t.Errorf("Sweep = %v after the registry forbade freeing", err)
	}
	b.registry.refusal, b.held = nil, true
	sweep(Pass{Chunks: 22, Unnamed: 2, Needed: 1}, 1)
	b.held = false
	sweep(Pass{Chunks: 22, Unnamed: 2, Freed: 1}, 1)

	// Without groups in the view, the walk considers every chunk unreferenced. It still frees nothing, because the
	// registry's Collectable checks the records themselves.
	view := b.view
	b.view = &layout.View{}
	sweep(Pass{Chunks: 21, Unnamed: 21}, 0)
	b.view = view
	_, orphanStays := b.stores[3].Size(orphan)
	if _, stays := b.stores[3].Size(underWay); orphanStays || !stays {
		t.Errorf("the orphan is there: %t; the chunk that may still be recorded: %t", orphanStays, stays)
	}
	b.wantWhole()
}

// moveSlot changes the healers' view so that a slot finished moving to another drive at the given time.
func (b *walkBench) moveSlot(slot int, settled layout.RegistryTime) {
	g := b.view.Groups[0]
	g.Slots, g.Moves = slices.Clone(g.Slots), make([]layout.Move, len(g.Slots))
	g.Slots[slot], g.Moves[slot] = driveID(40), layout.Move{Epoch: 1, Settled: settled}
	b.view = &layout.View{Drives: b.view.Drives, Groups: []layout.Group{g}}
	b.stores[slot] = &faultyStore{Replacer: chunkstore.NewMemory(), t: b.t}
	for _, p := range b.parts {
		id := p.Layout.Chunk(slices.Index(p.Layout.Slots, uint8(slot)))
		w, err := b.stores[slot].Create(b.t.Context(), id, nil)
		if err == nil {
			err = errors.Join(w.WriteBlock(make([]byte, p.Layout.Scheme.ChunkSize(p.Layout.Size))), w.Commit())
		}
		if err != nil {
			b.t.Fatal(err)
		}
	}
}

func TestFormerHolderFreesASlotWithoutAWalk(t *testing.T) {
	b := newWalkBench(t, metadata.Version7)
	b.fill(4)
	b.moveSlot(2, 5000)
	b.now = 5999
	b.wantPass(2, Healed{})
	b.now = 6000
	b.wantPass(2, Healed{LetGo: 4})
	b.wantPass(2, Healed{})
	if swept := b.registry.swept.Load(); swept != 4 {
		t.Errorf("scanned %d rows, want 4", swept)
	}
}

func TestWalkFindsStraysAfterARestart(t *testing.T) {
	b := newWalkBench(t, metadata.Version7)
	b.fill(4)
	b.moveSlot(2, 5000)
	b.now, b.routines[2].held = 6000, nil
	b.wantPass(2, Healed{})
	b.walk()
	b.wantPass(2, Healed{LetGo: 4})
}

func TestDamagedLabelStartsAScan(t *testing.T) {
	b := newWalkBench(t, metadata.Version7)
	b.fill(3)
	b.lose(&b.parts[0], 0, true)
	b.routines[0].Doubt(b.parts[0].Layout.Chunk(0))
	if len(b.routines[0].notes.wake) == 0 {
		t.Error("the healer was not woken")
	}
	b.wantPass(0, Healed{Rebuilt: 1})
	b.wantWhole()
}

// slowRecords has empty parts, each of which takes 10 µs to read.
type slowRecords struct {
	WalkRecords
	parts, left int
	began       []time.Duration // the start time of each walk, relative to start
	start       time.Time
}

func (s *slowRecords) Garbage(*metadata.Garbage, int) ([]metadata.Garbage, error) { return nil, nil }

func (s *slowRecords) ReadLayouts(after *metadata.OwnedPart, page []metadata.OwnedPart) (int, error) {
	if after == nil {
		s.left, s.began = s.parts, append(s.began, time.Since(s.start))
	}
	n := min(s.left, len(page))
	s.left -= n
	time.Sleep(time.Duration(n) * 10 * time.Microsecond)
	return n, nil
}

func TestWalksArePacedByTheirWorkingTime(t *testing.T) {
	const m = time.Minute
	for parts, want := range map[int][]time.Duration{
		1000:    {0, 10 * m, 20 * m, 25 * m, 25*m + 2*time.Second, 30 * m, 40 * m},
		600_000: {0, 20 * m, 25 * m}, // 6 s of work
	} {
		synctest.Test(t, func(t *testing.T) {
			records := &slowRecords{parts: parts, start: time.Now()}
			view := &layout.View{}
			w := NewWalker(WalkerConfig{
				Records: records, Garbage: records, View: func() *layout.View { return view }, Now: func() layout.RegistryTime { return 0 }, Interval: 10 * m,
			})
			o := NewOrphans(OrphansConfig{Save: func(OrphansState) error { return nil }}, OrphansState{})
			w.Add(NewHealer(HealerConfig{Records: &healBench{}, Store: chunkstore.NewMemory()}), o, func() int { return 1 })
			ctx, stop := context.WithTimeout(t.Context(), 44*m)
			defer stop()
			go func() {
				time.Sleep(25 * m)
				if _, err := o.Sweep(ctx); err != nil { // urgent
					t.Error(err)
				}
				_, _ = o.sweep(ctx, false) // in the large registry, ctx ends first
			}()
			_ = w.Run(ctx) // never fails
			if !slices.Equal(records.began, want) {
				t.Errorf("%d parts: walks began at %v, want %v", parts, records.began, want)
			}
		})
	}
}

func TestMarksHideFewChunksAndNoneTwice(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	const chunks = 100_000
	filters := []marks{newMarks(chunks), newMarks(chunks), newMarks(chunks), newMarks(chunks), newMarks(chunks), newMarks(chunks)}
	for n := range chunks {
		for _, m := range filters {
			if m.add(layout.ChunkID{Attempt: attempt(n)}); !m.has(layout.ChunkID{Attempt: attempt(n)}) {
				t.Fatal("a mark is lost")
			}
		}
	}
	hidden := 0
	for n := range chunks {
		id := layout.ChunkID{Attempt: attempt(n), Index: 1}
		if filters[0].has(id) {
			hidden++
		}
		if !slices.ContainsFunc(filters, func(m marks) bool { return !m.has(id) }) {
			t.Errorf("chunk %s is hidden from every walk", id)
		}
	}
	if hidden > chunks/100 {
		t.Errorf("%d of %d unmarked chunks are hidden", hidden, chunks)
	}
}

var walkParts = flag.Int("walk-parts", 100_000, "parts in BenchmarkWalk")

// indexOnly is a drive that has only an index and no data. Its chunks are sorted and all have the same size.
type indexOnly struct {
	chunkstore.Replacer
	ids  []layout.ChunkID
	size int64
}

func (s *indexOnly) Size(id layout.ChunkID) (int64, bool) {
	_, found := slices.BinarySearchFunc(s.ids, id, layout.ChunkID.Compare)
	return s.size, found
}

func (s *indexOnly) Index(after layout.ChunkID, limit int) []chunkstore.Info {
	i, found := slices.BinarySearchFunc(s.ids, after, layout.ChunkID.Compare)
	if found {
		i++
	}
	page := make([]chunkstore.Info, min(limit, len(s.ids)-i))
	for j := range page {
		page[j].ID = s.ids[i+j]
	}
	return page
}

// BenchmarkWalk measures the working time of a walk on a node that has one chunk of every part.
func BenchmarkWalk(b *testing.B) {
	g := layout.Group{Epoch: 1, Purpose: layout.Purpose{Scheme: layout.Scheme{Data: 4, Parity: 2}}}
	for i := range 6 {
		g.Slots = append(g.Slots, driveID(i))
	}
	view := &layout.View{Groups: []layout.Group{g}}
	registry := newCountedRegistry(b, metadata.Version7, view.Groups)
	l := layout.Layout{Scheme: g.Scheme, Size: 1 << 20, Slots: []uint8{0, 1, 2, 3, 4, 5}, Durable: 1<<6 - 1}
	store := &indexOnly{size: l.Scheme.ChunkSize(l.Size)}
	for n := range *walkParts {
		l.Attempt = attempt(n + 1)
		store.ids = append(store.ids, l.Chunk(0))
		put := metadata.PutObject{Bucket: "b", Key: l.Attempt.String(), ID: layout.NewUploadID(), Part: metadata.Part{Size: l.Size, Layout: l}}
		if _, err := registry.PutObject(b.Context(), put); err != nil {
			b.Fatal(err)
		}
	}
	w := NewWalker(WalkerConfig{Records: registry, Garbage: registry, View: func() *layout.View { return view }, Now: registry.Now})
	h := NewHealer(HealerConfig{Records: registry, Self: driveID(0), Store: store})
	w.Add(h, &Orphans{}, func() int { return len(store.ids) })
	var worked time.Duration
	b.ReportAllocs()
	for b.Loop() {
		k := w.newWalk(true)
		if err := k.run(b.Context()); err != nil || k.rows != *walkParts || h.notes.fresh {
			b.Fatalf("%d rows, %v; found work: %t", k.rows, err, h.notes.fresh)
		}
		worked += k.worked
	}
	b.ReportMetric(float64(worked.Nanoseconds())/float64(b.N**walkParts), "work-ns/part")
}

// DiscardedParts answers as a registry whose index is incomplete.
func (*slowRecords) DiscardedParts([]metadata.OwnedPart) ([]bool, bool, error) {
	return nil, false, nil
}
