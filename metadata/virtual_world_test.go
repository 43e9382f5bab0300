package metadata

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// world is a simulated cluster of registries in a synctest bubble. It has virtual time, a virtual network
// (virtualNet) and virtual disks (virtualDisk), into which tests inject faults.
type world struct {
	t        *testing.T
	seed     uint64
	slowdown time.Duration // the factor by which all timeouts and intervals are multiplied
	net      *virtualNet
	id       layout.ClusterID
	calm     weather
	tune     func(*Config) // if set, adjusts the configuration of each node
	reopens  bool          // reopen a registry after ErrDiskFault, instead of failing the test
	solid    bool          // disks keep unsynced data in a crash
	diverged atomic.Int64  // the number of processes that reported diverged metadata
	forked   bool          // stale copies and diverged metadata are expected, and do not fail the test
	done     atomic.Bool   // nodes that are trying to rejoin should stop trying
	wiping   sync.Mutex    // held while a node is being replaced or demoted

	mu       sync.Mutex
	nodes    []*virtualNode
	added    uint64 // the number of nodes added so far
	hits     map[string]int
	begun    time.Time
	ending   sync.WaitGroup // tracks the goroutines that end with a process
	striking sync.WaitGroup // tracks the faults in progress
	working  sync.WaitGroup // tracks the clients
}

// virtualNode is a simulated machine with a disk and at most one current process. The goroutines of a crashed
// process may keep running for a while, but can no longer reach the network or that disk.
type virtualNode struct {
	id   layout.NodeID
	disk *virtualDisk
	busy sync.Mutex   // held while a fault or a resync uses the node
	jump atomic.Int64 // the offset of the node's monotonic clock, in nanoseconds

	mu         sync.Mutex
	process    *process   // nil while the node is down
	generation Generation // 0 means generation 1
}

// process is one run of a node's registry, from Open until it stops or crashes.
type process struct {
	*Raft
	node        *virtualNode
	host        *virtualHost
	dead        atomic.Bool // the process has crashed, so clients must ignore its results
	incarnation atomic.Uint32
	sequence    atomic.Uint64
}

func newWorld(t *testing.T, seed uint64, slowdown time.Duration) *world {
	rng := rand.New(rand.NewPCG(seed, 1))
	return &world{
		t: t, seed: seed, slowdown: slowdown, net: newVirtualNet(rng), id: layout.NewClusterID(),
		hits: map[string]int{}, begun: time.Now(),
	}
}

func (w *world) hit(what string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hits[what]++
}

func (w *world) config(n *virtualNode, h *virtualHost) Config {
	begun := time.Now()
	c := Config{
		Dir: "registry", Node: n.id, Cluster: w.id, Generation: n.generation,
		Peers: virtualPeers{w.net, h}, Raft: virtualStreams{w.net, h},
		Timeout:          5 * time.Second * w.slowdown,
		HeartbeatTimeout: 600 * time.Millisecond * w.slowdown,
		CommitTimeout:    50 * time.Millisecond * w.slowdown,
		TickInterval:     10 * time.Second * w.slowdown,
		MembersInterval:  2 * time.Second * w.slowdown,
		SnapshotEntries:  200,
		SnapshotInterval: 5 * time.Second * w.slowdown,
		TrailingEntries:  50,
		Logger:           w.logger(),
		elapsed:          func() time.Duration { return time.Since(begun) + time.Duration(n.jump.Load()) },
		fs:               virtualFS{n.disk.fs, n.disk},
		openLog:          n.disk.openLog,
	}
	if w.tune != nil {
		w.tune(&c)
	}
	return c
}

func (w *world) logger() *slog.Logger { return testLogger() }

// add creates a node with an empty disk and starts it.
func (w *world) add() *virtualNode {
	w.mu.Lock()
	w.added++
	n := &virtualNode{id: layout.NewNodeID(), disk: newVirtualDisk(rand.New(rand.NewPCG(w.seed, w.added)))}
	n.disk.solid = w.solid
	w.nodes = append(w.nodes, n)
	w.mu.Unlock()
	w.start(n)
	return n
}

// start starts a new process on a node that is down.
func (w *world) start(n *virtualNode) {
	h := w.net.host(n.id)
	r, err := Open(w.config(n, h))
	if err != nil {
		w.t.Errorf("seed %d: Open: %v", w.seed, err)
		return
	}
	w.net.opened(h, r)
	p := &process{Raft: r, node: n, host: h}
	n.mu.Lock()
	n.process = p
	n.mu.Unlock()
	w.ending.Go(func() { w.register(p) })
	w.ending.Go(func() {
		err := r.Run(context.Background())
		switch {
		case err == nil || r.failure() == nil || p.dead.Load():
		case w.reopens && errors.Is(err, ErrDiskFault):
			w.reopen(p)
		case w.forked && errors.Is(err, ErrOtherHistory):
			w.diverged.Add(1)
		case w.forked && errors.Is(err, ErrEarlierCopy):
			w.resync(p)
		default:
			w.t.Errorf("seed %d: node %s went out of service: %v", w.seed, n.id, err)
		}
	})
}

// resync handles a stale copy as a real node does. It asks the other members to add the node's next generation,
// and then starts that generation with an empty disk.
func (w *world) resync(p *process) {
	n := p.node
	w.take(n)
	defer n.busy.Unlock()
	n.mu.Lock()
	if n.process != p {
		n.mu.Unlock()
		return // the process has stopped in the meantime; the next one will detect the stale copy again
	}
	n.process = nil
	n.mu.Unlock()
	w.hit("stale copies")
	p.shut(w)
	next := p.NextGeneration()
	for !w.letIn(codec.Server{Node: n.id, Generation: next}) {
		if w.done.Load() {
			return
		}
		time.Sleep(100 * time.Millisecond * w.slowdown)
	}
	n.disk, n.generation = newVirtualDisk(n.disk.rng), next
	n.disk.solid = w.solid
	w.start(n)
}

// take locks n.busy. It polls, because virtual time cannot advance while a goroutine waits for a mutex.
func (w *world) take(n *virtualNode) {
	for !n.busy.TryLock() {
		time.Sleep(time.Millisecond)
	}
}

func (w *world) letIn(s codec.Server) bool {
	for _, p := range w.running() {
		if p.AddMember(context.Background(), s.Node, s.Generation) == nil {
			return true
		}
	}
	return false
}

// reopen closes and reopens a node's registry after a disk fault.
func (w *world) reopen(p *process) {
	w.hit("disk fault")
	p.node.mu.Lock()
	p.node.process = nil
	p.node.mu.Unlock()
	p.shut(w)
	w.start(p.node)
}

// register obtains an incarnation number, as a real node does at each start.
func (w *world) register(p *process) {
	for p.ctx.Err() == nil {
		// A delayed request from an earlier process may be applied later, and supersede this incarnation.
		s := StartNode{Request: layout.NewRequestID(), Node: p.node.id}
		inc, err := p.StartNode(context.Background(), s)
		if err == nil {
			p.incarnation.Store(uint32(inc))
			return
		}
		if !errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrIncarnationStale) {
			w.t.Errorf("seed %d: StartNode: %v", w.seed, err)
		}
		time.Sleep(w.slowdown * 100 * time.Millisecond)
	}
}

// up returns the node's process, or nil.
func (n *virtualNode) up() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process
}

// running returns all processes that are up.
func (w *world) running() (all []*process) {
	w.mu.Lock()
	nodes := slices.Clone(w.nodes)
	w.mu.Unlock()
	for _, n := range nodes {
		if p := n.up(); p != nil {
			all = append(all, p)
		}
	}
	return all
}

// stop shuts a process down cleanly.
func (w *world) stop(p *process) {
	p.node.mu.Lock()
	p.node.process = nil
	p.node.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), w.slowdown*time.Second)
	defer cancel()
	_ = p.TransferLeadership(ctx)
	p.shut(w)
}

func (p *process) shut(w *world) {
	if err := p.Close(); err != nil {
		w.t.Errorf("seed %d: Close: %v", w.seed, err)
	}
	w.net.unplug(p.host, 0)
}

// crash kills a process and discards unsynced data on its disk. If in is 0, it does so immediately. Otherwise it
// does so at the in-th change to the disk from now, or after timeout if that comes first. Peers notice the broken
// connections after the duration silent. crash returns once the node is down.
func (w *world) crash(p *process, in int, silent, timeout time.Duration) {
	crashed := make(chan struct{})
	die := func() { // the disk calls this at the moment of the crash
		p.dead.Store(true)
		w.net.unplug(p.host, silent)
		close(crashed)
	}
	if in > 0 {
		p.node.disk.crashAfter(in, die)
		timer := time.NewTimer(timeout)
		defer timer.Stop()
		select {
		case <-crashed:
			w.hit("crashes in the middle of writing")
		case <-timer.C:
		}
	}
	old := p.node.disk
	old.crashNow(die)
	w.hit("crashes")
	p.node.mu.Lock()
	p.node.process = nil
	left, torn := old.after()
	p.node.disk = left
	p.node.mu.Unlock()
	if torn {
		w.hit("crashes that tear")
	}
	w.ending.Go(func() {
		_ = p.Close() // only to end its goroutines; the node no longer uses that disk
	})
}

// leaders returns the processes that consider themselves ready leaders.
func (w *world) leaders() (all []*process) {
	for _, p := range w.running() {
		if _, ok := p.leads(); ok {
			all = append(all, p)
		}
	}
	return all
}

// within waits for a condition in virtual time.
func (w *world) within(d time.Duration, what string, ok func() bool) bool {
	w.t.Helper()
	end := time.Now().Add(d)
	for !ok() {
		if !time.Now().Before(end) {
			w.t.Errorf("seed %d: no %s within %s of virtual time\n%s", w.seed, what, d, w.describe())
			return false
		}
		time.Sleep(w.slowdown * 20 * time.Millisecond)
	}
	return true
}

func (w *world) describe() (text string) {
	w.mu.Lock()
	nodes := slices.Clone(w.nodes)
	w.mu.Unlock()
	for _, n := range nodes {
		p := n.up()
		if p == nil {
			text += fmt.Sprintf("  %s down\n", n.id)
			continue
		}
		s := p.Status()
		text += fmt.Sprintf("  %s %s term %d commit %d applied %d last %d snapshot %d leader %s failed %v servers", n.id, s.Role, s.Term,
			s.CommitIndex, s.AppliedIndex, s.LastIndex, s.SnapshotIndex, s.Leader, s.Failed)
		for _, server := range s.Servers {
			text += fmt.Sprintf(" %s:%t", server.Node.String()[:4], server.Voter)
		}
		text += "\n"
	}
	return text
}

// close stops all processes. The synctest bubble then fails the test if any goroutine is left.
func (w *world) close() {
	for _, p := range w.running() {
		p.node.mu.Lock()
		p.node.process = nil
		p.node.mu.Unlock()
		p.shut(w)
	}
	w.ending.Wait()
	w.net.busy.Wait()
}

// form bootstraps a cluster of n nodes, and creates bucket "b", drives and placement groups.
func (w *world) form(n int) {
	var voters []layout.NodeID
	for range n {
		voters = append(voters, w.add().id)
	}
	first := w.running()[0]
	if err := first.Bootstrap(voters[:safety.VotersFor(n)]); err != nil {
		w.t.Fatalf("seed %d: Bootstrap: %v", w.seed, err)
	}
	for _, v := range voters[safety.VotersFor(n):] {
		if err := first.AddMember(w.t.Context(), v, 1); err != nil {
			w.t.Fatalf("seed %d: AddMember: %v", w.seed, err)
		}
	}
	if err := first.CreateBucket(w.t.Context(), Bucket{Name: "b", Owner: "me"}); err != nil {
		w.t.Fatalf("seed %d: CreateBucket: %v", w.seed, err)
	}
	start := testStart(1)
	if _, err := first.StartNode(w.t.Context(), start); err != nil {
		w.t.Fatalf("seed %d: StartNode: %v", w.seed, err)
	}
	if err := first.CreateGroups(w.t.Context(), testScheme, testGroups()); err != nil {
		w.t.Fatalf("seed %d: CreateGroups: %v", w.seed, err)
	}
}
