package repair

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
)

// Drives that are healed at the same time share the bandwidth limit. A later transfer does not wait for
// reservations that have already ended.
func TestPacerIsForAllStoresTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began, bandwidth := &Pacer{}, time.Now(), func() int64 { return 1000 }
		ended := make(chan time.Duration, 3)
		for range 3 {
			go func() {
				if err := p.rest(t.Context(), began, 1000, bandwidth); err != nil {
					t.Error(err)
				}
				ended <- time.Since(began)
			}()
		}
		for i := range 3 {
			if got := <-ended; got != time.Duration(i+1)*time.Second {
				t.Errorf("the chunk of %d was over after %s", i+1, got)
			}
		}
		time.Sleep(time.Minute)
		began = time.Now()
		if err := p.rest(t.Context(), began, 1000, bandwidth); err != nil || time.Since(began) != time.Second {
			t.Errorf("a later one took %s, %v", time.Since(began), err)
		}
		over, cancel := context.WithCancel(t.Context())
		cancel()
		if err := p.rest(over, time.Now(), 1000, bandwidth); err == nil {
			t.Error("rest goes on after its context ended")
		}
	})
}

func TestAHigherBandwidthAppliesToThoseThatWait(t *testing.T) {
	for _, raised := range []int64{0, 1 << 30} {
		synctest.Test(t, func(t *testing.T) {
			p, began := &Pacer{}, time.Now()
			bandwidth := func() int64 {
				if time.Since(began) < time.Minute {
					return 1000
				}
				return raised
			}
			var waiting sync.WaitGroup
			for range 200 {
				waiting.Go(func() {
					if err := p.rest(t.Context(), began, 10_000, bandwidth); err != nil {
						t.Error(err)
					}
				})
			}
			if waiting.Wait(); time.Since(began) < time.Minute || time.Since(began) > time.Minute+2*time.Second {
				t.Errorf("the last wait ended after %s; the limit was raised to %d after a minute", time.Since(began), raised)
			}
		})
	}
}

// A large chunk is written at a steady rate, not at full speed with a pause afterwards.
func TestEachBlockIsPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &healBench{}
		h := NewHealer(HealerConfig{Records: b, View: emptyView, Bandwidth: 5 * layout.BlockSize})
		w, err := chunkstore.NewMemory().Create(t.Context(), layout.ChunkID{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer w.Abort()
		turn, err := h.takeTurn(t.Context(), degraded, layout.Layout{Scheme: layout.Scheme{Data: 4}})
		if err != nil {
			t.Fatal(err)
		}
		defer turn.end()
		began, paced := time.Now(), turn.paced(t.Context(), w, 5)
		for i := range 3 {
			time.Sleep(time.Second / 2) // the work for the block
			if err := paced.WriteBlock(make([]byte, layout.BlockSize)); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took != time.Duration(i+1)*time.Second {
				t.Errorf("block %d was moved after %s", i, took)
			}
		}
	})
}

// The bandwidth limit applies to copied chunks as well as rebuilt chunks.
func TestEveryWayToMakeAChunkIsPaced(t *testing.T) {
	r := testrand.New(t)
	for how, former := range map[outcome]bool{copied: true, rebuilt: false} {
		synctest.Test(t, func(t *testing.T) {
			b := newHealBench(t)
			for range 5 {
				b.put(r, 1000)
			}
			b.move(2).offline.Store(!former)
			h := b.healer(2)
			h.cfg.Bandwidth = Moved(b.parts[0].Layout, former)
			began := time.Now()
			healed, err := h.Sweep(t.Context())
			if err != nil || healed.Rebuilt != 5 || healed.Copied > 0 != former {
				t.Errorf("outcome %d: %+v, %v", how, healed, err)
			}
			if took := time.Since(began); took != 5*time.Second {
				t.Errorf("outcome %d: five chunks, one a second, took %s", how, took)
			}
		})
	}
}

// The drives of a node together heal exactly as many chunks at a time as the node's share of the cluster-wide
// limit. A changed limit applies to chunks that are already waiting.
func TestHealingObservesTheConcurrencyLimit(t *testing.T) {
	r := testrand.New(t)
	for _, tc := range []struct {
		bound, later uint64
		want         time.Duration // time for twelve chunks of 2 s each; the limit changes to later after 0.5 s
	}{
		{0, 0, 2 * time.Second},    // all at once
		{13, 13, 12 * time.Second}, // two for each of the six nodes
		{6, 6, 24 * time.Second},
		{1, 1, 24 * time.Second}, // each node gets at least one
		{6, 0, 3 * time.Second},  // the change is noticed after a second
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newHealBench(t)
			for i := range 12 {
				b.lose(b.put(r, 1000), 3+i%2, false)
			}
			b.policy.AtOnce = tc.bound
			pacer, began := &Pacer{}, time.Now()
			time.AfterFunc(time.Second/2, func() {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.policy.AtOnce = tc.later
			})
			var sweeps sync.WaitGroup
			for _, i := range []int{3, 4} {
				h := b.healer(i)
				h.cfg.Pacer, b.stores[i].takes = pacer, 2*time.Second
				sweeps.Go(func() {
					if healed, err := h.Sweep(t.Context()); err != nil || healed.Rebuilt != 6 {
						t.Errorf("bound %d: %+v, %v", tc.bound, healed, err)
					}
				})
			}
			sweeps.Wait()
			if took := time.Since(began).Round(time.Millisecond); took != tc.want || pacer.Making() != 0 {
				t.Errorf("bound %d, then %d: took %s, want %s; %d are being made", tc.bound, tc.later, took, tc.want, pacer.Making())
			}
		})
	}
}

// Time in which several chunks are rebuilt counts once.
func TestTimeSpentCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s stopwatch
		first := s.start()
		time.Sleep(time.Second)
		second := s.start()
		time.Sleep(time.Second)
		first()
		time.Sleep(time.Second)
		second()
		time.Sleep(time.Second)
		if got := s.elapsed(); got != 3*time.Second {
			t.Errorf("%s", got)
		}
	})
}
