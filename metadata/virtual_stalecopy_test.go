package metadata

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/testrand"
)

var oldDisks = flag.Int("virtual.olddisks", 2, "runs of TestADiskThatWentBackInTimeShows")

// A node's disk is rolled back to a stale copy. If a running voter has a mark (see marks.go) that reveals this,
// the node takes no part in Raft and resyncs, and nothing is lost. Otherwise the cluster may lose acknowledged
// writes, but never silently: either all writes survive, or some node reports diverged metadata.
func TestADiskThatWentBackInTimeShows(t *testing.T) {
	rng := &seeds{t: t, rng: testrand.New(t)}
	var known, lost, shown, whole atomic.Int64
	t.Run("lives", func(t *testing.T) {
		for cpu := range runtime.GOMAXPROCS(0) {
			t.Run(fmt.Sprint("cpu ", cpu), func(t *testing.T) {
				t.Parallel()
				for seed, ok := rng.next(*oldDisks); ok; seed, ok = rng.next(*oldDisks) {
					t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
						l := simulateRollback(t, seed)
						if l.known {
							known.Add(1)
						}
						switch {
						case l.known && (l.split > 0 || l.missing > 0):
							t.Errorf("seed %d: a voter had a newer mark, and %d names are missing, %d nodes report diverged metadata", seed, l.missing, l.split)
						case l.split == 0:
							whole.Add(1)
						case l.missing > 0:
							lost.Add(1)
							fallthrough
						default:
							shown.Add(1)
						}
					})
				}
			})
		}
	})
	t.Logf("%d runs without a loss, %d with diverged metadata, %d of them missing something; in %d a voter had a newer mark",
		whole.Load(), shown.Load(), lost.Load(), known.Load())
}

// seeds hands out the random seeds for the simulation runs.
type seeds struct {
	t    *testing.T
	mu   sync.Mutex
	rng  *rand.Rand
	done int
}

func (s *seeds) next(of int) (seed uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done++
	if *virtualSeed != 0 {
		return *virtualSeed, s.done <= 1
	}
	return s.rng.Uint64(), s.done <= of && !s.t.Failed()
}

// ledger records the acknowledged bucket names and the result of one run.
type ledger struct {
	mu             sync.Mutex
	names          []string
	split, missing int
	known          bool // a running voter had a mark that revealed the stale copy
}

func simulateRollback(t *testing.T, seed uint64) *ledger {
	l := &ledger{}
	synctest.Test(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(seed, 2))
		w := newWorld(t, seed, 1)
		w.solid = true
		short, forgetful := rng.IntN(2) == 0, rng.IntN(2) == 0
		w.tune = func(c *Config) {
			if short { // keep the logs short, so that lagging nodes need snapshots
				c.SnapshotEntries, c.TrailingEntries = 20, 5
			}
			if forgetful { // only a leader then knows the progress of the other nodes
				c.MarksInterval = time.Hour
			}
		}
		w.calm = weather{delay: time.Millisecond}
		w.net.setWeather(w.calm)
		w.form(3 + 2*rng.IntN(2))
		ctx, stop := context.WithCancel(t.Context())
		for i := range 2 {
			own := rand.New(rand.NewPCG(seed, uint64(i+10)))
			w.working.Go(func() { w.createBuckets(ctx, l, own) })
		}
		w.churn(rng, 10*time.Second)
		victim := w.nodes[rng.IntN(len(w.nodes))]
		old := victim.disk.copy()
		w.churn(rng, 20*time.Second)
		l.known = w.strikeOldDisk(rng, victim, old)
		w.churn(rng, 10*time.Second)
		stop()
		w.working.Wait()
		w.settleHistory(l)
		w.close()
	})
	return l
}

// createBuckets creates buckets until ctx ends, and records the acknowledged names.
func (w *world) createBuckets(ctx context.Context, l *ledger, rng *rand.Rand) {
	for i := 0; ctx.Err() == nil; i++ {
		time.Sleep(w.upTo(rng, 200*time.Millisecond))
		all := w.running()
		if len(all) == 0 {
			continue
		}
		p := all[rng.IntN(len(all))]
		name := fmt.Sprintf("acknowledged-%d-%d", rng.Uint32(), i)
		call, cancel := context.WithTimeout(ctx, time.Second)
		err := p.CreateBucket(call, Bucket{Name: name, Owner: "me"})
		cancel()
		if err == nil && !p.dead.Load() {
			l.mu.Lock()
			l.names = append(l.names, name)
			l.mu.Unlock()
		}
	}
}

// churn injects crashes, restarts, partitions and leadership transfers for the duration d, one at a time.
func (w *world) churn(rng *rand.Rand, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(w.upTo(rng, 2*time.Second)) {
		switch rng.IntN(4) {
		case 0:
			w.strikeCrash(rng)
		case 1:
			w.strikeRestart(rng)
		case 2:
			w.strikeIsolation(rng)
		case 3:
			w.strikeTransfer(rng)
		}
	}
}

// strikeOldDisk rolls a node's disk back to a stale copy, while some other nodes are offline. It reports whether a
// running node has a mark that reveals the rollback.
func (w *world) strikeOldDisk(rng *rand.Rand, victim *virtualNode, old *virtualDisk) (known bool) {
	w.take(victim)
	defer victim.busy.Unlock()
	w.forked = true
	var offline []*virtualNode
	for _, n := range w.nodes {
		p := n.up()
		if p == nil || n != victim && rng.IntN(2) == 0 {
			continue
		}
		if rng.IntN(2) == 0 {
			w.stop(p)
		} else {
			w.crash(p, 0, 0, 0)
		}
		if n != victim {
			offline = append(offline, n)
		}
	}
	victim.disk = old
	w.hit("old disk")
	w.start(victim)
	p := victim.up()
	for _, other := range w.running() {
		m := other.marks.get(victim.id)
		known = known || other != p && (m.index > max(p.journal.Log.Last(), p.fsm.applied.load()) || m.term > p.journal.Votes.Term())
	}
	w.within(time.Minute, "end of admission", func() bool { return p.admission.granted() || p.ctx.Err() != nil })
	if known && !errors.Is(p.failure(), ErrEarlierCopy) {
		w.t.Errorf("seed %d: a voter had a newer mark, and the node goes on: %v", w.seed, p.failure())
	}
	for _, n := range offline {
		time.Sleep(w.upTo(rng, 10*time.Second))
		w.start(n)
	}
	return known
}

// settleHistory waits until all copies are equal, or until a node reports diverged metadata. It then counts the
// acknowledged buckets that are missing, and fails the test if there are any although no node reported divergence.
func (w *world) settleHistory(l *ledger) {
	equal := func() bool {
		return w.diverged.Load() > 0 || len(w.running()) == len(w.nodes) && len(w.leaders()) == 1 && w.copiesAreEqual()
	}
	w.within(5*time.Minute, "equal copies, and no diverged metadata", equal)
	w.done.Store(true)
	for _, n := range w.nodes { // wait until the nodes that are trying to rejoin have seen w.done
		w.take(n)
		n.busy.Unlock()
	}
	l.split = int(w.diverged.Load())
	var missing []string
	for _, p := range w.running() {
		for _, name := range l.names {
			if _, err := p.Bucket(w.t.Context(), name); errors.Is(err, ErrBucketNotFound) {
				missing = append(missing, name)
			} else if err != nil {
				break // this node is unavailable
			}
		}
	}
	if l.missing = len(missing); l.missing > 0 && w.diverged.Load() == 0 {
		w.t.Errorf("seed %d: of %d acknowledged names, gone without a word: %s\n%s", w.seed, len(l.names), strings.Join(missing, " "), w.describe())
	}
}
