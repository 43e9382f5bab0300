package metadata

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// newWorldWithoutMarks starts a simulated cluster that never saves marks (see marks.go) periodically. It also
// returns the nodes, with the leader first.
func newWorldWithoutMarks(t *testing.T, nodes int) (*world, []*virtualNode) {
	w := newWorld(t, 1, 1)
	w.solid, w.forked = true, true
	versions := trackMinVersions(w)
	w.tune = func(c *Config) {
		c.MinimumVersions, c.HeartbeatTimeout, c.MarksInterval = nodeMinVersions{versions, c.Node}, DefaultHeartbeatTimeout, time.Hour
	}
	w.calm = weather{delay: time.Millisecond}
	w.net.setWeather(w.calm)
	w.form(nodes)
	w.within(time.Minute, "newest version", func() bool { return w.theLeader().RaiseVersion(t.Context(), Known) == nil })
	w.within(time.Minute, "equal copies", w.copiesAreEqual)
	all := []*virtualNode{w.theLeader().node}
	for _, n := range w.nodes {
		if n != all[0] {
			all = append(all, n)
		}
	}
	return w, all
}

// Some nodes restart from copies of their disks that are too recent for the marks to reveal them as stale. As long
// as a node with the newer entries is running, or starts together with them, no node may report an acknowledged
// bucket as not found.
func TestARecentStaleCopyLosesNoWriteThatAnotherNodeHas(t *testing.T) {
	for name, tc := range map[string]struct {
		nodes    int
		copied   []int // the nodes that restart from a stale copy; node 0 is the leader
		restarts []int // the nodes that restart with all their data
		gone     []int
		serves   bool
	}{
		"the only voter":                 {nodes: 2, copied: []int{0}},
		"the only voter, both restart":   {nodes: 2, copied: []int{0}, restarts: []int{1}},
		"the non-voter":                  {nodes: 2, copied: []int{1}, serves: true},
		"the leader of three":            {nodes: 3, copied: []int{0}, serves: true},
		"two of three":                   {nodes: 3, copied: []int{0, 1}, serves: true},
		"two of three, all restart":      {nodes: 3, copied: []int{0, 1}, restarts: []int{2}, serves: true},
		"both followers, all restart":    {nodes: 3, copied: []int{1, 2}, restarts: []int{0}, serves: true},
		"all but the non-voter of four":  {nodes: 4, copied: []int{0, 1, 2}},
		"three of five, and one is gone": {nodes: 5, copied: []int{1, 2, 3}, gone: []int{0}, serves: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, all := newWorldWithoutMarks(t, tc.nodes)
				old := map[int]*virtualDisk{}
				for _, i := range tc.copied {
					old[i] = all[i].disk.copy()
				}
				if err := all[0].up().CreateBucket(t.Context(), Bucket{Name: "acknowledged", Owner: "me"}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(200 * time.Millisecond) // let every node apply the entry
				for _, group := range [][]int{tc.copied, tc.restarts, tc.gone} {
					for _, i := range group {
						w.crash(all[i].up(), 0, 0, 0)
					}
				}
				for _, i := range tc.copied {
					all[i].disk = old[i]
					w.start(all[i])
				}
				time.Sleep(300 * time.Millisecond)
				for _, i := range tc.restarts {
					w.start(all[i])
				}
				served := false
				for range 3 {
					for _, p := range w.running() {
						_, err := p.Bucket(t.Context(), "acknowledged")
						if served = served || err == nil; errors.Is(err, ErrBucketNotFound) {
							t.Errorf("node %s denies what was acknowledged", p.node.id)
						}
					}
				}
				if served != tc.serves || w.diverged.Load() > 0 {
					t.Errorf("served: %t, want %t; %d nodes report diverged metadata\n%s", served, tc.serves, w.diverged.Load(), w.describe())
				}
				w.done.Store(true)
				for _, n := range all { // wait for the nodes that are rejoining as a new generation
					w.take(n)
					n.busy.Unlock()
				}
				w.close()
			})
		})
	}
}

// The leader crashes right after it has acknowledged a write, before any other node knows that the entry is
// committed. It restarts from a copy that lacks the entry. One other log with the entry must be enough to prevent
// a silent loss.
func TestAnEntryNotKnownToBeCommittedSurvivesAStaleLeader(t *testing.T) {
	for _, nodes := range []int{2, 3, 3, 3, 3} { // repeated, because it is random which node starts an election first
		synctest.Test(t, func(t *testing.T) {
			w, all := newWorldWithoutMarks(t, nodes)
			lead, heal := all[0], func() {}
			if nodes == 3 {
				heal = w.net.block(direction{lead.id, all[2].id})
			}
			old := lead.disk.copy()
			if err := lead.up().CreateBucket(t.Context(), Bucket{Name: "acknowledged", Owner: "me"}); err != nil {
				t.Fatal(err)
			}
			last := lead.up().journal.Log.Last()
			w.within(time.Second, "entry on the other node", func() bool { return all[1].up().journal.Log.Last() >= last })
			for _, n := range all {
				w.crash(n.up(), 0, 0, 0)
			}
			heal()
			lead.disk = old
			for _, n := range all {
				w.start(n)
			}
			p := lead.up()
			_, err := p.Bucket(t.Context(), "acknowledged")
			if nodes == 2 && !errors.Is(p.failure(), ErrEarlierCopy) || nodes == 3 && err != nil {
				t.Errorf("of %d nodes, the leader's copy answers %v, and is out of service for %v", nodes, err, p.failure())
			}
			w.done.Store(true)
			time.Sleep(time.Minute)
			w.close()
		})
	}
}

// The only voter is elected without sending a message. It must still wait for the other node, which may know that
// the voter is a stale copy. Close must work during that wait.
func TestAnOnlyVoterStoresNoTermBeforeAdmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newQuietWorld(t, 2)
		voter := w.theLeader()
		term := voter.raft.CurrentTerm()
		for _, p := range w.running() {
			w.crash(p, 0, 0, 0)
		}
		w.start(voter.node)
		time.Sleep(3 * voter.cfg.HeartbeatTimeout) // by now the library has started an election
		if got := voter.node.up().journal.Votes.Term(); got != term {
			t.Errorf("the stored term is %d before admission, want %d", got, term)
		}
		w.close()
	})
}
