package repair

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

func (b *walkBench) wantCheck(drive int, want Check) {
	b.t.Helper()
	if got := b.routines[drive].Check(); got != want {
		b.t.Fatalf("drive %d: %+v, want %+v", drive, got, want)
	}
}

func TestMissingChunksCountFromTheWalkUntilTheyAreHealed(t *testing.T) {
	b := newWalkBench(t, metadata.Version7)
	b.fill(3)
	b.lose(&b.parts[0], 4, false)
	b.lose(&b.parts[1], 4, false)
	b.wantPass(4, Healed{})
	b.wantCheck(4, Check{Unchecked: true})
	b.walk()
	b.wantCheck(3, Check{})
	b.wantCheck(4, Check{Missing: 2})
	b.up(0, false)
	b.up(1, false)
	b.wantPass(4, Healed{Left: 2})
	b.wantCheck(4, Check{Missing: 2})
	timer := passTimer{Healer: b.routines[4].Healer}
	timer.end(Healed{}, nil)
	if wait := timer.wait; wait > firstHealRetry {
		t.Errorf("the next attempt is in %v", wait)
	}
	b.up(0, true)
	b.up(1, true)
	b.wantPass(4, Healed{Rebuilt: 2})
	b.wantCheck(4, Check{})
}

func TestWorkThatBeganEarlierDoesNotEndACheck(t *testing.T) {
	b := newWalkBench(t, metadata.Version7)
	b.fill(1)
	h := b.routines[4].Healer
	early := b.walker.newWalk(true)
	h.Recheck()
	if err := early.run(t.Context()); err != nil {
		t.Fatal(err)
	}
	b.wantCheck(4, Check{Unchecked: true})

	taken := h.notes.take(false) // a pass begins
	b.lose(&b.parts[0], 4, false)
	b.walk()
	h.notes.healed(taken, 0)
	b.wantCheck(4, Check{Missing: 1})
}

func TestCheckBeginsWhenTheRegistryHasCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		records, view := &slowRecords{parts: 1000, start: time.Now()}, &layout.View{}
		w := NewWalker(WalkerConfig{
			Records: records, Garbage: records, View: func() *layout.View { return view }, Now: func() layout.RegistryTime { return 0 }, Interval: time.Hour,
			CatchUp: func(context.Context) error {
				if time.Since(records.start) < 3*time.Second {
					return metadata.ErrUnavailable
				}
				return nil
			},
		})
		h := NewHealer(HealerConfig{Records: &healBench{}, Store: chunkstore.NewMemory()})
		w.Add(h, NewOrphans(OrphansConfig{}, OrphansState{}), func() int { return 1 })
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		time.AfterFunc(4*time.Second, h.Recheck) // sooner than pacing would allow
		_ = w.Run(ctx)                           // never fails
		if got := records.began; len(got) != 2 || got[0] != 3*time.Second || got[1] != 4*time.Second || h.Check().Unchecked {
			t.Errorf("walks began at %v, want 3s and 4s; %+v", got, h.Check())
		}
	})
}
