package membership

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

// add starts a node with an empty data directory in the simulation. formWorld is defined in bootstrap_test.go.
func (w *formWorld) add(name string, expect int, previousUse string) *formNode {
	n := &formNode{world: w, disk: datadir.Identity{Node: layout.NewNodeID(), Name: name}, previousUse: previousUse, grace: time.Minute}
	w.nodes = append(w.nodes, n)
	n.start(expect)
	return n
}

// steps runs the given number of rounds. In each round, every running node refreshes its view of gossip and takes
// one step.
func (w *formWorld) steps(t *testing.T, rounds int) {
	t.Helper()
	for range rounds {
		for _, n := range w.nodes {
			if !n.up {
				continue
			}
			n.refreshMembers()
			if err := n.f.step(t.Context(), n.seen); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func reliableWorld(t *testing.T) *formWorld { return &formWorld{rnd: testrand.New(t), reliable: true} }

func TestNodesThatMustNotBootstrap(t *testing.T) {
	tests := []struct {
		name        string
		expect      []int
		previousUse string // the evidence of previous use that the first node finds
		reason      string // part of the reason that the first node gives for waiting
	}{
		{"one with seeds", []int{0}, "", "waiting to join a cluster at others"},
		{"several with seeds", []int{0, 0, 0}, "", "waiting to join a cluster at others"},
		{"fewer nodes than bootstrap_expect", []int{3, 3}, "", "waiting for 3 nodes to bootstrap a cluster; online so far: node1, node2"},
		{"enough nodes, but one only joins", []int{0, 3, 3}, "", "waiting to join a cluster at others"},
		{"one whose drive may be missing", []int{1}, "node1 was here", "is its drive mounted?"},
		{"one with seeds and a new drive", []int{0}, "node1 was here", "Waiting to rejoin the cluster at others"},
		{"several, one of which may lack its drive", []int{3, 3, 3}, "node1 was here", "is its drive mounted?"},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			w := reliableWorld(t)
			for i, expect := range tc.expect {
				w.add([]string{"node1", "node2", "node3"}[i], expect, tc.previousUse)
				tc.previousUse = ""
			}
			w.steps(t, 100)
			if formed := w.clusters(); len(formed) != 0 {
				t.Errorf("bootstrapped %v", formed)
			}
			if got := w.nodes[0].f.waiting.text(); !strings.Contains(got, tc.reason) {
				t.Errorf("node1 %s; want %q", got, tc.reason)
			}
			// A manual bootstrap forms one cluster from all online nodes, but is refused if a node has already
			// proposed a cluster.
			first := w.nodes[0]
			first.refreshMembers()
			err := first.f.requestBootstrap(first.seen, false)
			if proposed := slices.ContainsFunc(w.nodes, func(n *formNode) bool { return !n.disk.Cluster.IsZero() }); proposed {
				if !errors.Is(err, admin.ErrRefused) {
					t.Fatalf("manual bootstrap during another proposal: %v", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			w.steps(t, 10)
			if formed := w.clusters(); len(formed) != 1 || formed[first.disk.Cluster] != len(w.nodes) {
				t.Errorf("after a manual bootstrap: %v", formed)
			}
			if err := first.f.requestBootstrap(first.seen, false); !errors.Is(err, admin.ErrRefused) {
				t.Errorf("second manual bootstrap: %v", err)
			}
		})
	}
}

// A node that is configured only to join takes no part in a bootstrap, and does not prevent the other nodes from
// bootstrapping.
func TestAJoiningNodeDoesNotBlockABootstrap(t *testing.T) {
	for range 20 { // repeat, because the random node IDs determine which node proposes
		w := reliableWorld(t)
		for _, name := range []string{"node1", "node2", "node3"} {
			w.add(name, 3, "")
		}
		late := w.add("node4", 0, "")
		w.steps(t, 100)
		if formed := w.clusters(); len(formed) != 1 || formed[late.disk.Cluster] != 4 {
			t.Fatalf("clusters %v", formed)
		}
	}
}

func TestANodeWithoutSeedsBootstrapsAfterAShortDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := reliableWorld(t)
		n := w.add("node1", 1, "")
		n.f.seeds = nil
		n.seen = nil
		n.refreshMembers()
		began := time.Now()
		if err := n.f.run(t.Context()); err != nil || !n.disk.Formed {
			t.Fatalf("%+v, %v", n.disk, err)
		}
		if took := time.Since(began); took < seedlessDelay || took > 2*seedlessDelay {
			t.Errorf("after %s", took)
		}
	})
}

// A new node must wait if it has the name of an offline node that holds needed data, because it may be that node
// with its drive unmounted.
func TestANodeWithTheNameOfAnOfflineNodeWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := reliableWorld(t)
		member := w.add("node1", 1, "")
		w.steps(t, 3)
		member.offlineNamesake = layout.NewNodeID()
		back := w.add("node4", 0, "node4 was here")
		back.disk.Version = 1 // saving the identity would overwrite this value
		fresh := back.disk
		for range 50 {
			w.steps(t, 1)
			time.Sleep(time.Second)
		}
		if back.disk.Formed {
			t.Fatal("it joined while an offline node had its name")
		}
		if reason := back.f.waiting.text(); !strings.Contains(reason, "is its drive mounted?") ||
			!strings.Contains(reason, member.offlineNamesake.String()) {
			t.Errorf("it says %q", reason)
		}
		if back.disk.Node != fresh.Node || !back.disk.Cluster.IsZero() {
			t.Errorf("it kept %+v", back.disk)
		}
		time.Sleep(10 * time.Second)
		w.steps(t, 2)
		if back.disk.Cluster != member.disk.Cluster {
			t.Error("it did not join after the grace period")
		}

		back.offlineNamesake = member.offlineNamesake // both members share one registry, so they give the same reply
		other := w.add("node5", 0, "")
		w.steps(t, 2)
		if other.disk.Formed {
			t.Error("another joined while an offline node had its name")
		}
		member.offlineNamesake, back.offlineNamesake = layout.NodeID{}, layout.NodeID{} // an operator marked the old drive dead
		w.steps(t, 2)
		if !other.disk.Formed {
			t.Error("it did not join once its name was free")
		}
		namesake := w.add("node5", 0, "")
		w.steps(t, 2)
		if namesake.disk.Formed || !strings.Contains(namesake.f.waiting.text(), "give this node a different name") {
			t.Errorf("a second node5 joined, or says %q", namesake.f.waiting.text())
		}
	})
}

func TestANodeThatSeesTwoClustersJoinsNeither(t *testing.T) {
	w := reliableWorld(t)
	for _, name := range []string{"node1", "node2"} {
		n := w.add(name, 1, "")
		n.disk.Cluster, n.disk.Formed = layout.NewClusterID(), true
		n.start(1)
	}
	late := w.add("node3", 0, "")
	w.steps(t, 5)
	if reason := late.f.waiting.text(); late.disk.Formed || !strings.Contains(reason, "found two clusters") {
		t.Errorf("node3 is in cluster %s and says %q", late.disk.Cluster, reason)
	}
}

// TestAnyOrderMakesOneCluster randomly starts, stops and wipes nodes before, during and after a bootstrap. Some
// nodes may bootstrap, and the others only join. Two clusters must never exist at the same time.
func TestAnyOrderMakesOneCluster(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	rnd := testrand.New(t)
	bootstrapped := 0
	for run := range 1000 {
		w := newFormWorld(rnd, 0, 0)
		names := []string{"node1", "node2", "node3", "node4", "node5", "node6"}
		expect := 2 + rnd.IntN(3)
		settings := func(name string) int { // returns bootstrap_expect, which only the first nodes set
			if slices.Index(names, name) < expect {
				return expect
			}
			return 0
		}
		traces := map[string]string{} // simulates the trace files, which survive a wipe; keyed by node name
		for step := range 150 {
			name := names[rnd.IntN(len(names))]
			i := slices.IndexFunc(w.nodes, func(n *formNode) bool { return n.disk.Name == name })
			switch {
			case i < 0:
				w.add(name, settings(name), "")
				continue
			case w.nodes[i].disk.Formed:
				traces[name] = name + " was here"
			}
			n := w.nodes[i]
			switch rnd.IntN(25) {
			case 0:
				n.up = false
				continue
			case 1: // the data directory is wiped, or its drive is not mounted
				n.up = false
				n.disk, n.previousUse = datadir.Identity{Node: layout.NewNodeID(), Name: name}, traces[name]
				continue
			}
			if !n.up {
				n.start(settings(name))
			}
			n.refreshMembers()
			if err := n.f.step(t.Context(), n.seen); err != nil {
				t.Fatal(err)
			}
			if formed := w.clusters(); len(formed) > 1 {
				t.Fatalf("run %d, step %d: clusters %v", run, step, formed)
			} else if len(formed) == 1 && step == 149 {
				bootstrapped++
			}
		}
	}
	if bootstrapped < 300 {
		t.Errorf("only %d of 1000 runs bootstrapped a cluster", bootstrapped)
	}
}

func TestAForeignClusterIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		self := layout.NewNodeID()
		stranger := gossip.Member{ID: layout.NewNodeID(), Name: "stranger", Cluster: layout.NewClusterID(), Formed: true}
		f := &formation{
			self: self, log: slog.New(slog.NewTextHandler(&log, nil)), gossip: &formNode{seen: []gossip.Member{stranger}},
			identityStore: &identityStore{id: datadir.Identity{Node: self, Cluster: layout.NewClusterID(), Formed: true}},
		}
		ctx, cancel := context.WithTimeout(t.Context(), foreignInterval+time.Second)
		defer cancel()
		if err := f.logForeignClusters(ctx); err != nil || !strings.Contains(log.String(), "stranger") || !strings.Contains(log.String(), stranger.Cluster.String()) {
			t.Errorf("%v, the log has %q", err, log.String())
		}
	})
}

func TestANamesakeWaitsForTheClustersGraceUnlessItHasItsOwn(t *testing.T) {
	for _, own := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := reliableWorld(t)
			member := w.add("node1", 1, "")
			w.steps(t, 3)
			member.offlineNamesake, member.grace = layout.NewNodeID(), time.Hour
			back := w.add("node4", 0, "")
			back.f.ownGrace = own
			for range 10 {
				w.steps(t, 2)
				time.Sleep(time.Minute)
			}
			if back.disk.Formed != own {
				t.Errorf("own grace of a minute: %t; joined after 10 minutes: %t", own, back.disk.Formed)
			}
		})
	}
}
