package metadata

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/metadata/internal/journal"
)

// slowDownLogs makes each append of the nodes that start from now on take the given time.
func (w *world) slowDownLogs(takes time.Duration) {
	disk, tune := &slowDisk{}, w.tune
	disk.takes.Store(int64(takes))
	w.tune = func(c *Config) {
		tune(c)
		open := c.openLog
		c.openLog = func(path string, create bool) (journal.File, error) {
			l, err := open(path, create)
			return slowLog{l, disk}, err
		}
	}
}

const testAppend = 20 * time.Millisecond

// newSlowLogWorld returns a simulated cluster in which only appends take time, and whose leader knows how long.
func newSlowLogWorld(t *testing.T, nodes int) *world {
	w := newWorld(t, 1, 1)
	trackMinVersions(w)
	w.slowDownLogs(testAppend)
	w.form(nodes)
	t.Cleanup(w.close)
	for range latencySamples {
		newUpload(t, w.theLeader(), "b", "key")
	}
	time.Sleep(10 * testAppend)
	return w
}

func TestVotersWithSlowDrivesAppendAtTheSameTime(t *testing.T) {
	for nodes, voters := range map[int]int{2: 1, 3: 3, 6: 5} {
		synctest.Test(t, func(t *testing.T) {
			w := newSlowLogWorld(t, nodes)
			leader := w.theLeader()
			next := leader.raft.LastIndex() + 1
			w.working.Go(func() { newUpload(t, leader, "b", "key") })
			time.Sleep(testAppend * 3 / 2)
			stored := 0
			for _, p := range w.running() {
				if p.raft.LastIndex() >= next {
					stored++
				}
			}
			if stored != voters || leader.raft.CommitIndex() < next {
				t.Errorf("of %d nodes, %d have the entry after one append, want %d; commit index %d, want %d",
					nodes, stored, voters, leader.raft.CommitIndex(), next)
			}
			w.working.Wait()
		})
	}
}

func TestALeaderThatCrashesBeforeItsOwnAppendRejoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSlowLogWorld(t, 3)
		leader := w.theLeader()
		w.working.Go(func() { _ = leader.CreateBucket(t.Context(), Bucket{Name: "early"}) })
		time.Sleep(testAppend / 2)
		w.crash(leader, 0, 0, time.Second)
		w.working.Wait()
		w.start(leader.node)
		w.awaitRecovery()
		for _, p := range w.running() {
			if _, err := p.Bucket(t.Context(), "early"); err != nil {
				t.Errorf("the entry that only the followers had stored: %v", err)
			}
		}
		isSameServer := func(p *process) bool { return p.self == leader.self }
		if !slices.ContainsFunc(w.running(), isSameServer) {
			t.Errorf("the old leader did not return with its own copy:\n%s", w.describe())
		}
	})
}
