package repair

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
)

// restoredBench is a healBench whose registry was restored from a backup. Parts were re-encoded after the backup,
// so the chunks that the records reference are gone.
type restoredBench struct {
	*healBench
	attempts map[layout.AttemptID]metadata.OwnedPart // the part that each attempt's chunk labels describe
	orphans  []*Orphans                              // one per drive
	fence    layout.AttemptID                        // the last attempt that can no longer be committed
	paused   bool                                    // re-encoding is paused
	walks    bool                                    // the orphan scans use a Walker
}

// newRestoredBench returns a bench with the given number of parts. Each has all chunks of its re-encoded attempt,
// but only left of the chunks that the registry references.
func newRestoredBench(t *testing.T, walks bool, r *rand.Rand, parts, left int) *restoredBench {
	b := &restoredBench{healBench: newRewriteBench(t), walks: walks, attempts: map[layout.AttemptID]metadata.OwnedPart{}}
	for range parts {
		b.putUnder(r, layout.Scheme{Data: 2, Parity: 2}, layout.SmallPartSize+1000)
	}
	backup := slices.Clone(b.parts)
	for i := range b.stores {
		b.sweep(i)
	}
	for i, p := range backup {
		if b.parts[i].Layout.Attempt == p.Layout.Attempt {
			t.Fatal("a part was not re-encoded")
		}
		b.attempts[p.Layout.Attempt], b.attempts[b.parts[i].Layout.Attempt] = p, b.parts[i]
		b.drop(p.Layout, left)
	}
	b.parts = backup
	b.restart()
	return b
}

// drop deletes the chunks of a layout whose index is at least from.
func (b *healBench) drop(l layout.Layout, from int) {
	b.t.Helper()
	for i := from; i < len(l.Slots); i++ {
		if err := b.stores[l.Slots[i]].Replacer.Delete(b.t.Context(), l.Chunk(i)); err != nil {
			b.t.Fatal(err)
		}
	}
}

// restart gives every drive a new Orphans without saved state. All attempts so far can no longer be committed.
func (b *restoredBench) restart() {
	b.orphans, b.fence = nil, layout.NewAttemptID(2, b.now, uint64(b.rewrites.attempts))
	for i, store := range b.stores {
		h := b.healer(i)
		s := NewSalvage(SalvageConfig{
			Healer: h, PartOf: b.partOf,
			Reach: func(id layout.DriveID) (chunkstore.Store, error) {
				return b.stores[slices.Index(b.view.Groups[0].Slots, id)], nil
			},
		})
		b.orphans = append(b.orphans, NewOrphans(OrphansConfig{
			Records: b, Drive: store, Needs: s.Needs, Freed: func(int64) {}, Save: func(OrphansState) error { return nil },
			Owner: func([]byte) (id layout.UploadID, n layout.PartNumber, err error) { return id, 0, nil }, Logger: slog.New(slog.DiscardHandler),
		}, OrphansState{}))
		if b.walks {
			addWalker(h, b.orphans[i])
		}
	}
}

func (b *restoredBench) partOf(info chunkstore.Info) (metadata.OwnedPart, error) {
	p, known := b.attempts[info.ID.Attempt]
	if !known { // re-encoded by this test, so look it up in the proposals
		for _, x := range b.rewrites.proposed {
			if x.Layout.Attempt == info.ID.Attempt {
				return metadata.OwnedPart{Upload: x.Upload, Part: metadata.Part{Number: x.Number, Layout: x.Layout}}, nil
			}
		}
		return p, errNoLabel
	}
	return p, nil
}

func (b *restoredBench) NamedHere(refs []metadata.PartRef) ([]bool, error) {
	free, err := b.Collectable(b.t.Context(), attemptsOf(refs))
	named := make([]bool, len(refs))
	for i, ref := range refs {
		named[i] = !free[ref.Attempt]
	}
	return named, err
}

func attemptsOf(refs []metadata.PartRef) (attempts []layout.AttemptID) {
	for _, ref := range refs {
		attempts = append(attempts, ref.Attempt)
	}
	return attempts
}

func (b *restoredBench) Collectable(_ context.Context, attempts []layout.AttemptID) (map[layout.AttemptID]bool, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	free := map[layout.AttemptID]bool{}
	for _, a := range attempts {
		free[a] = bytes.Compare(a[:], b.fence[:]) <= 0 && !slices.ContainsFunc(b.parts, func(p metadata.OwnedPart) bool { return p.Layout.Attempt == a })
	}
	return free, nil
}

// pass runs one orphan scan on drive i.
func (b *restoredBench) pass(i int) Pass {
	b.t.Helper()
	pass, err := sweepOrphans(b.t, b.orphans[i])
	if err != nil {
		b.t.Fatal(err)
	}
	return pass
}

// settle runs orphan scans and healing passes on all drives until nothing changes.
func (b *restoredBench) settle() {
	b.t.Helper()
	for changed := true; changed; {
		before := len(b.rewrites.proposed)
		b.restart()
		changed = false
		for i := range b.stores {
			pass, healed := b.pass(i), b.sweep(i)
			changed = changed || pass.Freed+healed.Rebuilt > 0
		}
		changed = changed || len(b.rewrites.proposed) > before
	}
}

// left returns the number of orphans: chunks that no record references or ever can.
func (b *restoredBench) left() (n int) {
	b.t.Helper()
	for _, s := range b.stores {
		for _, info := range s.Index(layout.ChunkID{}, 1000) {
			if free, _ := b.Collectable(b.t.Context(), []layout.AttemptID{info.ID.Attempt}); free[info.ID.Attempt] {
				n++
			}
		}
	}
	return n
}

// No part that was re-encoded after the backup is lost, and no unneeded chunk remains. This holds however many of
// the recorded chunks are left, and with all drives scanning for orphans at once.
func TestPartsSurviveARestoreFromBeforeTheirReencoding(t *testing.T) {
	forBothScans(t, testPartsSurviveARestoreFromBeforeTheirReencoding)
}

func testPartsSurviveARestoreFromBeforeTheirReencoding(t *testing.T, walks bool) {
	for left := range 5 {
		t.Run(fmt.Sprint(left, " of 4 chunks are left"), func(t *testing.T) {
			r := testrand.New(t)
			b := newRestoredBench(t, walks, r, 6, left)
			var passes sync.WaitGroup
			for _, o := range b.orphans {
				passes.Go(func() {
					if _, err := sweepOrphans(t, o); err != nil {
						t.Error(err)
					}
				})
			}
			passes.Wait()
			b.settle()
			b.checkWhole(r)
			if n := b.left(); n != 0 {
				t.Errorf("%d chunks are left that no record references", n)
			}
		})
	}
}

// Orphans are deleted as usual if their data does not match the part, or if the part is garbage. Needed orphans
// are kept while they cannot be used yet, for example because the cluster version is too low or healing is paused.
func TestOnlyWhatAPartNeedsIsKept(t *testing.T) {
	forBothScans(t, testOnlyWhatAPartNeedsIsKept)
}

func testOnlyWhatAPartNeedsIsKept(t *testing.T, walks bool) {
	for _, tc := range []struct {
		name       string
		change     func(b *restoredBench)
		kept, made int
	}{
		{"other bytes", func(b *restoredBench) { b.parts[0].ETag[0]++ }, 0, 0},
		{"another salt", func(b *restoredBench) { b.parts[0].Salt[0]++ }, 0, 0},
		{"another size", func(b *restoredBench) { b.parts[0].Layout.Size += 100 }, 0, 0},
		{"garbage", func(b *restoredBench) { b.garbage = []metadata.Garbage{{Upload: b.parts[0].Upload}} }, 0, 0},
		{"too few of them", func(b *restoredBench) { b.loseOrphans(3) }, 0, 0},
		{"old members", func(b *restoredBench) { b.old = true }, 6, 0},
		{"paused", func(b *restoredBench) { b.policy.Paused = true }, 6, 0},
		{"no whole group", func(b *restoredBench) { b.view.Drives[driveID(5)] = layout.DriveStatus{ID: driveID(5), Alive: true} }, 6, 0},
		{"two are missing", func(b *restoredBench) { b.loseOrphans(2) }, 0, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newRestoredBench(t, walks, testrand.New(t), 1, 0)
			before := len(b.rewrites.proposed)
			tc.change(b)
			for range 8 { // a round may free only one chunk of an attempt
				b.restart()
				for i := range b.stores {
					b.pass(i)
				}
			}
			if kept, made := b.left(), len(b.rewrites.proposed)-before; kept != tc.kept || made != tc.made {
				t.Errorf("%d chunks are kept, want %d; %d parts were re-encoded, want %d", kept, tc.kept, made, tc.made)
			}
		})
	}
}

// loseOrphans deletes the first n chunks of the unreferenced attempt.
func (b *restoredBench) loseOrphans(n int) {
	b.t.Helper()
	l := b.rewrites.proposed[0].Layout
	for i := range n {
		if err := b.stores[l.Slots[i]].Replacer.Delete(b.t.Context(), l.Chunk(i)); err != nil {
			b.t.Fatal(err)
		}
	}
}

// A node may be killed after any call, and later passes finish the work.
func TestARescueEndsAnywhere(t *testing.T) {
	forBothScans(t, testARescueEndsAnywhere)
}

func testARescueEndsAnywhere(t *testing.T, walks bool) {
	r := testrand.New(t)
	for calls, killed := int64(0), true; killed; calls++ {
		b := newRestoredBench(t, walks, r, 1, 1)
		f := &crashCountdown{}
		f.left.Store(calls)
		b.setCountdown(f)
		_, _ = sweepOrphans(t, b.orphans[b.rewrites.proposed[0].Layout.Slots[0]])
		killed = f.left.Load() < 0
		b.setCountdown(nil)
		b.settle()
		b.checkWhole(r)
		if n := b.left(); n != 0 {
			t.Fatalf("killed after %d calls: %d chunks are left that no record references", calls, n)
		}
	}
}

func (b *healBench) setCountdown(f *crashCountdown) {
	b.crashCountdown.Store(f)
	for _, s := range b.stores {
		s.crashCountdown.Store(f)
	}
}
