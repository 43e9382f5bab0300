package metadata

import (
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// hashicorp/raft adopts a configuration even if it could not store it. If this test fails, the library has been
// fixed, and journal.Log no longer needs to take the registry out of service in that case.
func TestPitfallAnUnstoredConfigurationIsAdopted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := fullLog{raft.NewInmemStore(), &atomic.Bool{}}
		address, transport := raft.NewInmemTransport("a")
		cfg := raft.DefaultConfig()
		cfg.LocalID, cfg.LogOutput = "a", io.Discard
		r, err := raft.NewRaft(cfg, nothing{}, log, raft.NewInmemStore(), raft.NewDiscardSnapshotStore(), transport)
		if err != nil {
			t.Fatal(err)
		}
		if err := r.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: address}}}).Error(); err != nil {
			t.Fatal(err)
		}
		for r.Apply(nil, time.Second).Error() != nil {
			time.Sleep(100 * time.Millisecond)
		}
		log.full.Store(true)
		if err := r.AddNonvoter("b", "b", 0, time.Second).Error(); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("AddNonvoter with a full disk = %v, want %v", err, syscall.ENOSPC)
		}
		synctest.Wait() // the library completes the future before it adopts the configuration
		c := r.GetConfiguration()
		if n := len(c.Configuration().Servers); c.Error() != nil || n != 2 {
			t.Errorf("%d servers, %v, after a change that was not stored; the library adopts it no more", n, c.Error())
		}
		if err := r.Shutdown().Error(); err != nil {
			t.Error(err)
		}
	})
}

// fullLog fails to store configuration entries while full is set.
type fullLog struct {
	raft.LogStore
	full *atomic.Bool
}

func (l fullLog) StoreLogs(logs []*raft.Log) error {
	for _, e := range logs {
		if e.Type == raft.LogConfiguration && l.full.Load() {
			return syscall.ENOSPC
		}
	}
	return l.LogStore.StoreLogs(logs)
}

type fullFile struct {
	fullLog
	io.Closer
}

// A leader has no space to store the promotion of a member. It loses leadership, regains it, and begins to promote
// the next member. At that moment the network is partitioned. If the leader counted the promotion that it never
// stored, each side would be a majority of the configuration that it knows.
func TestAVoteThatWasNotStoredCountsNowhere(t *testing.T) {
	for _, run := range []struct {
		name   string
		fill   func(*process, *atomic.Bool)
		faults int
	}{
		{"little space", func(p *process, _ *atomic.Bool) { p.space.level.Store(int32(spaceNone)) }, 0},
		{"full disk", func(_ *process, full *atomic.Bool) { full.Store(true) }, 1},
	} {
		t.Run(run.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 1, 1)
				heal := w.loseAVote(run.fill)
				names := w.createOnAll()
				heal()
				w.awaitRecovery()
				for _, name := range names {
					if _, err := w.running()[0].Bucket(t.Context(), name); err != nil {
						t.Errorf("bucket %s was acknowledged: %v", name, err)
					}
				}
				if len(names) == 0 {
					t.Error("neither side is a majority")
				}
				if n := w.hits["disk fault"]; n != run.faults {
					t.Errorf("%d registries were opened again, want %d", n, run.faults)
				}
				w.close()
			})
		})
	}
}

// loseAVote starts the cluster and runs that scenario. It returns once the network is partitioned.
func (w *world) loseAVote(fill func(*process, *atomic.Bool)) (heal func()) {
	var (
		first     *virtualNode // the initial leader, whose disk fills up
		filled    bool
		cut       atomic.Bool
		full      = map[layout.NodeID]*atomic.Bool{}
		oldVoters []*virtualNode // the other initial voters
	)
	empty := func(p *process) {
		full[p.node.id].Store(false)
		p.space.level.Store(int32(spaceEnough))
	}
	w.reopens = true
	w.tune = func(c *Config) {
		node, open := c.Node, c.openLog
		if full[node] == nil {
			full[node] = &atomic.Bool{}
		}
		c.openLog = func(path string, create bool) (journal.File, error) {
			l, err := open(path, create)
			return fullFile{fullLog{l, full[node]}, l}, err
		}
		c.onStep = func(change safety.StepKind, _ layout.NodeID) {
			switch {
			case change != safety.StepPromote || cut.Load():
			case node != first.id:
				w.giveBack(node, first, empty)
			case !filled:
				filled = true
				fill(first.up(), full[first.id])
			default:
				empty(first.up())
				heal = w.cutOff(oldVoters)
				cut.Store(true)
			}
		}
	}
	w.form(3)
	first = w.leaders()[0].node
	oldVoters = slices.DeleteFunc(slices.Clone(w.nodes), func(n *virtualNode) bool { return n == first })
	for range 2 {
		n := w.add()
		w.retry(func(p *process) error { return p.AddMember(w.t.Context(), n.id, 1) })
	}
	if !w.within(time.Hour, "second vote", cut.Load) {
		w.t.FailNow()
	}
	return heal
}

// giveBack frees the space of the node to, and transfers leadership back to it from the node from, before from
// makes any membership change.
func (w *world) giveBack(from layout.NodeID, to *virtualNode, empty func(*process)) {
	leads := func(p *process) bool { return p.node.id == from && p.raft.State() == raft.Leader }
	for {
		all := w.running()
		i := slices.IndexFunc(all, leads)
		if i < 0 {
			return
		}
		if p := to.up(); p != nil {
			empty(p)
			transfer := func() raft.Future { return all[i].raft.LeadershipTransferToServer(p.self.ID(), p.self.Address()) }
			_ = all[i].await(w.t.Context(), transfer) // on failure, the loop tries again
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// cutOff stops all messages between the given nodes and the others.
func (w *world) cutOff(some []*virtualNode) (heal func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var links []direction
	for _, a := range some {
		for _, b := range w.nodes {
			if !slices.Contains(some, b) {
				links = append(links, direction{a.id, b.id}, direction{b.id, a.id})
			}
		}
	}
	return w.net.block(links...)
}

// createOnAll creates one bucket through each node, and returns the names of the buckets that were acknowledged.
func (w *world) createOnAll() (acknowledged []string) {
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, p := range w.running() {
		asking.Go(func() {
			name := "of-" + p.node.id.String()
			switch err := p.CreateBucket(w.t.Context(), Bucket{Name: name}); {
			case err == nil:
				mu.Lock()
				defer mu.Unlock()
				acknowledged = append(acknowledged, name)
			case !errors.Is(err, ErrUnavailable):
				w.t.Errorf("CreateBucket on %s: %v", p.node.id, err)
			}
		})
	}
	asking.Wait()
	return acknowledged
}
