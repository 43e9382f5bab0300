package repair

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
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
		synctest.Test(t, func(t *testing.T) {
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
	synctest.Test(t, func(t *testing.T) {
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
