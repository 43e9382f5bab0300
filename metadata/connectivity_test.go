package metadata

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// newUpgradedWorld is a quiet cluster of the newest version, and its processes, the leader first.
func newUpgradedWorld(t *testing.T, nodes int) (*world, []*process) {
	w := newWorld(t, 1, 1)
	promisesOf(w)
	pledge := w.tune
	w.tune = func(c *Config) {
		pledge(c)
		c.HeartbeatTimeout, c.MembersInterval = DefaultHeartbeatTimeout, time.Second
	}
	w.calm = weather{delay: time.Millisecond}
	w.net.setWeather(w.calm)
	w.form(nodes)
	if err := w.theLeader().RaiseVersion(t.Context(), Known); err != nil {
		t.Fatal(err)
	}
	w.allHave(Known)
	time.Sleep(10 * time.Second)
	lead := w.theLeader()
	return w, append([]*process{lead}, slices.DeleteFunc(w.running(), func(p *process) bool { return p == lead })...)
}

// serves reports whether a process writes and reads at the first try.
func serves(t *testing.T, p *process) bool {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := p.Bucket(ctx, "b"); err != nil {
		return false
	}
	return p.CreateBucket(ctx, Bucket{Name: "at-" + time.Now().Format("150405.000000000"), Owner: "me"}) == nil
}

// Within 10 s of a firewall rule, every node serves that some leader could serve. The
// others say that they cannot, and leadership then stays where it is.
func TestLeadershipGoesWhereMostNodesCanUseIt(t *testing.T) {
	for name, tc := range map[string]struct {
		nodes   int
		blocked [][2]int // from, to; 0 leads
		out     []int    // cannot serve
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
				w, all := newUpgradedWorld(t, tc.nodes)
				var ways []way
				for _, b := range tc.blocked {
					ways = append(ways, way{all[b[0]].node.id, all[b[1]].node.id})
				}
				term := all[0].raft.CurrentTerm()
				heal := w.net.firewall(ways...)
				time.Sleep(9 * time.Second)
				if !tc.stays {
					term = w.theLeader().raft.CurrentTerm()
				}
				for range 2 {
					for i, p := range all {
						if !slices.Contains(tc.out, i) && (!serves(t, p) || p.Status().CutOff) {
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
				heal()
				time.Sleep(4 * time.Second)
				for i, p := range all {
					if !serves(t, p) || p.Status().CutOff {
						t.Errorf("5 s after the repair node %d does not serve, or says so\n%s", i, w.describe())
					}
				}
				w.close()
			})
		})
	}
}

// A slow leader does not hand over to a voter that would hand leadership back.
func TestASlowLeaderKeepsLeadingIfNobodyIsAsWellConnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, all := newUpgradedWorld(t, 3)
		for range 2 * paceAppends {
			newUpload(t, all[0], "b", "k") // so that the paces are known
		}
		w.net.firewall(way{all[1].node.id, all[2].node.id})
		term, p := all[0].raft.CurrentTerm(), all[0].patience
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
