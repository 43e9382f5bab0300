package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/commit"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
)

// rewrites records the re-encoding of parts in a healBench.
type rewrites struct {
	allowed  bool
	attempts int
	fail     error          // if set, the registry rejects proposals with this error
	outcome  commit.Outcome // of the rejected proposals
	proposed []metadata.WidenedPart
	old      []layout.Layout // the layouts that were replaced
}

// newRewriteBench returns a healBench on which parts can be re-encoded. All its drives are writable.
func newRewriteBench(t *testing.T) *healBench {
	b := newHealBench(t)
	b.rewrites.allowed = true
	for i := range b.stores {
		b.up(i, true)
		b.stores[i].allowDelete = true // the chunks of an unrecorded attempt may be deleted
	}
	return b
}

func (b *healBench) up(i int, up bool) {
	b.view.Drives[driveID(i)] = layout.DriveStatus{ID: driveID(i), Alive: up, Writable: up}
	b.stores[i].offline.Store(!up)
}

func (b *healBench) attempt() (layout.AttemptID, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.rewrites.attempts++
	return layout.NewAttemptID(2, b.now, uint64(b.rewrites.attempts)), nil
}

func relabelled(label []byte, l layout.Layout) ([]byte, error) {
	return fmt.Appendf(nil, "%s as %s", label, l.Scheme), nil
}

func (b *healBench) Widen(ctx context.Context, x metadata.WidenedPart) error {
	if b.crashCountdown.Load().tick() != nil {
		return metadata.ErrUnavailable
	}
	b.rewrites.proposed = append(b.rewrites.proposed, x)
	if b.rewrites.fail != nil {
		return commit.WithOutcome(b.rewrites.fail, x.Layout.Attempt, b.rewrites.outcome)
	}
	i := slices.IndexFunc(b.parts, func(p metadata.OwnedPart) bool { return p.Upload == x.Upload && p.Layout.Attempt == x.Attempt })
	if i < 0 {
		return commit.WithOutcome(metadata.ErrPartChanged, x.Layout.Attempt, commit.Refused)
	}
	for j := range x.Layout.Slots { // safety rule 1: a record references only durable chunks
		if err := b.check(ctx, x.Layout, j); err != nil {
			b.t.Errorf("chunk %d is recorded: %v", j, err)
		}
	}
	b.rewrites.old = append(b.rewrites.old, b.parts[i].Layout)
	b.bodies[x.Layout.Attempt] = b.bodies[x.Attempt]
	b.parts[i].Layout = x.Layout
	if b.crashCountdown.Load().tick() != nil { // the command is applied, but the response is lost
		return metadata.ErrUnavailable
	}
	return nil
}

func (b *healBench) Reencode(ctx context.Context, x metadata.WidenedPart) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Widen(ctx, x)
}

func (b *healBench) Knows(metadata.Version) bool { return !b.old }

// chunks returns how many chunks of an attempt exist.
func (b *healBench) chunks(id layout.AttemptID) (n int) {
	b.t.Helper()
	for _, s := range b.stores {
		for i := range uint8(6) {
			switch _, err := s.Stat(b.t.Context(), layout.ChunkID{Attempt: id, Index: i}); {
			case err == nil:
				n++
			case !errors.Is(err, chunkstore.ErrNotFound):
				b.t.Fatal(err)
			}
		}
	}
	return n
}

// A narrow part, one with a reduced scheme, is re-encoded only by the drive with its first chunk, from any chunks
// that are intact. Its data is unchanged, and its old chunks are left for garbage collection.
func TestNarrowPartsAreReencoded(t *testing.T) {
	r := testrand.New(t)
	b := newRewriteBench(t)
	small := 0
	for i := range 24 {
		scheme := []layout.Scheme{{Data: 2, Parity: 2}, {Data: 3, Parity: 2}, {Data: 1, Parity: 1}, b.scheme}[i%4]
		size := []int{1, 1000, 300_000, 256 << 10}[r.IntN(4)]
		p := b.putUnder(r, scheme, size)
		b.stores[p.Layout.Slots[1]].corrupt[p.Layout.Chunk(1)] = true
		p.Layout.Durable &^= 2
		if size <= layout.SmallPartSize && scheme.Parity == 2 {
			small++ // a small part with full parity is not narrow
		}
	}
	full := 0
	for _, p := range b.parts {
		if p.Layout.Scheme == b.scheme && p.Layout.Size > layout.SmallPartSize {
			full++
		}
	}
	was := slices.Clone(b.parts)
	widened := 0
	for i := range b.stores {
		mine := 0
		for _, p := range was {
			if p.Layout.NarrowIn(layout.Purpose{Scheme: b.scheme}) && p.Layout.Slots[0] == uint8(i) {
				mine++
			}
		}
		healed := b.sweep(i)
		if widened += healed.Widened; healed.Widened != mine || healed.Narrow != 0 {
			t.Errorf("store %d widened %d parts, %d are its: %+v", i, healed.Widened, mine, healed)
		}
	}
	if want := 24 - small - full; widened != want || !slices.Contains(b.told, metadata.EventWidened) {
		t.Errorf("%d parts are widened of %d, told: %q", widened, want, b.told)
	}
	for i, p := range b.parts {
		if p.Layout.NarrowIn(layout.Purpose{Scheme: b.scheme}) || p.Layout.Attempt != was[i].Layout.Attempt && p.Layout.Scheme != (layout.Purpose{Scheme: b.scheme}).ForPart(p.Layout.Size) {
			t.Errorf("a part of %d bytes has scheme %s, before %s", p.Size, p.Layout.Scheme, was[i].Layout.Scheme)
		}
		info, err := b.stores[p.Layout.Slots[0]].Stat(t.Context(), p.Layout.Chunk(0))
		if err != nil || p.Layout.Attempt != was[i].Layout.Attempt && !strings.HasSuffix(string(info.Label), "as "+p.Layout.Scheme.String()) {
			t.Errorf("label %q, %v", info.Label, err)
		}
	}
	for _, l := range b.rewrites.old {
		if n := b.chunks(l.Attempt); n != len(l.Slots) {
			t.Errorf("%d of %d chunks are left of what was replaced", n, len(l.Slots))
		}
	}
	for i := range b.stores {
		b.sweep(i) // heals the damaged chunks of the parts that were not re-encoded
	}
	b.checkWhole(r)
}

// While every group has an offline drive, a part stays narrow and nothing is written.
func TestNothingIsReencodedWithoutAWritableGroup(t *testing.T) {
	r := testrand.New(t)
	b := newRewriteBench(t)
	b.putUnder(r, layout.Scheme{Data: 3, Parity: 2}, 300_000)
	b.up(5, false)
	if healed := b.sweep(0); healed.Narrow != 1 || healed.Widened != 0 || len(b.rewrites.proposed) != 0 {
		t.Fatalf("%+v, %d proposals", healed, len(b.rewrites.proposed))
	}
	b.up(5, true)
	if n := b.chunks(layout.NewAttemptID(2, 0, 1)); n != 0 {
		t.Errorf("%d chunks were written", n)
	}
	if healed := b.sweep(0); healed.Widened != 1 {
		t.Errorf("%+v", healed)
	}
	b.checkWhole(r)
}

// If the registry permanently refuses a re-encoded attempt, its chunks are deleted immediately. The part's
// original chunks stay. The same error with an unknown outcome deletes nothing.
func TestARefusedReencodingLeavesNothing(t *testing.T) {
	for refusal, left := range map[commit.Outcome]int{commit.Refused: 0, commit.PlaceAgain: 0, commit.Unknown: 6} {
		r := testrand.New(t)
		b := newRewriteBench(t)
		p := b.putUnder(r, layout.Scheme{Data: 2, Parity: 2}, 300_000)
		b.rewrites.fail, b.rewrites.outcome = metadata.ErrPartChanged, refusal
		b.sweep(0)
		if len(b.rewrites.proposed) != 1 {
			t.Fatalf("%d proposals", len(b.rewrites.proposed))
		}
		if n := b.chunks(b.rewrites.proposed[0].Layout.Attempt); n != left {
			t.Errorf("%v: %d chunks are left", refusal, n)
		}
		if n := b.chunks(p.Layout.Attempt); n != 4 {
			t.Errorf("%v: %d chunks of the part are left", refusal, n)
		}
	}
}

// An attempt that may have been recorded keeps its chunks, and is proposed again before another attempt is made.
func TestAReencodingOfUnknownOutcomeIsProposedAgain(t *testing.T) {
	r := testrand.New(t)
	b := newRewriteBench(t)
	for range 7 {
		b.putUnder(r, layout.Scheme{Data: 2, Parity: 2}, 300_000)
	}
	h := b.healer(0)
	sweep := func() Healed {
		t.Helper()
		healed, err := h.Sweep(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return healed
	}
	b.rewrites.fail = metadata.ErrUnavailable
	for n := range 3 {
		sweep()
		first := b.rewrites.proposed[0]
		if len(b.rewrites.proposed) != 1+n || b.rewrites.proposed[n].Layout.Attempt != first.Layout.Attempt || b.chunks(first.Layout.Attempt) != 6 {
			t.Fatalf("sweep %d: %d proposals, %d chunks", n, len(b.rewrites.proposed), b.chunks(first.Layout.Attempt))
		}
	}
	b.rewrites.fail = nil
	if healed := sweep(); healed.Narrow != 0 || len(b.rewrites.old) != 2 {
		t.Errorf("%+v, %d records changed", healed, len(b.rewrites.old))
	}
	for i := range 6 {
		b.sweep(i)
	}
	b.checkWhole(r)
}

// A re-encoded attempt is not proposed if it lacks a chunk or its data does not match the record.
func TestOnlyAWholeAttemptIsProposed(t *testing.T) {
	r := testrand.New(t)
	b := newRewriteBench(t)
	p := b.putUnder(r, layout.Scheme{Data: 2, Parity: 2}, 300_000)
	b.stores[5].offline.Store(true) // the view still shows the drive as up
	if healed := b.sweep(0); healed.Narrow != 1 || len(b.rewrites.proposed) != 0 {
		t.Errorf("a drive is offline: %+v, %d proposals", healed, len(b.rewrites.proposed))
	}
	b.stores[5].offline.Store(false)
	etag := p.ETag
	p.ETag[0]++
	if healed := b.sweep(0); healed.Narrow != 1 || len(b.rewrites.proposed) != 0 {
		t.Errorf("the MD5 is another: %+v, %d proposals", healed, len(b.rewrites.proposed))
	}
	p.ETag = etag
	for n := range b.rewrites.attempts {
		if left := b.chunks(layout.NewAttemptID(2, 0, uint64(n+1))); left != 0 {
			t.Errorf("attempt %d left %d chunks", n, left)
		}
	}
	b.garbage = []metadata.Garbage{{Upload: p.Upload}}
	if healed := b.sweep(0); healed.Narrow != 0 || len(b.rewrites.proposed) != 0 {
		t.Errorf("the part is garbage: %+v, %d proposals", healed, len(b.rewrites.proposed))
	}
	b.garbage = nil
	if healed := b.sweep(0); healed.Widened != 1 {
		t.Errorf("%+v", healed)
	}
	b.checkWhole(r)
}
