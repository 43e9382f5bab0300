package repair

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// newSchemeBench returns a bench in the middle of a scheme change. It has 2+1 parts in an old group, and a new 4+2
// group on the same drives.
func newSchemeBench(t *testing.T, r *rand.Rand, parts int) *restoredBench {
	b := &restoredBench{healBench: newRewriteBench(t), attempts: map[layout.AttemptID]metadata.OwnedPart{}}
	current := b.view.Groups[0]
	current.ID = 1
	old := current
	old.ID, old.Old, old.Scheme = 0, true, layout.Scheme{Data: 2, Parity: 1}
	b.view.Groups = []layout.Group{old, current}
	for range parts {
		p := b.putUnder(r, old.Scheme, layout.SmallPartSize+r.IntN(200_000))
		b.attempts[p.Layout.Attempt] = *p
	}
	b.restart()
	return b
}

func (b *restoredBench) reencoder(i int, from ReencoderState, save func(ReencoderState) error) *Reencoder {
	return NewReencoder(ReencoderConfig{
		Healer: b.healer(i), Paused: func(string) bool { return b.paused }, Roomy: func() bool { return true },
		Save: save, Logger: slog.New(slog.DiscardHandler),
	}, from)
}

func unsaved(ReencoderState) error { return nil }

// reencodeAll runs one re-encoding pass on every drive.
func (b *restoredBench) reencodeAll() (sum ReencoderState) {
	b.t.Helper()
	for i := range b.stores {
		r := b.reencoder(i, ReencoderState{}, unsaved)
		if _, err := r.Sweep(b.t.Context()); err != nil {
			b.t.Fatal(err)
		}
		s := r.State()
		sum.Moved, sum.Parts = sum.Moved+s.Moved, sum.Parts+s.Parts
	}
	return sum
}

// free deletes the replaced chunks, as garbage collection would.
func (b *restoredBench) free() {
	b.t.Helper()
	for _, l := range b.rewrites.old {
		b.drop(l, 0)
	}
	b.rewrites.old = nil
}

// Every part of the old group is re-encoded exactly once, whichever drive has its first chunk, and no more bytes
// are moved than necessary.
func TestOldPartsAreReencoded(t *testing.T) {
	r := testrand.New(t)
	b := newSchemeBench(t, r, 20)
	must := int64(0)
	for _, p := range b.parts {
		must += p.Size + 6*(layout.Purpose{Scheme: b.scheme}).ForPart(p.Size).ChunkSize(p.Size)
	}
	if sum := b.reencodeAll(); sum != (ReencoderState{Moved: must, Parts: 20}) {
		t.Errorf("%+v, want %d bytes of 20 parts", sum, must)
	}
	b.free()
	for _, p := range b.parts {
		if p.Layout.Group != 1 || p.Layout.Scheme != (layout.Purpose{Scheme: b.scheme}).ForPart(p.Size) {
			t.Errorf("a part of %d bytes is in group %d with scheme %s", p.Size, p.Layout.Group, p.Layout.Scheme)
		}
	}
	b.checkWhole(r)
	if sum := b.reencodeAll(); sum.Parts != 0 || b.left() != 0 {
		t.Errorf("a second look: %+v; %d chunks are left that no record references", sum, b.left())
	}
}

// A node may be killed after any call. Later passes finish the work and leave no unreferenced chunks.
func TestReencodingEndsAnywhere(t *testing.T) {
	r := testrand.New(t)
	for calls, killed := int64(0), true; killed; calls++ {
		b := newSchemeBench(t, r, 1)
		f := &crashCountdown{}
		f.left.Store(calls)
		b.setCountdown(f)
		_, _ = b.reencoder(int(b.parts[0].Layout.Slots[0]), ReencoderState{}, unsaved).Sweep(t.Context())
		killed = f.left.Load() < 0
		b.setCountdown(nil)
		b.reencodeAll()
		b.free()
		b.settle()
		b.checkWhole(r)
		if n := b.left(); n != 0 || b.parts[0].Layout.Group != 1 {
			t.Fatalf("killed after %d calls: the part is in group %d, and %d chunks are left that no record references", calls, b.parts[0].Layout.Group, n)
		}
	}
}

// After a restart, a pass does not examine parts again. If the scheme change is reverted, the parts that were
// already re-encoded return to the original group.
func TestReencodingGoesOnAfterARestart(t *testing.T) {
	r := testrand.New(t)
	b := newSchemeBench(t, r, healPage+10)
	var saved ReencoderState
	first := b.reencoder(0, saved, func(s ReencoderState) error {
		if saved.Upload == (layout.UploadID{}) {
			saved = s // keep only the first save, as if the node were killed after it
		}
		return nil
	})
	if _, err := first.Sweep(t.Context()); err != nil {
		t.Fatal(err)
	}
	if saved.Upload != b.parts[healPage-1].Upload {
		t.Fatalf("saved %+v", saved)
	}
	asked := b.listed
	if _, err := b.reencoder(0, saved, unsaved).Sweep(t.Context()); err != nil || b.listed-asked != 10 {
		t.Errorf("%d parts were looked at after a restart, want 10: %v", b.listed-asked, err)
	}
	b.view.Groups[0].Old, b.view.Groups[1].Old = false, true
	b.reencodeAll()
	b.free()
	for _, p := range b.parts {
		if p.Layout.Group != 0 {
			t.Fatalf("a part is in group %d after going back", p.Layout.Group)
		}
	}
}

// Saving the progress writes a file, which takes long enough for clients to add parts.
func TestAReencodingPassEndsUnderSteadyUploads(t *testing.T) {
	r := testrand.New(t)
	b := newSchemeBench(t, r, 3)
	saves := 0
	upload := func(ReencoderState) error {
		if saves++; saves < 20 {
			b.putUnder(r, b.view.Groups[0].Scheme, 1)
		}
		return nil
	}
	if _, err := b.reencoder(0, ReencoderState{}, upload).Sweep(t.Context()); err != nil || saves != 1 {
		t.Errorf("a pass over one page saved its progress %d times, want once: %v", saves, err)
	}
}

// Re-encoding starts promptly after a scheme change, however long the pauses between passes have become since the
// previous change.
func TestAnotherChangeOfSchemeWaitsForNoPause(t *testing.T) {
	r := testrand.New(t)
	synctest.Test(t, func(t *testing.T) {
		b := newSchemeBench(t, r, 1)
		after, before := b.view, *b.view
		before.Groups = slices.Clone(after.Groups)
		before.Groups[0].Old, before.Groups[1].Old = false, true
		b.view = &before
		x := b.reencoder(int(b.parts[0].Layout.Slots[0]), ReencoderState{}, unsaved)
		go func() { _ = x.Run(t.Context()) }() // ends with the test
		time.Sleep(10 * time.Minute)
		b.mu.Lock()
		b.view = after
		b.mu.Unlock()
		time.Sleep(3 * policyPoll)
		if s := x.State(); s.Parts != 1 {
			t.Errorf("%+v, want the part re-encoded", s)
		}
	})
}

// Re-encoding waits for a drive that is much slower than the others, so that no part has to be written twice.
func TestReencodingWaitsForASlowStore(t *testing.T) {
	r := testrand.New(t)
	synctest.Test(t, func(t *testing.T) {
		b := newSchemeBench(t, r, 10)
		b.engine, b.stores[3].takes = erasure.New(erasure.Config{Hedge: time.Second}), 5*time.Second
		if sum := b.reencodeAll(); sum.Parts != 10 {
			t.Errorf("%+v, want 10 parts", sum)
		}
	})
}

// Re-encoding observes the bandwidth limit. While it waits for bandwidth, it does not delay healing, and a raised
// limit takes effect promptly.
func TestReencodingKeepsToTheBandwidth(t *testing.T) {
	r := testrand.New(t)
	synctest.Test(t, func(t *testing.T) {
		b := newSchemeBench(t, r, 20)
		var firstChunks [6]int64
		for _, p := range b.parts {
			firstChunks[p.Layout.Slots[0]]++
		}
		most := slices.Max(firstChunks[:])
		x := b.reencoder(slices.Index(firstChunks[:], most), ReencoderState{}, unsaved)
		h := x.cfg.Healer
		b.policy.Bandwidth = 1000
		go func() { _, _ = x.Sweep(t.Context()) }()

		time.Sleep(time.Minute)
		if got := x.State().Parts; got != 1 {
			t.Errorf("%d parts are stored before the first is paid for", got)
		}
		began := time.Now()
		if err := h.cfg.Pacer.rest(t.Context(), began, 0, h.bandwidth); err != nil || time.Since(began) > time.Second {
			t.Errorf("healing waits for %s, %v", time.Since(began), err)
		}
		b.mu.Lock()
		b.policy.Bandwidth = 0
		b.mu.Unlock()
		time.Sleep(2 * time.Second)
		if got := x.State().Parts; got != most {
			t.Errorf("%d of %d parts are stored once the throttle is gone", got, most)
		}
	})
}
