package metadata

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/history"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
)

var virtualSeed = flag.Uint64("virtual.seed", 0, "run only this seed")

// mustHit lists the faults and outcomes that must each occur at least once in a day of virtual time.
var mustHit = []string{
	"crashes", "crashes in the middle of writing", "crashes that tear", "power loss of all", "restart", "wiped disk",
	"isolation", "one-way cut", "partition", "storm", "calls cut", "dials cut", "messages lost", "calls repeated",
	"streams held", "streams reset", "streams repeated",
	"leadership transfer", "demotion", "clock jump forward", "clock jump back",
	"versioned: ok", "versioned: not found", "versioned: locked", "versioned: over quota", "versioned: unknown",
}

// The test runs a simulated cluster (see world) under random network, disk and clock faults. All results that
// clients see must be linearizable, and an upload that was never created must never be found. When the faults end,
// the cluster must recover automatically: it has one leader, every node reads and writes, and all copies are
// equal. No goroutine may be left after Close.
func TestRegistryInVirtualTime(t *testing.T) {
	testtier.Gate(t)
	least := 2 // the minimum number of simulation runs
	if testrace.Enabled {
		least = 1
	}
	rng, more := testrand.New(t), testrand.More(t)
	hits := map[string]int{}
	var done time.Duration
	begun := 0
	var mu sync.Mutex // guards rng, hits, done and begun
	next := func() (seed uint64, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		begun++
		return rng.Uint64(), begun <= least && !t.Failed() || more()
	}
	live := func(t *testing.T, seed uint64) {
		lasted, hit := runSimulation(t, seed)
		mu.Lock()
		defer mu.Unlock()
		done += lasted
		for kind, n := range hit {
			hits[kind] += n
		}
	}
	t.Run("lives", func(t *testing.T) {
		if *virtualSeed != 0 {
			live(t, *virtualSeed)
			return
		}
		for cpu := range runtime.GOMAXPROCS(0) {
			t.Run(fmt.Sprint("cpu ", cpu), func(t *testing.T) {
				t.Parallel()
				for seed, ok := next(); ok; seed, ok = next() {
					t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { live(t, seed) })
				}
			})
		}
	})
	t.Logf("in all: %.1f days of virtual time", done.Hours()/24)
	for _, kind := range mustHit {
		t.Logf("%8d  %s", hits[kind], kind)
		if hits[kind] == 0 && done >= 24*time.Hour {
			t.Errorf("no %s in %s of virtual time", kind, done)
		}
	}
}

// runSimulation runs one simulated cluster. It returns the virtual duration of the run, and how often each fault
// occurred.
func runSimulation(t *testing.T, seed uint64) (lasted time.Duration, hits map[string]int) {
	real := time.Now()
	hits = map[string]int{}
	var operations []history.Operation
	asked := 0
	synctest.Test(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(t, seed, []time.Duration{1, 10, 60, 60}[rng.IntN(4)])
		w.calm = weather{delay: w.slowdown * time.Millisecond}
		w.net.setWeather(w.calm)
		trackMinVersions(w)
		if seed%2 == 0 { // leaders then send entries before they have stored them
			w.slowDownLogs(w.slowdown * slowDriveAppend)
		}
		w.form(3 + rng.IntN(4))
		w.within(10*time.Minute, "version that rises", func() bool { return w.theLeader().RaiseVersion(t.Context(), Known) == nil })
		w.allHave(Known)
		s := &subjects{recorder: history.NewRecorder()}
		ctx, stop := context.WithCancel(t.Context())
		faulty, calm := context.WithTimeout(ctx, w.slowdown*5*time.Minute)
		defer calm()
		for i := range 2 * len(w.nodes) {
			seed := rng.Uint64()
			w.working.Go(func() { w.client(ctx, s, i, seed, w.slowdown*time.Second) })
		}
		w.injectFaults(faulty, rng)
		w.awaitRecovery() // the faults are over, but the clients are still running
		stop()
		w.working.Wait()
		w.close()
		operations, asked, lasted = s.recorder.History(), s.asked, time.Since(w.begun)
		for _, h := range []map[string]int{w.hits, w.net.hits} {
			for kind, n := range h {
				hits[kind] += n
			}
		}
	})
	lived := time.Since(real)
	checkHistory(t, seed, operations)
	t.Logf("seed %d: %s virtual in %s, %d operations, checked in %s", seed, lasted.Round(time.Second), lived.Round(time.Millisecond),
		asked, (time.Since(real) - lived).Round(time.Millisecond))
	return lasted, hits
}

// awaitRecovery waits until the cluster has one leader and equal copies, and checks that every node can read and
// write.
func (w *world) awaitRecovery() {
	w.t.Helper()
	w.net.setWeather(w.calm)
	w.within(time.Minute*w.slowdown, "single leader", func() bool { return len(w.leaders()) == 1 })
	for _, p := range w.running() {
		if _, err := p.Bucket(w.t.Context(), "b"); err != nil {
			w.t.Errorf("seed %d: read on %s after all has healed: %v", w.seed, p.node.id, err)
		}
		ref := newUpload(w.t, p, "b", "clean")
		if err := p.AbortUpload(w.t.Context(), ref); err != nil {
			w.t.Errorf("seed %d: write on %s after all has healed: %v", w.seed, p.node.id, err)
		}
	}
	w.within(time.Minute*w.slowdown, "equal copies", w.copiesAreEqual)
}

func (w *world) copiesAreEqual() bool {
	var want [32]byte
	index := uint64(0)
	for i, p := range w.running() {
		before := p.fsm.applied.load()
		h := hashOf(w.t, &testNode{Raft: p.Raft})
		if p.fsm.applied.load() != before {
			return false
		}
		if i == 0 {
			want, index = h, before
		}
		if before == index && h != want {
			w.t.Errorf("seed %d: at index %d two copies differ", w.seed, index)
		}
		if before != index {
			return false
		}
	}
	return true
}

// checkHistory checks that the operations on each key are linearizable, and prints them if they are not.
func checkHistory(t *testing.T, seed uint64, operations []history.Operation) {
	t.Helper()
	byKey := map[string][]history.Operation{}
	for _, op := range operations {
		byKey[op.Input.Partition()] = append(byKey[op.Input.Partition()], op)
	}
	for key, ops := range byKey {
		verdict := history.Check(ops, time.Minute)
		if verdict.Linearizable {
			continue
		}
		var text strings.Builder
		for _, op := range ops {
			end := "never"
			if op.Return != history.Never {
				end = time.Duration(op.Return).String()
			}
			fmt.Fprintf(&text, "%s to %s, client %d: %s\n", time.Duration(op.Call), end, op.Client, op)
		}
		t.Errorf("seed %d: what was answered about %q cannot be (undecided: %t):\n%s", seed, key, verdict.Undecided, &text)
	}
}
