package repair

import (
	"context"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/testbubble"
	"github.com/partstore/partstore/internal/testrand"
)

// A slot that only changes stores yields to the clients of other nodes. It does not while
// its group lacks a store.
func TestMovesYieldToClients(t *testing.T) {
	r := testrand.New(t)
	for _, tc := range []struct {
		served, whole bool
		want          time.Duration
	}{
		{false, true, time.Second},
		{true, true, 3 * 2 * yieldShare * time.Second},
		{true, false, time.Second},
	} {
		testbubble.Run(t, func(t *testing.T) {
			b := newHealBench(t)
			for range 3 {
				b.put(r, 1000)
			}
			b.move(2)
			slots := b.view.Groups[0].Slots
			b.view.Stores[slots[2]], b.view.Stores[slots[0]] = layout.StoreState{Alive: true}, layout.StoreState{Alive: tc.whole}
			b.stores[2].takes = time.Second
			h, began := b.healer(2), time.Now()
			h.cfg.Quiet, h.cfg.Served = func() bool { return true }, func(context.Context) bool { return tc.served }
			healed, err := h.Sweep(t.Context())
			if took := time.Since(began).Round(time.Millisecond); err != nil || healed.Copied != 3 || took != tc.want {
				t.Errorf("%+v: %+v after %s, %v", tc, healed, took, err)
			}
			if want := 3 * b.parts[0].Layout.Scheme.ChunkSize(1000); h.Written() != want {
				t.Errorf("%d bytes are counted, want %d", h.Written(), want)
			}
		})
	}
}

func TestReencodingYieldsToClients(t *testing.T) {
	r := testrand.New(t)
	testbubble.Run(t, func(t *testing.T) {
		took := func(served, hurries bool) time.Duration {
			b := newSchemeBench(t, r, 1)
			b.policy.Hurries = hurries
			for _, s := range b.stores {
				s.takes = 10 * time.Millisecond
			}
			x, began := b.reencoder(int(b.parts[0].Layout.Slots[0]), ReencoderState{}, unsaved), time.Now()
			x.cfg.Healer.cfg.Served = func(context.Context) bool { return served }
			if _, err := x.Sweep(t.Context()); err != nil || x.State().Parts != 1 {
				t.Fatalf("%+v, %v", x.State(), err)
			}
			return time.Since(began).Round(time.Millisecond)
		}
		alone, beside, hurried := took(false, false), took(true, false), took(true, true)
		if alone == 0 || beside != 6*yieldShare*alone || hurried != alone { // all six stores work for a part
			t.Errorf("a part takes %s, %s beside clients, and %s in a hurry", alone, beside, hurried)
		}
	})
}

// A light load costs little, more load costs more, and a hurry ends the resting.
func TestYieldingFollowsTheLoad(t *testing.T) {
	r := testrand.New(t)
	move := func(t *testing.T, load func(context.Context) float64, hurries bool) {
		b := newHealBench(t)
		for range 16 {
			b.put(r, 1000)
		}
		b.move(2)
		slots := b.view.Groups[0].Slots
		b.view.Stores[slots[2]] = layout.StoreState{Alive: true}
		b.stores[2].takes, b.policy.Hurries = 100*time.Millisecond, hurries
		h := b.healer(2)
		h.cfg.Load = load
		if healed, err := h.Sweep(t.Context()); err != nil || healed.Copied != 16 {
			t.Fatalf("%+v, %v", healed, err)
		}
	}
	reencode := func(t *testing.T, load func(context.Context) float64, hurries bool) {
		b := newSchemeBench(t, r, 1)
		b.policy.Hurries = hurries
		for _, s := range b.stores {
			s.takes = 100 * time.Millisecond
		}
		x := b.reencoder(int(b.parts[0].Layout.Slots[0]), ReencoderState{}, unsaved)
		x.cfg.Healer.cfg.Load = load
		if _, err := x.Sweep(t.Context()); err != nil || x.State().Parts != 1 {
			t.Fatalf("%+v, %v", x.State(), err)
		}
	}
	for name, work := range map[string]func(*testing.T, func(context.Context) float64, bool){"move": move, "re-encode": reencode} {
		testbubble.Run(t, func(t *testing.T) {
			took := func(load float64, hurries bool) time.Duration {
				began := time.Now()
				work(t, func(context.Context) float64 { return load }, hurries)
				return time.Since(began).Round(time.Millisecond)
			}
			idle, light, half, full := took(0, false), took(0.02, false), took(0.5, false), took(1, false)
			if light > idle*11/10 || half < 2*idle || full < 2*half {
				t.Errorf("%s: %s when idle, %s at 2%% load, %s at 50%%, %s at 100%%", name, idle, light, half, full)
			}
			if hurried := took(0.02, true); hurried != idle || took(1, true) > full/yieldShare {
				t.Errorf("%s: in a hurry it takes %s at 2%% load and %s at 100%%", name, hurried, took(1, true))
			}
		})
	}
}
