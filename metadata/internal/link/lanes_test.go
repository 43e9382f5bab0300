package link

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// lossyLane is a fake lane (a transport for heartbeats) that responds, fails immediately, or times out.
type lossyLane struct {
	networkTransport // nil; only completes the interface
	lost, broken     atomic.Bool
	beats            atomic.Int64
}

func (l *lossyLane) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, _ *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	l.beats.Add(1)
	if l.lost.Load() {
		time.Sleep(CallTimeout)
	}
	if l.lost.Load() || l.broken.Load() {
		return errOffline
	}
	resp.Success = true
	return nil
}

func TestALateHeartbeatIsRepeatedOnOpenConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var first, second, third lossyLane
		var stuck atomic.Bool
		cfg := testConfig()
		cfg.Stuck = stuck.Load
		cfg.Servers = func() []raft.Server { return []raft.Server{{ID: "member", Suffrage: raft.Voter}} }
		tr := newTransport(t.Context(), &first, cfg, &second, &third)
		args := &raft.AppendEntriesRequest{Term: 1}
		beat := func() bool {
			var resp raft.AppendEntriesResponse
			return tr.lanes.send("member", "", args, &resp) == nil && resp.Success
		}
		want := func(when string, beats [3]int64) {
			t.Helper()
			tr.lanes.running.Wait()
			if got := [3]int64{first.beats.Swap(0), second.beats.Swap(0), third.beats.Swap(0)}; got != beats {
				t.Fatalf("%s: the lanes carried %v heartbeats, want %v", when, got, beats)
			}
		}
		recoverLanes := func() {
			for _, l := range []*lossyLane{&first, &second, &third} {
				l.lost.Store(false)
				l.broken.Store(false)
			}
			for range 10 {
				if err := tr.AppendEntries("member", "", args, &raft.AppendEntriesResponse{}); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
			}
			want("idle", [3]int64{10, 1, 1})
		}

		recoverLanes()
		first.lost.Store(true)
		second.lost.Store(true)
		if ok, again := beat(), beat(); !ok || !again {
			t.Error("a heartbeat failed although one lane works")
		}
		want("two lanes are late", [3]int64{1, 1, 2})

		third.lost.Store(true)
		stuck.Store(true)
		if beat() {
			t.Error("a silent member responded")
		}
		want("the disk is stuck", [3]int64{1, 0, 0})
		stuck.Store(false)
		beat()
		want("the member is offline", [3]int64{1, 0, 0})

		recoverLanes()
		first.lost.Store(true)
		second.broken.Store(true)
		if !beat() {
			t.Error("a broken spare lane failed the heartbeat")
		}
		tr.lanes.running.Wait()
	})
}
