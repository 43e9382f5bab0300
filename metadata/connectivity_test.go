package metadata

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
)

// firewall blocks the Peers calls and Raft connections that are opened in certain directions. Connections opened
// in the opposite direction still work.
type firewall struct {
	mu      sync.Mutex
	rules   []direction
	streams map[net.Conn]direction
}

// set replaces the rules, and breaks the streams that they forbid.
func (f *firewall) set(rules ...direction) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rules = rules
	for conn, l := range f.streams {
		if slices.Contains(rules, l) {
			_ = conn.Close()
		}
	}
}

func (f *firewall) drops(l direction) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Contains(f.rules, l)
}

// walledNode is one node's network behind a firewall.
type walledNode struct {
	StreamLayer
	peers Peers
	wall  *firewall
	self  layout.NodeID
}

func (n walledNode) Dial(to layout.NodeID, timeout time.Duration) (net.Conn, error) {
	if n.wall.drops(direction{n.self, to}) {
		time.Sleep(timeout)
		return nil, errVirtualLost
	}
	conn, err := n.StreamLayer.Dial(to, timeout)
	if err == nil {
		n.wall.mu.Lock()
		defer n.wall.mu.Unlock()
		n.wall.streams[conn] = direction{n.self, to}
	}
	return conn, err
}

func (n walledNode) call(ctx context.Context, to layout.NodeID, b []byte, send func(context.Context, layout.NodeID, []byte) ([]byte, error)) ([]byte, error) {
	if n.wall.drops(direction{n.self, to}) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return send(ctx, to, b)
}

func (n walledNode) Propose(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	return n.call(ctx, to, b, n.peers.Propose)
}

func (n walledNode) ReadIndex(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	return n.call(ctx, to, b, n.peers.ReadIndex)
}

func (n walledNode) Term(ctx context.Context, to layout.NodeID, b []byte) ([]byte, error) {
	return n.call(ctx, to, b, n.peers.Term)
}

// newWalledWorld starts an idle simulated cluster at the newest cluster version, behind a firewall. It also
// returns the cluster's processes, with the leader first.
func newWalledWorld(t *testing.T, nodes int) (*world, *firewall, []*process) {
	w, wall := newWorld(t, 1, 1), &firewall{streams: map[net.Conn]direction{}}
	versions := trackMinVersions(w)
	w.tune = func(c *Config) {
		walled := walledNode{c.Raft, c.Peers, wall, c.Node}
		c.Raft, c.Peers, c.MinimumVersions = walled, walled, nodeMinVersions{versions, c.Node}
		c.HeartbeatTimeout, c.MembersInterval = DefaultHeartbeatTimeout, time.Second
	}
	w.calm = weather{delay: time.Millisecond}
	w.net.setWeather(w.calm)
	w.form(nodes)
	w.within(time.Minute, "newest version", func() bool { return w.theLeader().RaiseVersion(t.Context(), Known) == nil })
	w.allHave(Known)
	time.Sleep(10 * time.Second)
	lead := w.theLeader()
	return w, wall, append([]*process{lead}, slices.DeleteFunc(w.running(), func(p *process) bool { return p == lead })...)
}

// servesAtOnce reports whether a process completes a read and a write within a second.
func servesAtOnce(t *testing.T, p *process) bool {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := p.Bucket(ctx, "b"); err != nil {
		return false
	}
	return p.CreateBucket(ctx, Bucket{Name: "at-" + time.Now().Format("150405.000000000"), Owner: "me"}) == nil
}

// Within 10 s of a firewall change, leadership moves so that as many nodes as possible can serve clients. The
// remaining nodes report that they are cut off or have no leader. Leadership then stays where it is.
func TestLeadershipGoesWhereMostNodesCanUseIt(t *testing.T) {
	testtier.Gate(t)
	for name, tc := range map[string]struct {
		nodes   int
		blocked [][2]int // pairs of node indexes (from, to); node 0 is the initial leader
		out     []int    // the nodes that cannot serve clients
		stays   bool
	}{
		"inbound":                     {nodes: 3, blocked: [][2]int{{1, 0}, {2, 0}}, out: []int{0}},
		"outbound":                    {nodes: 3, blocked: [][2]int{{0, 1}, {0, 2}}, out: []int{0}},
		"inbound from one of three":   {nodes: 3, blocked: [][2]int{{1, 0}}},
		"inbound from one of five":    {nodes: 5, blocked: [][2]int{{1, 0}}},
		"inbound from three of five":  {nodes: 5, blocked: [][2]int{{1, 0}, {2, 0}, {3, 0}}},
		"inbound from all of six":     {nodes: 6, blocked: [][2]int{{1, 0}, {2, 0}, {3, 0}, {4, 0}, {5, 0}}, out: []int{0}},
		"inbound from a non-voter":    {nodes: 6, blocked: [][2]int{{5, 0}}},
		"outbound to two of five":     {nodes: 5, blocked: [][2]int{{0, 1}, {0, 2}}},
		"both ways with one of six":   {nodes: 6, blocked: [][2]int{{0, 1}, {1, 0}}},
		"a follower cannot call":      {nodes: 3, blocked: [][2]int{{1, 0}, {1, 2}}, out: []int{1}, stays: true},
		"a follower cannot be called": {nodes: 3, blocked: [][2]int{{0, 1}, {2, 1}}, out: []int{1}, stays: true},
		"two nodes":                   {nodes: 2, blocked: [][2]int{{1, 0}}, out: []int{1}, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, wall, all := newWalledWorld(t, tc.nodes)
				var ways []direction
				for _, b := range tc.blocked {
					ways = append(ways, direction{all[b[0]].node.id, all[b[1]].node.id})
				}
				term := all[0].raft.CurrentTerm()
				wall.set(ways...)
				time.Sleep(9 * time.Second)
				if !tc.stays {
					term = w.theLeader().raft.CurrentTerm()
				}
				for range 2 {
					for i, p := range all {
						if !slices.Contains(tc.out, i) && (!servesAtOnce(t, p) || p.Status().CutOff) {
							t.Errorf("node %d does not serve, or says so\n%s", i, w.describe())
						}
					}
					time.Sleep(2 * handOverPause)
				}
				for _, i := range tc.out {
					if s := all[i].Status(); !s.CutOff && !s.Leader.IsZero() {
						t.Errorf("node %d does not say that it is cut off", i)
					}
				}
				if now := w.theLeader().raft.CurrentTerm(); now != term {
					t.Errorf("leadership moved on, from term %d to %d", term, now)
				}
				wall.set()
				time.Sleep(4 * time.Second)
				for i, p := range all {
					if !servesAtOnce(t, p) || p.Status().CutOff {
						t.Errorf("5 s after the repair node %d does not serve, or says so\n%s", i, w.describe())
					}
				}
				w.close()
			})
		})
	}
}

// A slow leader does not transfer leadership to a voter with fewer connections, which would only transfer it back.
func TestASlowLeaderStaysIfOtherVotersAreWorseConnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, wall, all := newWalledWorld(t, 3)
		for range 2 * latencySamples {
			newUpload(t, all[0], "b", "k") // collect enough samples of the append latency
		}
		wall.set(direction{all[1].node.id, all[2].node.id})
		term, p := all[0].raft.CurrentTerm(), all[0].adaptive
		p.mu.Lock()
		for range slowStalls {
			p.stalls[p.stalled%slowStalls] = stall{time.Now(), time.Second}
			p.stalled++
		}
		p.mu.Unlock()
		time.Sleep(time.Minute)
		if now := w.theLeader().raft.CurrentTerm(); now != term {
			t.Errorf("leadership moved, from term %d to %d", term, now)
		}
		w.close()
	})
}
