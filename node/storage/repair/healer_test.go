package repair

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// faultyStore is an in-memory drive that can be offline, slow, or have corrupt chunks.
type faultyStore struct {
	chunkstore.Replacer
	t              *testing.T
	corrupt        map[layout.ChunkID]bool
	offline        atomic.Bool // atomic, because an abandoned read may still check it
	allowDelete    bool        // deleting chunks is allowed
	crashCountdown atomic.Pointer[crashCountdown]

	mu       sync.Mutex // guards corrupt and the fields below
	replaced int
	made     []layout.ChunkID // the chunks created, in order
	meet     *sync.WaitGroup  // if set, each Create waits for the others
	takes    time.Duration    // the duration of Create
}

func (s *faultyStore) Open(ctx context.Context, id layout.ChunkID, first, count int64) (chunkstore.Reader, error) {
	if s.offline.Load() || s.crashCountdown.Load().tick() != nil {
		return nil, chunkstore.ErrUnavailable
	}
	s.mu.Lock()
	corrupt := s.corrupt[id]
	s.mu.Unlock()
	if corrupt {
		return nil, chunkstore.ErrCorrupt
	}
	return s.Replacer.Open(ctx, id, first, count)
}

func (s *faultyStore) Stat(ctx context.Context, id layout.ChunkID) (chunkstore.Info, error) {
	if s.offline.Load() || s.crashCountdown.Load().tick() != nil {
		return chunkstore.Info{}, chunkstore.ErrUnavailable
	}
	return s.Replacer.Stat(ctx, id)
}

func (s *faultyStore) Create(ctx context.Context, id layout.ChunkID, label []byte) (chunkstore.Writer, error) {
	if s.offline.Load() || s.crashCountdown.Load().tick() != nil {
		return nil, chunkstore.ErrUnavailable
	}
	s.mu.Lock()
	s.made = append(s.made, id)
	s.mu.Unlock()
	if s.meet != nil {
		s.meet.Done()
		s.meet.Wait()
	}
	time.Sleep(s.takes)
	w, err := s.Replacer.Create(ctx, id, label)
	return countdownWriter{w, s.crashCountdown.Load()}, err
}

// Delete fails the test unless deleting is allowed. A healer must keep a chunk that it cannot replace.
func (s *faultyStore) Delete(ctx context.Context, id layout.ChunkID) error {
	if !s.allowDelete {
		s.t.Errorf("chunk %s is deleted", id)
	}
	if s.crashCountdown.Load().tick() != nil {
		return chunkstore.ErrUnavailable
	}
	return s.Replacer.Delete(ctx, id)
}

func (s *faultyStore) Replace(ctx context.Context, id layout.ChunkID, label []byte) (chunkstore.Writer, error) {
	w, err := s.Replacer.Replace(ctx, id, label)
	return replacementWriter{w, s, id}, err
}

// crashCountdown simulates a process that is killed after a number of calls: all later calls fail. A nil
// crashCountdown never expires.
type crashCountdown struct{ left atomic.Int64 }

func (f *crashCountdown) tick() error {
	if f != nil && f.left.Add(-1) < 0 {
		return errors.New("killed")
	}
	return nil
}

type countdownWriter struct {
	chunkstore.Writer
	crashCountdown *crashCountdown
}

func (w countdownWriter) Commit() error {
	if err := w.crashCountdown.tick(); err != nil {
		w.Abort()
		return err
	}
	return w.Writer.Commit()
}

// replacementWriter writes the replacement of a corrupt chunk. Its Commit clears the simulated corruption.
type replacementWriter struct {
	chunkstore.Writer
	s  *faultyStore
	id layout.ChunkID
}

func (c replacementWriter) Commit() error {
	err := c.Writer.Commit()
	if err == nil {
		c.s.mu.Lock()
		defer c.s.mu.Unlock()
		delete(c.s.corrupt, c.id)
		c.s.replaced++
	}
	return err
}

// healBench is a test fixture with one placement group of drives. It also acts as the registry that holds their
// part records.
type healBench struct {
	t       *testing.T
	engine  *erasure.Engine
	scheme  layout.Scheme
	mu      sync.Mutex // guards the fields that the PartRecords methods and tell use
	view    *layout.View
	stores  []*faultyStore
	parts   []metadata.OwnedPart
	listed  int // number of parts that AllParts has returned
	bodies  map[layout.AttemptID][]byte
	garbage []metadata.Garbage
	gone    bool // RecordDurable behaves as if all parts had been replaced
	crash   bool // RecordDurable fails
	formers map[uint8][]chunkstore.Store
	settled []metadata.SettledSlot
	lost    map[layout.AttemptID]bool // parts that have lost all their chunks

	unsettled   []metadata.UnsettledSlot
	driveStates []metadata.DriveState

	rewrites       rewrites
	old            bool                           // the cluster version is too low for any feature
	crashCountdown atomic.Pointer[crashCountdown] // counts registry calls; the drives share the same countdown
	now            layout.RegistryTime
	actual         []layout.Group // the registry's groups, if they differ from the view

	policy    metadata.RepairPolicy
	questions int      // number of RepairPolicy calls
	asked     func()   // called by each RepairPolicy call
	told      []string // the kinds of the recorded events
}

func newHealBench(t *testing.T) *healBench {
	b := &healBench{
		t: t, engine: erasure.New(erasure.Config{Hedge: time.Hour, Stall: time.Hour}), scheme: layout.Scheme{Data: 4, Parity: 2},
		view: &layout.View{Drives: map[layout.DriveID]layout.DriveStatus{}}, bodies: map[layout.AttemptID][]byte{},
		formers: map[uint8][]chunkstore.Store{},
	}
	t.Cleanup(func() { _ = b.engine.Close() }) // only waits for running work, and never fails
	group := layout.Group{Epoch: 7, Purpose: layout.Purpose{Scheme: b.scheme}}
	for i := range b.scheme.Total() {
		b.stores = append(b.stores, &faultyStore{Replacer: chunkstore.NewMemory(), t: t, corrupt: map[layout.ChunkID]bool{}})
		group.Slots = append(group.Slots, driveID(i))
		b.view.Drives[driveID(i)] = layout.DriveStatus{ID: driveID(i), Node: layout.NodeID{byte(i)}, Alive: true}
	}
	b.view.Groups = []layout.Group{group}
	return b
}

func (b *healBench) AllParts(after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	from := 0
	if after != nil {
		from = 1 + slices.IndexFunc(b.parts, func(p metadata.OwnedPart) bool { return p.Upload == after.Upload })
	}
	page := slices.Clone(b.parts[from:min(from+limit, len(b.parts))])
	b.listed += len(page)
	return page, nil
}

func (b *healBench) Garbage(after *metadata.Garbage, _ int) ([]metadata.Garbage, error) {
	if after != nil {
		return nil, nil
	}
	return b.garbage, nil
}

func (b *healBench) PartRows(id layout.UploadID, after, _ int) (parts []metadata.Part, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.parts {
		if p.Upload == id && int(p.Number) > after {
			parts = append(parts, p.Part)
		}
	}
	return parts, nil
}

func (b *healBench) RepairPolicy() (metadata.RepairPolicy, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.questions++
	if b.asked != nil {
		b.asked()
	}
	return b.policy, nil
}

func (b *healBench) tell(kind, _ string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.told = append(b.told, kind)
}

func (b *healBench) RecordDurable(ctx context.Context, chunks []metadata.DurableChunk) (recorded []bool, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.crash {
		return nil, metadata.ErrUnavailable
	}
	for _, d := range chunks {
		i := slices.IndexFunc(b.parts, func(p metadata.OwnedPart) bool { return p.Upload == d.Upload && p.Layout.Attempt == d.Attempt })
		if i < 0 || b.gone || d.Epoch != 7 {
			recorded = append(recorded, false)
			continue
		}
		// Safety rule 1: a chunk must be durable and intact before a record references it.
		if err := b.check(ctx, b.parts[i].Layout, int(d.Index)); err != nil {
			b.t.Errorf("chunk %d is recorded: %v", d.Index, err)
		}
		b.parts[i].Layout.Durable |= 1 << d.Index
		recorded = append(recorded, true)
	}
	return recorded, nil
}

func (b *healBench) check(ctx context.Context, l layout.Layout, i int) error {
	drive := chunkstore.Store(b.stores[l.Slots[i]])
	if b.crashCountdown.Load() != nil {
		drive = b.stores[l.Slots[i]].Replacer // bypass the countdown, because this call comes from the test
	}
	return Verify(ctx, drive, l.Chunk(i), l.Scheme.ChunkSize(l.Size))
}

// healer returns a Healer for drive i.
func (b *healBench) healer(i int) *Healer {
	return b.healerOf(i, b.view.Groups[0].Slots[i], b.stores[i])
}

func (b *healBench) seen() *layout.View {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.view
}

func (b *healBench) healerOf(i int, self layout.DriveID, store *faultyStore) *Healer {
	return NewHealer(HealerConfig{
		Records: b, Engine: b.engine, Self: self, Store: store, View: b.seen,
		Changed: func(uint64) <-chan struct{} { return nil },
		Topology: func(context.Context) (metadata.Topology, error) {
			return metadata.Topology{Groups: b.registryGroups(), DriveStates: b.driveStates}, nil
		},
		Attempt: b.attempt, Relabel: relabelled,
		Now: func() layout.RegistryTime { return b.now }, Grace: time.Second,
		Drives:   others{b, i},
		Interval: time.Hour, Tell: b.tell, Logger: slog.New(slog.DiscardHandler),
	})
}

// others gives the Healer of one slot access to the drives of the other slots.
type others struct {
	*healBench
	than int
}

func (o others) Holder(l layout.Layout, i int) (chunkstore.Store, error) {
	if int(l.Slots[i]) == o.than && !o.rewrites.allowed {
		o.t.Error("the healer reads its own chunk as one of the others")
	}
	return o.stores[l.Slots[i]], nil
}

func (o others) Formers(l layout.Layout, i int) []chunkstore.Store { return o.formers[l.Slots[i]] }

func (b *healBench) sweep(i int) Healed {
	b.t.Helper()
	healed, err := b.healer(i).Sweep(b.t.Context())
	if err != nil {
		b.t.Fatal(err)
	}
	return healed
}

// put stores a part of random bytes. The slot of the first chunk rotates from part to part.
func (b *healBench) put(r *rand.Rand, size int) *metadata.OwnedPart {
	b.t.Helper()
	return b.putUnder(r, b.scheme, size)
}

func (b *healBench) putUnder(r *rand.Rand, scheme layout.Scheme, size int) *metadata.OwnedPart {
	b.t.Helper()
	body := make([]byte, size)
	for i := range body {
		body[i] = byte(r.Uint32())
	}
	n := len(b.parts)
	l := layout.Layout{Attempt: layout.NewAttemptID(1, 0, uint64(n+1)), Scheme: scheme, Size: int64(size)}
	for i := range scheme.Total() {
		l.Slots = append(l.Slots, uint8((i+n)%b.scheme.Total()))
	}
	chunks, err := b.engine.NewEncoder(bytes.NewReader(body)).Write(b.t.Context(), erasure.Sink{
		Scheme: scheme,
		Create: func(ctx context.Context, i int) (erasure.ShardWriter, error) {
			return b.stores[l.Slots[i]].Create(ctx, l.Chunk(i), fmt.Appendf(nil, "label %d", n))
		},
	})
	if err == nil {
		l.Durable, err = chunks.Commit()
	}
	if err != nil || l.DurableCount() != scheme.Total() {
		b.t.Fatal(l.Durable, err)
	}
	b.bodies[l.Attempt] = body
	b.parts = append(b.parts, metadata.OwnedPart{Upload: layout.NewUploadID(), Part: metadata.Part{Size: l.Size, ETag: md5.Sum(body), Layout: l}})
	return &b.parts[n]
}

// lose deletes the chunk of a part on a drive, or marks it as corrupt if damage is true.
func (b *healBench) lose(p *metadata.OwnedPart, store int, damage bool) {
	b.t.Helper()
	id := p.Layout.Chunk(slices.Index(p.Layout.Slots, uint8(store)))
	if damage {
		b.stores[store].corrupt[id] = true
	} else if err := b.stores[store].Replacer.Delete(b.t.Context(), id); err != nil {
		b.t.Fatal(err)
	}
}

// A pass does no I/O on the drive if all chunks are present.
func TestPresentChunksAreNotRead(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	for range 20 {
		b.put(r, 1000)
	}
	b.stores[2].offline.Store(true)
	if healed := b.sweep(2); healed != (Healed{Chunks: 20}) {
		t.Errorf("a pass without the drive: %+v", healed)
	}
}

// checkWhole checks that every chunk of every part is intact and recorded as durable, and that each part reads
// back correctly with up to two random chunks missing.
func (b *healBench) checkWhole(r *rand.Rand) {
	b.t.Helper()
	for _, p := range b.parts {
		l := p.Layout
		for i := range l.Slots {
			if err := b.check(b.t.Context(), l, i); err != nil || !l.IsDurable(i) {
				b.t.Fatalf("chunk %s: recorded: %t, %v", l.Chunk(i), l.IsDurable(i), err)
			}
			first, _ := b.stores[l.Slots[i]].Stat(b.t.Context(), l.Chunk(i))
			next := (i + 1) % len(l.Slots)
			second, _ := b.stores[l.Slots[next]].Stat(b.t.Context(), l.Chunk(next))
			if !bytes.Equal(first.Label, second.Label) {
				b.t.Fatalf("chunks %d and %d have labels %q and %q", i, next, first.Label, second.Label)
			}
		}
		one, other := r.IntN(6), r.IntN(6)
		lost := uint32(1<<one | 1<<other)
		reader, err := b.engine.Open(b.t.Context(), erasure.Source{
			Scheme: l.Scheme, Size: l.Size,
			Open: func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
				if lost&(1<<i) != 0 {
					return nil, chunkstore.ErrUnavailable
				}
				return b.stores[l.Slots[i]].Open(ctx, l.Chunk(i), first, count)
			},
		}, 0, l.Size)
		if err != nil {
			b.t.Fatal(err)
		}
		got, err := io.ReadAll(reader)
		if err = errors.Join(err, reader.Close()); err != nil || !bytes.Equal(got, b.bodies[l.Attempt]) {
			b.t.Fatalf("part without chunks %06b: %d bytes, equal: %t, %v", lost, len(got), bytes.Equal(got, b.bodies[l.Attempt]), err)
		}
	}
}

func TestMissingAndDamagedChunksAreRebuilt(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	for range 40 {
		b.put(r, []int{1, 1000, 300_000, 256 << 10}[r.IntN(4)])
	}
	for i := range b.parts {
		x, y := r.IntN(6), r.IntN(5)
		b.lose(&b.parts[i], x, r.IntN(2) == 0)
		b.lose(&b.parts[i], (x+1+y)%6, r.IntN(2) == 0)
	}
	rebuilt := 0
	for i := range b.stores {
		// A pass does not notice damage by itself; normally the scrub or a reader reports it. Mark the chunks as
		// not durable, so that the pass reads them.
		for j := range b.parts {
			b.parts[j].Layout.Durable &^= 1 << slices.Index(b.parts[j].Layout.Slots, uint8(i))
		}
		healed := b.sweep(i)
		if rebuilt += healed.Rebuilt; healed.Chunks != 40 || healed.Rebuilt+healed.Recorded != 40 || healed.Left != 0 {
			t.Errorf("store %d: %+v", i, healed)
		}
	}
	if rebuilt != 80 {
		t.Errorf("%d chunks rebuilt, want 80", rebuilt)
	}
	b.checkWhole(r)
	for i := range b.stores {
		if healed := b.sweep(i); healed != (Healed{Chunks: 40}) {
			t.Errorf("a second pass over store %d: %+v", i, healed)
		}
	}
}

// An intact chunk that is not recorded as durable is only recorded, and not written again.
func TestStragglerIsOnlyRecorded(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	p := b.put(r, 300_000)
	p.Layout.Durable &^= 1 << slices.Index(p.Layout.Slots, 3)
	if healed := b.sweep(3); healed != (Healed{Chunks: 1, Recorded: 1}) || b.stores[3].replaced != 0 {
		t.Errorf("%+v, %d chunks replaced", healed, b.stores[3].replaced)
	}
	b.checkWhole(r)
}

// A damaged chunk is kept while it cannot be replaced, because readers may still need its intact blocks.
func TestDamagedChunkStaysUntilItCanBeReplaced(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	p := b.put(r, 300_000)
	i := slices.Index(p.Layout.Slots, 3)
	p.Layout.Durable &^= 1 << i
	b.lose(p, 3, true)
	b.stores[0].offline.Store(true)
	b.stores[1].offline.Store(true)
	if healed := b.sweep(3); healed != (Healed{Chunks: 1, Left: 1}) || b.stores[3].replaced != 0 || p.Layout.IsDurable(i) {
		t.Fatalf("%+v, %d chunks replaced", healed, b.stores[3].replaced)
	}
	b.stores[0].offline.Store(false)
	if healed := b.sweep(3); healed != (Healed{Chunks: 1, Rebuilt: 1}) {
		t.Fatalf("%+v", healed)
	}
	b.stores[1].offline.Store(false)
	b.checkWhole(r)
}

// Chunks whose parts have the fewest other chunks left are healed first.
func TestTheMostUrgentIsHealedFirst(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	for range 9 {
		b.put(r, 1000)
	}
	for i := range b.parts {
		b.lose(&b.parts[i], 5, false)
		for n := range i % 2 { // every second part lacks one more chunk
			b.parts[i].Layout.Durable &^= 1 << slices.Index(b.parts[i].Layout.Slots, uint8(n))
		}
	}
	h := b.healer(5)
	h.cfg.AtOnce, b.policy.AtOnce = 1, 1
	b.stores[5].made = nil
	if healed, err := h.Sweep(t.Context()); err != nil || healed.Rebuilt != 9 || len(b.stores[5].made) != 9 {
		t.Fatalf("%+v, %v, %d chunks made", healed, err, len(b.stores[5].made))
	}
	for n, id := range b.stores[5].made {
		i := slices.IndexFunc(b.parts, func(p metadata.OwnedPart) bool { return p.Layout.Attempt == id.Attempt })
		if urgent := i%2 == 1; urgent != (n < 4) {
			t.Errorf("part %d was healed as number %d", i, n)
		}
	}
}

// A drive heals several chunks at a time, and more if they are small.
func TestChunksAreHealedAtOnce(t *testing.T) {
	r := testrand.New(t)
	const atOnce = 1
	for size, want := range map[int]int{1000: largeChunkWeight, 4 << 20: 4} {
		b := newHealBench(t)
		h := b.healer(5)
		h.cfg.AtOnce = atOnce
		for range want {
			b.lose(b.put(r, size), 5, false)
		}
		b.stores[5].meet = &sync.WaitGroup{}
		b.stores[5].meet.Add(want)
		if healed, err := h.Sweep(t.Context()); err != nil || healed.Rebuilt != want {
			t.Errorf("parts of %d bytes: %+v, %v", size, healed, err)
		}
		b.checkWhole(r)
	}
}

// If several callers report the same missing chunk, it is rebuilt only once.
func TestNoTwoHealOneChunk(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	p := b.put(r, 300_000)
	b.lose(p, 3, false)
	h := b.healer(3)
	b.stores[3].made = nil
	var finders sync.WaitGroup
	for range 8 {
		finders.Go(func() {
			if err := h.Mend(t.Context(), Suspect{p.Upload, 0, p.Layout.Chunk(slices.Index(p.Layout.Slots, 3))}); err != nil {
				t.Error(err)
			}
		})
	}
	finders.Wait()
	if n := len(b.stores[3].made); n != 1 {
		t.Errorf("the chunk was made %d times", n)
	}
	b.checkWhole(r)
}

// Parts that are garbage are not healed. If a crash prevents recording a rebuilt chunk, a later pass only records
// it.
func TestWhatIsDoneIsFoundAgain(t *testing.T) {
	r := testrand.New(t)
	b := newHealBench(t)
	b.put(r, 1000)
	p := b.put(r, 1000)
	for i := range b.parts {
		b.lose(&b.parts[i], 2, false)
	}
	p.Layout.Durable &^= 1 << slices.Index(p.Layout.Slots, 2)
	b.garbage = []metadata.Garbage{{Upload: b.parts[0].Upload}}
	b.crash = true
	if healed := b.sweep(2); healed != (Healed{Chunks: 1, Left: 1}) {
		t.Fatalf("%+v", healed)
	}
	b.crash, b.gone = false, true
	if healed := b.sweep(2); healed != (Healed{Chunks: 1}) || b.stores[2].replaced != 0 {
		t.Fatalf("the record is another: %+v", healed)
	}
	b.gone = false
	if healed := b.sweep(2); healed != (Healed{Chunks: 1, Recorded: 1}) {
		t.Fatalf("%+v", healed)
	}
	n := b.parts[0].Number
	b.garbage[0].Kept = make(metadata.PartSet, n/8+2)
	b.garbage[0].Kept[n/8+1] = 1 << (n % 8) // an object references another part of the upload
	if healed := b.sweep(2); healed != (Healed{Chunks: 1}) {
		t.Fatalf("%+v", healed)
	}
	b.garbage[0].Kept[n/8] = 1 << (n % 8) // now it references this part too
	if healed := b.sweep(2); healed != (Healed{Chunks: 2, Rebuilt: 1}) {
		t.Fatalf("%+v", healed)
	}
	b.checkWhole(r)
}

func TestPassesThatGetNoFurtherBecomeRare(t *testing.T) {
	const took = 100 * time.Millisecond
	pause, passes := time.Duration(0), 0
	for ; pause < time.Minute; passes++ {
		next := Healed{Chunks: 9, Left: 9}.pause(pause, took)
		if next < took || next <= pause {
			t.Fatalf("a pause of %s after one of %s", next, pause)
		}
		pause = next
	}
	if passes > 12 || pause > time.Minute {
		t.Errorf("a pause of %s after %d passes", pause, passes)
	}
	if slow := (Healed{Left: 1}).pause(pause, time.Hour); slow != time.Hour {
		t.Errorf("a pause of %s after a pass of an hour", slow)
	}
	if pause = (Healed{Left: 9, Rebuilt: 1}).pause(pause, took); pause != 0 {
		t.Errorf("a pause of %s after a pass that got further", pause)
	}
}

// DiscardedParts answers as a registry whose index is incomplete.
func (*healBench) DiscardedParts([]metadata.OwnedPart) ([]bool, bool, error) { return nil, false, nil }

func (*healBench) IndexStatus() (metadata.IndexStatus, error) { return metadata.IndexStatus{}, nil }

func (*healBench) PartTallies(context.Context) ([]layout.Tally, error) {
	return nil, errors.ErrUnsupported
}
