package metadata

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog"
)

// network connects test registries in one process. Raft uses loopback TCP, and Peers calls are function calls. A
// test can cut the connection between any two nodes.
type network struct {
	mu    sync.Mutex
	nodes map[layout.NodeID]*testNode
	cut   map[[2]layout.NodeID]cutting
	conns map[net.Conn][2]layout.NodeID
}

// cutting selects which traffic is blocked between two nodes.
type cutting int

const (
	cutNothing cutting = iota
	cutRaft            // blocks Raft's connections, but not Peers calls
	cutAll
)

var errCut = errors.New("connection cut")

func newNetwork() *network {
	return &network{
		nodes: map[layout.NodeID]*testNode{},
		cut:   map[[2]layout.NodeID]cutting{},
		conns: map[net.Conn][2]layout.NodeID{},
	}
}

// isolate sets which traffic is blocked between a node and all others.
func (n *network) isolate(node layout.NodeID, cut cutting) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for other := range n.nodes {
		n.cutPair(node, other, cut)
	}
}

// separate sets which traffic is blocked between two nodes.
func (n *network) separate(a, b layout.NodeID, cut cutting) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cutPair(a, b, cut)
}

func (n *network) cutPair(a, b layout.NodeID, cut cutting) {
	pairs := [][2]layout.NodeID{{a, b}, {b, a}}
	for _, pair := range pairs {
		n.cut[pair] = cut
	}
	for c, pair := range n.conns {
		if cut != cutNothing && slices.Contains(pairs, pair) {
			_ = c.Close()
			delete(n.conns, c)
		}
	}
}

// reach returns a copy of the destination node, because a restart may modify the original. It fails if the node is
// down, or if the cut between the two nodes is at least limit.
func (n *network) reach(from, to layout.NodeID, limit cutting) (testNode, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	peer := n.nodes[to]
	if peer == nil || n.cut[[2]layout.NodeID{from, to}] >= limit {
		return testNode{}, errCut
	}
	return *peer, nil
}

type testPeers struct {
	net  *network
	self layout.NodeID
}

func (p testPeers) call(ctx context.Context, to layout.NodeID, b []byte, h func(*Raft, context.Context, []byte) ([]byte, error)) ([]byte, error) {
	peer, err := p.net.reach(p.self, to, cutAll)
	if err != nil {
		return nil, err
	}
	answer, err := h(peer.Raft, ctx, slices.Clone(b))
	if _, lost := p.net.reach(p.self, to, cutAll); lost != nil {
		return nil, lost
	}
	return answer, err
}

func (p testPeers) Propose(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	return p.call(ctx, to, b, (*Raft).HandlePropose)
}

func (p testPeers) ReadIndex(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	return p.call(ctx, to, b, (*Raft).HandleReadIndex)
}

func (p testPeers) Term(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	return p.call(ctx, to, b, (*Raft).HandleTerm)
}

type testStreams struct {
	net.Listener
	net  *network
	self layout.NodeID
}

func (s *testStreams) Dial(to layout.NodeID, timeout time.Duration) (net.Conn, error) {
	peer, err := s.net.reach(s.self, to, cutRaft)
	if err != nil {
		return nil, err
	}
	c, err := net.DialTimeout("tcp", peer.addr, timeout)
	if err != nil {
		return nil, err
	}
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	pair := [2]layout.NodeID{s.self, to}
	if s.net.cut[pair] >= cutRaft { // the connection was cut during the dial
		_ = c.Close()
		return nil, errCut
	}
	s.net.conns[c] = pair
	return c, nil
}

// testNode is one registry and the settings needed to restart it.
type testNode struct {
	*Raft
	id   layout.NodeID
	gen  Generation // 0 means generation 1
	dir  string
	addr string
}

type cluster struct {
	t       testing.TB
	dir     string
	net     *network
	id      layout.ClusterID
	nodes   []*testNode
	running map[layout.NodeID]bool
	tune    func(*Config)
	logs    tail
}

// newCluster starts n nodes, the first of which bootstraps all as voters.
func newCluster(t testing.TB, n int, tune func(*Config)) *cluster {
	t.Helper()
	c := &cluster{t: t, dir: t.TempDir(), net: newNetwork(), id: layout.NewClusterID(), running: map[layout.NodeID]bool{}, tune: tune}
	t.Cleanup(c.close)
	var voters []layout.NodeID
	for range n {
		voters = append(voters, c.add().id)
	}
	if err := c.nodes[0].Bootstrap(voters); err != nil {
		t.Fatalf("Bootstrap: %v", err)
	}
	return c
}

// add starts one more node with an empty directory.
func (c *cluster) add() *testNode {
	c.t.Helper()
	n := &testNode{id: layout.NewNodeID()}
	n.dir = filepath.Join(c.dir, n.id.String())
	c.nodes = append(c.nodes, n)
	c.start(n)
	return n
}

func (c *cluster) start(n *testNode) {
	c.t.Helper()
	if err := c.tryStart(n); err != nil {
		c.t.Fatalf("Open: %v", err)
	}
}

func (c *cluster) tryStart(n *testNode) error {
	c.t.Helper()
	r, err := Open(c.config(n))
	if err != nil {
		return err
	}
	n.Raft = r
	c.net.mu.Lock()
	c.net.nodes[n.id] = n
	c.net.mu.Unlock()
	c.running[n.id] = true
	return nil
}

// config returns the configuration for a node, with a new loopback listener.
func (c *cluster) config(n *testNode) Config {
	c.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		c.t.Fatal(err)
	}
	n.addr = l.Addr().String()
	cfg := Config{
		Dir: n.dir, Node: n.id, Generation: n.gen, Cluster: c.id,
		Peers: testPeers{c.net, n.id}, Raft: &testStreams{l, c.net, n.id},
		Timeout:         20 * time.Second,
		MembersInterval: 100 * time.Millisecond,
		LowSpace:        1 << 20,
		Logger:          c.logger(n.id),
	}
	if c.tune != nil {
		c.tune(&cfg)
	}
	return cfg
}

// stop closes a node without transferring leadership, so to the other nodes it looks like a crash.
func (c *cluster) stop(n *testNode) {
	c.t.Helper()
	c.net.mu.Lock()
	delete(c.net.nodes, n.id)
	c.net.mu.Unlock()
	if err := errors.Join(n.Close(), n.Close()); err != nil { // Close must be safe to call twice
		c.t.Errorf("Close: %v", err)
	}
	c.running[n.id] = false
}

func (c *cluster) close() {
	if c.t.Failed() {
		c.report()
	}
	for _, n := range c.nodes {
		if c.running[n.id] {
			if err := n.Close(); err != nil {
				c.t.Errorf("Close: %v", err)
			}
		}
	}
}

// leader waits for a ready leader other than the given nodes.
func (c *cluster) leader(except ...*testNode) *testNode {
	c.t.Helper()
	var found *testNode
	c.eventually("a leader", func() bool {
		for _, n := range c.nodes {
			if c.running[n.id] && !slices.Contains(except, n) {
				if _, ok := n.leads(); ok {
					found = n
					return true
				}
			}
		}
		return false
	})
	return found
}

// follower returns a running node that is not the leader.
func (c *cluster) follower() *testNode {
	c.t.Helper()
	l := c.leader()
	for _, n := range c.nodes {
		if c.running[n.id] && n != l {
			return n
		}
	}
	c.t.Fatal("no follower")
	return nil
}

func (c *cluster) eventually(what string, ok func() bool) {
	c.t.Helper()
	testwait.Until(c.t, what, ok)
}

// report logs the status of each node and the last log lines, for a failed test.
func (c *cluster) report() {
	for _, n := range c.nodes {
		if c.running[n.id] {
			c.t.Logf("node %s: %+v", n.id, n.Status())
		}
	}
	c.t.Logf("the last log lines:\n%s", c.logs.lines())
}

func (c *cluster) logger(node layout.NodeID) *slog.Logger {
	if os.Getenv("METADATA_TEST_LOG") != "" {
		return testLogger()
	}
	return slog.New(slog.NewTextHandler(&c.logs, &slog.HandlerOptions{Level: slog.LevelDebug})).With("on", node)
}

// tail keeps the newest lines that are written to it.
type tail struct {
	mu  sync.Mutex
	all [][]byte
}

const tailLines = 400

func (l *tail) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all = append(l.all, bytes.Clone(line)); len(l.all) > 2*tailLines {
		l.all = slices.Delete(l.all, 0, tailLines)
	}
	return len(line), nil
}

func (l *tail) lines() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Join(l.all, nil)
}

func testLogger() *slog.Logger {
	if os.Getenv("METADATA_TEST_LOG") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// recorder is a catalog.Replica that records commands instead of proposing them.
type recorder struct {
	catalog.Replica
	commands []txn.Command
}

func (*recorder) Knows(Version) bool { return true }

func (r *recorder) Propose(_ context.Context, cmd txn.Command) ([]byte, error) {
	r.commands = append(r.commands, cmd)
	return nil, ErrUnavailable
}

// commandsOf runs calls and returns the commands that it proposed. Each Catalog method that proposes a command
// returns ErrUnavailable.
func commandsOf(calls func(*catalog.Catalog)) []txn.Command {
	r := &recorder{}
	calls(catalog.New(r))
	return r.commands
}

// commitCommand returns the command that commits a part.
func commitCommand(ref UploadRef, p Part) txn.Command {
	return commandsOf(func(c *catalog.Catalog) { _ = c.CommitPart(context.Background(), ref, p) })[0]
}

// bucketCommand returns a command that creates a bucket.
func bucketCommand(name string) txn.Command {
	return commandsOf(func(c *catalog.Catalog) { _ = c.CreateBucket(context.Background(), Bucket{Name: name}) })[0]
}

var testScheme = layout.Scheme{Data: 4, Parity: 2}

// testStart returns a request that registers a node with six drives.
func testStart(node byte) StartNode {
	s := StartNode{Request: testRequest(uint64(node)), Node: testNodeID(node), Name: "n", Zone: "z"}
	for i := range byte(6) {
		s.Stores = append(s.Stores, Drive{ID: layout.DriveID{node, i + 1}, CapacityBytes: 1 << 40})
	}
	return s
}

// testGroups returns two placement groups on the drives of node 1.
func testGroups() []layout.Group {
	ids := []layout.DriveID{{1, 1}, {1, 2}, {1, 3}, {1, 4}, {1, 5}, {1, 6}}
	return []layout.Group{{ID: 0, Epoch: 1, Slots: ids}, {ID: 1, Epoch: 1, Slots: ids}}
}
