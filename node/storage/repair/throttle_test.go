package repair

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
)

var (
	slowedClients  = Clients{Requests: 100, Late: 100, Load: 5, UsualLoad: 1}
	contentClients = Clients{Requests: 1000, Late: 5, Load: 20, UsualLoad: 20}
	somePart       = layout.Layout{Scheme: layout.Scheme{Data: 4, Parity: 2}, Size: 8 << 20}
)

func emptyView() *layout.View { return &layout.View{} }

func always(c Clients) func(context.Context, bool) Clients {
	return func(context.Context, bool) Clients { return c }
}

// endlessWork is a node whose drives always have chunks to heal, each of which takes 10 ms.
type endlessWork struct {
	bench   *healBench
	pacer   Pacer
	running atomic.Int64
	most    atomic.Int64 // at a time
	done    atomic.Int64
}

func startEndlessWork(t *testing.T, drives int, u urgency, configure func(*endlessWork, *HealerConfig)) *endlessWork {
	w := &endlessWork{bench: &healBench{view: &layout.View{}}}
	cfg := HealerConfig{Records: w.bench, View: w.bench.seen, Pacer: &w.pacer}
	configure(w, &cfg)
	ctx, cancel := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	t.Cleanup(func() {
		cancel()
		workers.Wait()
	})
	for range drives {
		h := NewHealer(cfg)
		for range h.cfg.AtOnce {
			workers.Go(func() {
				for ctx.Err() == nil {
					turn, err := h.takeTurn(ctx, u, somePart)
					if err != nil {
						return
					}
					w.most.Store(max(w.most.Load(), w.running.Add(1)))
					time.Sleep(10 * time.Millisecond)
					w.running.Add(-1)
					w.done.Add(1)
					turn.end()
				}
			})
		}
	}
	return w
}

// average returns how many chunks are in progress on average in the next 10 seconds.
func (w *endlessWork) average() float64 {
	before := w.done.Load()
	time.Sleep(10 * time.Second)
	return float64(w.done.Load()-before) / 1000
}

func near(got, want float64) bool { return math.Abs(got-want) <= want/10 }

func TestHealingKeepsAShareThatGrowsAsRedundancyFalls(t *testing.T) {
	for u, want := range map[urgency]float64{reencoding: 0.03, moving: 0.1, urgencyOf(3): 0.25, urgencyOf(1): 0.5, urgencyOf(0): 1} {
		synctest.Test(t, func(t *testing.T) {
			w := startEndlessWork(t, 3, u, func(_ *endlessWork, c *HealerConfig) { c.Clients = always(slowedClients) })
			if got := w.average(); !near(got, want) || w.pacer.Limit() != LimitClients {
				t.Errorf("urgency %d: %.2f chunks at a time, want %.2f; limited by %q", u, got, want, w.pacer.Limit())
			}
		})
	}
}

func TestHealingFollowsClientLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clients atomic.Pointer[Clients]
		clients.Store(&Clients{})
		w := startEndlessWork(t, 2, degraded, func(_ *endlessWork, c *HealerConfig) {
			c.Clients = func(context.Context, bool) Clients { return *clients.Load() }
		})
		for _, step := range []struct {
			name    string
			clients Clients
			within  time.Duration
			want    float64
			limit   Limit
		}{
			{"no clients", Clients{}, 0, 16, LimitHardware},
			{"a trickle of late requests", Clients{Requests: 2, Late: 2, Load: 0.5, UsualLoad: 0.03}, 0, 16, LimitHardware},
			{"one client that waits for each response", Clients{Requests: 3, Late: 3, Load: 1, UsualLoad: 0.05}, 4 * time.Second, 0.5, LimitClients},
			{"the load has gone", Clients{}, 4 * time.Second, 16, LimitHardware},
			{"slowed clients", slowedClients, 4 * time.Second, 0.5, LimitClients},
			{"many clients that are not slowed", contentClients, 20 * time.Second, 16, LimitHardware},
		} {
			clients.Store(&step.clients)
			time.Sleep(step.within)
			if got := w.average(); !near(got, step.want) || w.pacer.Limit() != step.limit {
				t.Errorf("%s: %.2f chunks at a time, limited by %q; want %.2f and %q", step.name, got, w.pacer.Limit(), step.want, step.limit)
			}
		}
	})
}

func TestHealingStaysNearWhatClientsTolerate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tolerated = 10
		w := startEndlessWork(t, 4, degraded, func(w *endlessWork, c *HealerConfig) {
			c.Clients = func(context.Context, bool) Clients {
				clients := contentClients
				if w.most.Swap(0) > tolerated {
					clients.Late = 50
				}
				return clients
			}
		})
		time.Sleep(20 * time.Second)
		if got := w.average(); got < 0.7*tolerated || got > 1.1*tolerated {
			t.Errorf("%.1f chunks at a time, where clients tolerate %d", got, tolerated)
		}
	})
}

func TestMovesLeaveASmallWindowToHealing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		healing := startEndlessWork(t, 1, critical, func(_ *endlessWork, c *HealerConfig) { c.Clients = always(slowedClients) })
		time.Sleep(time.Second)
		startEndlessWork(t, 11, moving, func(_ *endlessWork, c *HealerConfig) { c.Clients, c.Pacer = always(slowedClients), &healing.pacer })
		if got := healing.average(); !near(got, 1) {
			t.Errorf("beside moves, %.2f chunks are healed at a time", got)
		}
	})
}

func TestOperatorsOverrideTheWindow(t *testing.T) {
	for _, tc := range []struct {
		policy metadata.RepairPolicy
		want   float64
		limit  Limit
	}{
		{metadata.RepairPolicy{Hurries: true}, 8, LimitHardware},
		{metadata.RepairPolicy{Hurries: true, AtOnce: 3}, 3, LimitConcurrency},
		{metadata.RepairPolicy{Paused: true}, 0, LimitPaused},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := startEndlessWork(t, 1, moving, func(w *endlessWork, c *HealerConfig) {
				w.bench.policy, c.Clients = tc.policy, always(slowedClients)
			})
			if got := w.average(); !near(got, tc.want) || w.pacer.Limit() != tc.limit {
				t.Errorf("%+v: %.2f chunks at a time, limited by %q", tc.policy, got, w.pacer.Limit())
			}
		})
	}
}

// countedBudget lends a fixed amount.
type countedBudget struct{ free atomic.Int64 }

func (b *countedBudget) Borrow(n int64) bool { return b.free.Load() >= n && b.free.Add(-n) >= 0 }
func (b *countedBudget) Return(n int64)      { b.free.Add(n) }
func (b *countedBudget) Short() bool         { return false }

func TestHealingMemoryIsBoundedWithManyDrives(t *testing.T) {
	const each = 4*2*(256<<10) + 512<<10
	for free, want := range map[int64]int64{1 << 30: 10, 4 * each: 5, 0: 1} {
		synctest.Test(t, func(t *testing.T) {
			var budget countedBudget
			budget.free.Store(free)
			t.Cleanup(func() {
				if budget.free.Load() != free {
					t.Errorf("%d of %d bytes were returned", budget.free.Load(), free)
				}
			})
			w := startEndlessWork(t, 60, degraded, func(_ *endlessWork, c *HealerConfig) { c.Budget, c.MaxMemory = &budget, 10*each })
			time.Sleep(time.Second)
			if got := w.most.Load(); got != want || w.pacer.Limit() != LimitMemory {
				t.Errorf("%d bytes free: %d chunks at a time, want %d; limited by %q", free, got, want, w.pacer.Limit())
			}
		})
	}
}

// Chunks of gigabytes must not go on at full speed after clients have arrived.
func TestALargeChunkBacksOffBetweenBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clients Clients
		h := NewHealer(HealerConfig{Records: &healBench{}, View: emptyView, Clients: func(context.Context, bool) Clients { return clients }})
		turn, err := h.takeTurn(t.Context(), reduced, somePart)
		if err != nil {
			t.Fatal(err)
		}
		defer turn.end()
		w, err := chunkstore.NewMemory().Create(t.Context(), layout.ChunkID{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer w.Abort()
		paced := turn.paced(t.Context(), w, 5)
		write := func() time.Duration {
			began := time.Now()
			for range 20 {
				time.Sleep(100 * time.Millisecond)
				if err := paced.WriteBlock(make([]byte, layout.BlockSize)); err != nil {
					t.Fatal(err)
				}
			}
			return time.Since(began)
		}
		alone := write()
		clients = slowedClients
		write()
		if beside := write(); alone != 2*time.Second || beside != 4*alone {
			t.Errorf("20 blocks take %s alone, and %s beside slowed clients", alone, beside)
		}
	})
}

// Each kind of work gets its own minimum. The signals of earlier releases still work.
func TestAllBackgroundWorkYieldsToClients(t *testing.T) {
	r := testrand.New(t)
	const parts, each = 6, 50 * time.Millisecond
	sweep := func(t *testing.T, h *Healer) {
		if healed, err := h.Sweep(t.Context()); err != nil || healed.Rebuilt != parts {
			t.Fatalf("%+v, %v", healed, err)
		}
	}
	for _, tc := range []struct {
		name   string
		window float64
		work   func(*testing.T, *healBench)
	}{
		{"move", 0.1, func(t *testing.T, b *healBench) {
			b.move(2)
			b.view.Drives[b.view.Groups[0].Slots[2]] = layout.DriveStatus{Alive: true}
			b.stores[2].takes = each
			h := b.healer(2)
			h.cfg.Load = func(context.Context) float64 { return 1 }
			sweep(t, h)
		}},
		{"rebuild", 0.5, func(t *testing.T, b *healBench) {
			b.move(2).offline.Store(true)
			b.view.Drives[driveID(2)] = layout.DriveStatus{}
			b.stores[2].takes = each
			h := b.healer(2)
			h.cfg.Served = func(context.Context) bool { return true }
			sweep(t, h)
		}},
		{"read repair", 0.5, func(t *testing.T, b *healBench) {
			b.stores[2].takes = each
			h := b.healer(2)
			h.cfg.Quiet = func() bool { return false }
			for _, p := range b.parts {
				b.lose(&p, 2, false)
				if err := h.Mend(t.Context(), Suspect{p.Upload, 0, p.Layout.Chunk(slices.Index(p.Layout.Slots, 2))}); err != nil {
					t.Fatal(err)
				}
			}
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newHealBench(t)
			for range parts {
				b.put(r, 1000)
			}
			began := time.Now()
			tc.work(t, b)
			if took, want := time.Since(began), each.Seconds()*(1+(parts-1)/tc.window); !near(took.Seconds(), want) {
				t.Errorf("%s took %s, want %.2f s", tc.name, took, want)
			}
		})
	}
}

func TestReencodingYieldsToClients(t *testing.T) {
	r := testrand.New(t)
	synctest.Test(t, func(t *testing.T) {
		took := func(clients Clients) time.Duration {
			b := newSchemeBench(t, r, 12)
			for _, s := range b.stores {
				s.takes = 10 * time.Millisecond
			}
			x, began := b.reencoder(int(b.parts[0].Layout.Slots[0]), ReencoderState{}, unsaved), time.Now()
			x.cfg.Healer.cfg.Clients = always(clients)
			if _, err := x.Sweep(t.Context()); err != nil || x.State().Parts < 2 {
				t.Fatalf("%+v, %v", x.State(), err)
			}
			return time.Since(began)
		}
		if alone, beside := took(Clients{}), took(slowedClients); alone == 0 || beside < 30*alone {
			t.Errorf("re-encoding takes %s alone, and %s beside slowed clients", alone, beside)
		}
	})
}

// When a node with two slots of a group is lost, the new holder of the other slot has no chunks yet.
func TestASlotThatIsBeingRebuiltAddsNoRedundancy(t *testing.T) {
	b := newHealBench(t)
	p := b.put(testrand.New(t), 1000)
	b.move(3)
	b.view.Drives[driveID(3)], b.view.Drives[b.view.Groups[0].Slots[3]] = layout.DriveStatus{}, layout.DriveStatus{Alive: true}
	if spare := newHealItem(b.view, b.view.Groups[0], *p, 2).spare(); spare != 0 {
		t.Errorf("4+2 without two chunks survives %d further failures", spare)
	}
}

func TestABandwidthLimitIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := NewHealer(HealerConfig{Records: &healBench{}, View: emptyView, Bandwidth: 1000})
		if err := h.waitForBandwidth(t.Context(), time.Now(), 5000); err != nil || h.cfg.Pacer.Limit() != LimitBandwidth {
			t.Errorf("limited by %q, %v", h.cfg.Pacer.Limit(), err)
		}
		if time.Sleep(limitLifetime); h.cfg.Pacer.Limit() != LimitNone {
			t.Errorf("without work, limited by %q", h.cfg.Pacer.Limit())
		}
	})
}
