package metadata

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata/internal/journal"
)

func TestAppendLatencyIgnoresOutliers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p appendLatency
		appends := func(n int, took time.Duration, err error) {
			for range n {
				if got := p.measure(func() error { time.Sleep(took); return err }); !errors.Is(got, err) {
					t.Fatalf("measure = %v, want %v", got, err)
				}
			}
		}
		want := func(when string, want time.Duration) {
			t.Helper()
			if got := p.now(); got != want {
				t.Errorf("latency %s = %s, want %s", when, got, want)
			}
		}
		appends(latencySamples-1, time.Millisecond, nil)
		want("after too few", 0)
		appends(100, time.Minute, errCut)
		want("after failures", 0)
		appends(1, time.Millisecond, nil)
		want("after enough", time.Millisecond)
		appends(latencyOutliers, time.Second, nil)
		want("after a few slow ones", time.Millisecond)
		appends(1, time.Second, nil)
		want("after more of them", time.Second)
		appends(latencySamples, 2*time.Millisecond, nil)
		want("of a disk that has recovered", 2*time.Millisecond)
	})
}

func TestBetterLeader(t *testing.T) {
	const ms = time.Millisecond
	voter := func(applied uint64, latency time.Duration) serverState {
		return serverState{Voter: true, Online: true, CaughtUp: true, Applied: applied, latency: latency}
	}
	change := func(s serverState, f func(*serverState)) serverState { f(&s); return s }
	slow := voter(9, 400*ms)
	lowOnSpace := change(voter(9, 2*ms), func(s *serverState) { s.freeSpace = spaceLow })
	tests := []struct {
		name    string
		servers []serverState // the first server is the leader
		want    int           // the index of the new leader after slowChecks checks, or -1
	}{
		{"all are fast", []serverState{voter(9, 2*ms), voter(9, 2*ms), voter(9, 1*ms)}, -1},
		{"all are slow", []serverState{slow, voter(9, 300*ms), voter(9, 101*ms)}, -1},
		{"the others are much faster", []serverState{slow, voter(9, 100*ms), voter(8, 20*ms)}, 2},
		{"of two as fast, the one that is further", []serverState{slow, voter(8, 20*ms), voter(9, 20*ms)}, 2},
		{"many times slower, and still fast", []serverState{voter(9, 49*ms), voter(9, 1*ms)}, -1},
		{"the latency of the others is not known", []serverState{slow, voter(9, 0), voter(9, 0)}, -1},
		{"of one other it is known", []serverState{slow, voter(9, 0), voter(8, 20*ms)}, 2},
		{"our own is not known", []serverState{voter(9, 0), voter(9, 1*ms)}, -1},
		{"the fast one has not caught up", []serverState{slow, change(voter(5, ms), func(s *serverState) { s.CaughtUp = false })}, -1},
		{"the fast one did not take leadership", []serverState{slow, change(voter(9, ms), func(s *serverState) { s.CannotLead = true })}, -1},
		{"the fast one has no vote", []serverState{slow, change(voter(9, ms), func(s *serverState) { s.Voter = false })}, -1},
		{"the fast one has little space", []serverState{slow, change(voter(9, ms), func(s *serverState) { s.freeSpace = spaceLow })}, -1},
		{"the maximum latency", []serverState{slow, voter(9, 1<<63-1)}, -1},
		{"little space", []serverState{lowOnSpace, voter(8, 0), voter(9, 0)}, 2},
		{"little space everywhere", []serverState{lowOnSpace, lowOnSpace}, -1},
		{"little space, and the others are slow", []serverState{lowOnSpace, voter(9, 500*ms)}, 1},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			var b betterLeader
			var got int
			for range slowChecks {
				got, _ = b.choose(tc.servers, 0)
			}
			if got != tc.want {
				t.Errorf("after %d looks: %d, want %d", slowChecks, got, tc.want)
			}
		})
	}
}

// A disk that is slow only briefly does not cause a leadership transfer.
func TestSlownessMustLast(t *testing.T) {
	var b betterLeader
	for round := range 10 {
		for range slowChecks - 1 {
			if to, _ := b.choose([]serverState{{latency: time.Second}, {Voter: true, CaughtUp: true, latency: 1}}, 0); to >= 0 {
				t.Fatalf("round %d: hands over too soon", round)
			}
		}
		b.choose([]serverState{{latency: time.Millisecond}, {Voter: true, CaughtUp: true, latency: 1}}, 0)
	}
}

func TestOnlyNewAppendsShowThatSlownessLasts(t *testing.T) {
	servers := []serverState{{latency: time.Second}, {Voter: true, CaughtUp: true, latency: 1}}
	for name, tc := range map[string]struct {
		appendsPerCheck int
		stalls, busy    bool // it is busy in every other check
		want            int  // the first check that moves leadership, or 0
	}{
		"idle": {0, false, false, 0}, "writing": {1, false, false, slowChecks}, "overloaded": {1, false, true, busyChecks},
		"stalling": {0, true, false, stallChecks}, "stalling under load": {1, true, true, busyChecks},
	} {
		var b betterLeader
		got := 0
		for check := 1; check <= 2*busyChecks && got == 0; check++ {
			b.observe(latencySamples+check*tc.appendsPerCheck, tc.stalls, tc.busy && check%2 == 1)
			if to, _ := b.choose(servers, 0); to >= 0 {
				got = check
			}
		}
		if got != tc.want {
			t.Errorf("%s: leadership moves at check %d, want %d", name, got, tc.want)
		}
	}
}

// slowLog is a log on a disk that is slow or stuck.
type slowLog struct {
	journal.File
	disk *slowDisk
}

type slowDisk struct {
	takes atomic.Int64 // the extra delay of each append, in nanoseconds
	stuck sync.RWMutex // while it is locked for writing, all appends block
}

func (l slowLog) StoreLogs(logs []*raft.Log) error {
	time.Sleep(time.Duration(l.disk.takes.Load()))
	l.disk.stuck.RLock()
	defer l.disk.stuck.RUnlock()
	return l.File.StoreLogs(logs)
}

// newSlowCluster returns a cluster of three nodes, the disk of each node, and a function that counts the automatic
// leadership transfers to a node.
func newSlowCluster(t *testing.T, change ...func(*Config)) (c *cluster, disks map[layout.NodeID]*slowDisk, given func(layout.NodeID) int) {
	disks = map[layout.NodeID]*slowDisk{}
	var mu sync.Mutex
	counts := map[layout.NodeID]int{}
	c = newCluster(t, 3, func(cfg *Config) {
		d := &slowDisk{}
		disks[cfg.Node] = d
		cfg.openLog = func(path string, create bool) (journal.File, error) {
			l, err := journal.OpenFile(path, create)
			return slowLog{l, d}, err
		}
		cfg.onStep = func(change safety.StepKind, node layout.NodeID) {
			if change == safety.StepHandOver {
				mu.Lock()
				defer mu.Unlock()
				counts[node]++
			}
		}
		for _, f := range change {
			f(cfg)
		}
	})
	return c, disks, func(n layout.NodeID) int {
		mu.Lock()
		defer mu.Unlock()
		return counts[n]
	}
}

// Leadership moves away from a node whose disk becomes slow. It does not move back while the disk is slow, even
// though that node's log is up to date.
func TestLeadershipMovesOffASlowDisk(t *testing.T) {
	t.Parallel()
	c, disks, given := newSlowCluster(t)
	setUpRegistry(t, c.nodes[0])
	slow := c.leader()
	disks[slow.id].takes.Store(int64(200 * time.Millisecond))
	commits := 0
	commit := func() {
		commits++
		if err := c.nodes[commits%3].CreateBucket(t.Context(), Bucket{Name: fmt.Sprint("bucket-", commits)}); err != nil {
			t.Fatalf("CreateBucket: %v", err)
		}
	}
	c.eventually("another leader", func() bool {
		commit()
		_, leads := slow.leads()
		return !leads
	})
	c.leader(slow)
	for range 3 * latencySamples {
		commit()
	}
	if n := given(slow.id); n > 0 {
		t.Errorf("the slow node was given leadership %d times", n)
	}
	if latency := slow.latency.now(); latency < slowAppend {
		t.Errorf("latency of the slow disk is %s", latency)
	}
	disks[slow.id].takes.Store(0)
	c.sameState()
}

// A leader whose disk is stuck stops sending heartbeats, and the other nodes elect a new leader. The command that
// was in progress is neither lost nor applied twice.
func TestStuckDiskOfTheLeaderDoesNotStopTheOthers(t *testing.T) {
	t.Parallel()
	c, disks, _ := newSlowCluster(t)
	setUpRegistry(t, c.nodes[0])
	stuck := c.leader()
	disks[stuck.id].stuck.Lock()
	release := sync.OnceFunc(disks[stuck.id].stuck.Unlock)
	defer release() // otherwise Close would wait for the stuck append
	held := make(chan error, 1)
	go func() { held <- stuck.CreateBucket(context.WithoutCancel(t.Context()), Bucket{Name: "held"}) }()
	other := c.leader(stuck)
	if err := other.CreateBucket(t.Context(), Bucket{Name: "after"}); err != nil {
		t.Errorf("CreateBucket through the next leader: %v", err)
	}
	release()
	if err := <-held; err != nil {
		t.Errorf("CreateBucket that began on the stuck leader: %v", err)
	}
	c.sameState()
	for _, name := range []string{"held", "after"} {
		if _, err := stuck.Bucket(t.Context(), name); err != nil {
			t.Errorf("bucket %s on the node whose disk was stuck: %v", name, err)
		}
	}
}

// Leadership is offered only once to a voter whose log is stuck. After a second attempt, Raft would accept no
// commands until that log recovers.
func TestAHandOverThatHangsStopsNoWrites(t *testing.T) {
	t.Parallel()
	// Disable automatic transfers, which a busy test machine could trigger.
	c, disks, _ := newSlowCluster(t, func(cfg *Config) { cfg.MembersInterval = time.Hour })
	setUpRegistry(t, c.nodes[0])
	lead := c.leader()
	hung := c.follower()
	disks[hung.id].stuck.Lock()
	release := sync.OnceFunc(disks[hung.id].stuck.Unlock)
	defer release() // otherwise Close would wait for the stuck append
	create := func(name string) {
		t.Helper()
		if err := lead.CreateBucket(t.Context(), Bucket{Name: name}); err != nil {
			t.Fatalf("CreateBucket %s: %v", name, err)
		}
	}
	for i := range 200 { // more entries than Raft keeps in flight to one follower
		create(fmt.Sprint("waits-", i))
	}
	offer := func() error {
		servers, err := lead.serverStates(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(servers, func(s serverState) bool { return s.ID == hung.id })
		if servers[i].CannotLead {
			return errNoTransferTarget
		}
		return lead.transfer(t.Context(), servers[i])
	}
	if err := offer(); err == nil || errors.Is(err, errNoTransferTarget) {
		t.Fatalf("first offer to a node whose log hangs: %v", err)
	}
	if err := offer(); !errors.Is(err, errNoTransferTarget) {
		t.Fatalf("second offer to it: %v, want %v", err, errNoTransferTarget)
	}
	create("after")
	release()
	c.eventually("the node can be offered leadership again", func() bool { return offer() == nil })
	c.sameState()
}
