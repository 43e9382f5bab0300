package membership

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

// formWorld simulates nodes that bootstrap a cluster. Its network loses messages, and gossip shows each node a
// different subset of the nodes.
type formWorld struct {
	rnd      *rand.Rand
	nodes    []*formNode
	reliable bool // if true, no messages are lost and gossip shows all running nodes
}

type formNode struct {
	world *formWorld
	f     *formation
	disk  datadir.Identity
	up    bool
	seen  []gossip.Member

	previousUse     string // copied to formation.previousUse
	grace           time.Duration
	offlineNamesake layout.NodeID // if not zero, this node replies to every name check that the name belongs to this offline node
}

var errLost = errors.New("lost")

func newFormWorld(rnd *rand.Rand, n, expect int) *formWorld {
	w := &formWorld{rnd: rnd}
	for range n {
		node := &formNode{world: w, disk: datadir.Identity{Node: layout.NewNodeID()}}
		w.nodes = append(w.nodes, node)
		node.start(expect)
	}
	return w
}

// start creates the node's formation from its saved identity, as a restart after a crash would.
func (n *formNode) start(expect int) {
	n.up = true
	n.f = &formation{
		self: n.disk.Node, name: n.disk.Name, expect: expect, seeds: []string{"others"}, previousUse: n.previousUse, grace: n.grace, gossip: n, log: slog.New(slog.DiscardHandler),
		identityStore: &identityStore{id: n.disk, save: func(id datadir.Identity) error { n.disk = id; return nil }},
		call:          n.call,
	}
}

func (n *formNode) Members() []gossip.Member { return n.seen }

func (n *formNode) Changed() <-chan struct{} { return nil }

func (n *formNode) member() gossip.Member {
	return gossip.Member{ID: n.disk.Node, Name: n.disk.Name, Cluster: n.disk.Cluster, Formed: n.disk.Formed, Host: n.disk.Node.String()}
}

// call delivers req to the node at addr. The request or the response may be lost.
func (n *formNode) call(_ context.Context, addr string, req formRequest) (formReply, error) {
	w := n.world
	if w.lossy() {
		return formReply{}, errLost
	}
	i := slices.IndexFunc(w.nodes, func(o *formNode) bool { return o.member().PeerAddr() == addr })
	to := w.nodes[i]
	if !to.up {
		return formReply{}, errLost
	}
	var reply formReply
	var err error
	switch {
	case req.Kind == formPromise:
		reply, err = to.f.promise(req)
	case req.Kind == formRelease:
		reply = to.f.released()
	case to.disk.Formed && req.Name != "":
		reply = formReply{Free: to.offlineNamesake.IsZero(), Known: to.offlineNamesake, OutGrace: to.grace}
	case to.disk.Formed:
		reply = formReply{Accepted: true, Cluster: to.disk.Cluster}
	}
	if w.lossy() {
		return formReply{}, errLost
	}
	return reply, err
}

func (w *formWorld) lossy() bool { return !w.reliable && w.rnd.IntN(5) == 0 }

// refreshMembers updates the node's view of gossip. The node sees itself and the other running nodes, but may miss
// some if the network is unreliable.
func (n *formNode) refreshMembers() {
	n.seen = nil
	for _, o := range n.world.nodes {
		if o == n || o.up && !n.world.lossy() {
			n.seen = append(n.seen, o.member())
		}
	}
	slices.SortFunc(n.seen, func(a, b gossip.Member) int { return CompareNodes(a.ID, b.ID) })
}

func (w *formWorld) clusters() map[layout.ClusterID]int {
	formed := make(map[layout.ClusterID]int)
	for _, n := range w.nodes {
		if n.disk.Formed {
			formed[n.disk.Cluster]++
		}
	}
	return formed
}

// TestFormationMakesOneCluster simulates bootstraps with lost messages, crashes and incomplete gossip. Two
// clusters must never exist at the same time. Once the faults stop, all nodes must join the same cluster.
func TestFormationMakesOneCluster(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	rnd := testrand.New(t)
	for run := range 2000 {
		n := 1 + rnd.IntN(9)
		expect := n/2 + 1 + rnd.IntN(n-n/2)
		w := newFormWorld(rnd, n, expect)
		for step := 0; step < 60 || len(w.clusters()) == 0 && step < 2000 || !w.reliable; step++ {
			if step > 40 {
				w.reliable = true
			}
			node := w.nodes[rnd.IntN(n)]
			switch {
			case !node.up:
				node.start(expect)
			case !w.reliable && rnd.IntN(12) == 0:
				node.up = false
				continue
			}
			node.refreshMembers()
			if err := node.f.step(t.Context(), node.seen); err != nil {
				t.Fatalf("run %d: %v", run, err)
			}
			if formed := w.clusters(); len(formed) > 1 {
				t.Fatalf("run %d: %d nodes expecting %d formed %d clusters", run, n, expect, len(formed))
			}
		}
		for range 10 {
			for _, node := range w.nodes {
				if !node.up {
					node.start(expect)
				}
				node.refreshMembers()
				if err := node.f.step(t.Context(), node.seen); err != nil {
					t.Fatalf("run %d: %v", run, err)
				}
			}
		}
		if formed := w.clusters(); len(formed) != 1 || formed[w.nodes[0].disk.Cluster] != n {
			t.Fatalf("run %d: %d nodes expecting %d ended in clusters %v", run, n, expect, formed)
		}
	}
}

func TestFormationWaitsForTheExpectedNodes(t *testing.T) {
	w := newFormWorld(testrand.New(t), 6, 6)
	w.reliable = true
	w.nodes[3].up = false
	for range 20 {
		for _, n := range w.nodes {
			if n.up {
				n.refreshMembers()
				if err := n.f.step(t.Context(), n.seen); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if formed := w.clusters(); len(formed) != 0 {
		t.Errorf("5 of 6 expected nodes formed a cluster")
	}
}

func TestCheckForeignClusterRefusesAnotherClustersDirectory(t *testing.T) {
	own, other := layout.NewClusterID(), layout.NewClusterID()
	tests := []struct {
		name string
		seen []gossip.Member
		want error
	}{
		{"a member of its own cluster", []gossip.Member{{ID: layout.NewNodeID(), Cluster: own, Formed: true}, {ID: layout.NewNodeID(), Cluster: other, Formed: true}}, nil},
		{"members of its own and of a restored cluster", []gossip.Member{
			{ID: layout.NewNodeID(), Cluster: own, Formed: true},
			{ID: layout.NewNodeID(), Cluster: other, Formed: true, Predecessor: own},
			{ID: layout.NewNodeID(), Cluster: layout.NewClusterID(), Formed: true},
		}, errClusterRestored},
		{"only members of another cluster", []gossip.Member{{ID: layout.NewNodeID(), Cluster: other, Formed: true}}, errForeignCluster},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				self := layout.NewNodeID()
				f := &formation{
					self: self, log: slog.New(slog.DiscardHandler), gossip: &formNode{seen: tc.seen},
					identityStore: &identityStore{id: datadir.Identity{Node: self, Cluster: own, Formed: true}},
				}
				if err := f.checkForeignCluster(t.Context()); !errors.Is(err, tc.want) {
					t.Errorf("checkForeignCluster = %v, want %v", err, tc.want)
				}
			})
		})
	}
}

func TestFirstVotersAreOdd(t *testing.T) {
	for n, want := range map[int]int{1: 1, 2: 1, 3: 3, 4: 3, 5: 5, 6: 5, 9: 5} {
		if got := len(firstVoters(make([]layout.NodeID, n))); got != want {
			t.Errorf("%d nodes get %d first voters, want %d", n, got, want)
		}
	}
}
