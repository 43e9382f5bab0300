package link

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// follower takes every append unless it is away, and notes what it was told.
type follower struct {
	remoteMember
	told []uint64
}

func (f *follower) AppendEntries(id raft.ServerID, address raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := f.remoteMember.AppendEntries(id, address, args, resp)
	if resp.Success = err == nil; resp.Success && !isHeartbeat(args) {
		f.told = append(f.told, args.LeaderCommitIndex)
	}
	return err
}

// A member hears of a commit once, as soon as it has the entry; or when it is back, if it was
// away, and again if it may have forgotten.
func TestAMemberHearsOfACommitOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const member = raft.ServerID("member")
		f, leads := &follower{}, &atomic.Bool{}
		leads.Store(true)
		cfg := quiet()
		cfg.BringsUp = func(term uint64, _ raft.ServerID) bool { return leads.Load() && term == 2 }
		tr := newTransport(t.Context(), f, cfg)
		expect := func(when string, want ...uint64) {
			t.Helper()
			synctest.Wait()
			if !slices.Equal(f.told, want) {
				t.Errorf("%s: told %v, want %v", when, f.told, want)
			}
		}
		beat := func() {
			_ = tr.AppendEntries(member, "", &raft.AppendEntriesRequest{Term: 2}, &raft.AppendEntriesResponse{})
		}
		leave := func() {
			f.away.Store(true)
			go beat() // which is tried again and again
			synctest.Wait()
			tr.TellCommit(member, 5)
			synctest.Wait()
		}
		comeBack := func() {
			f.away.Store(false)
			time.Sleep(cfg.Interval)
		}
		tr.TellCommit(member, 5)
		expect("without the entry")
		entries := []*raft.Log{{Index: 4, Term: 2}, {Index: 5, Term: 2}}
		if err := tr.AppendEntries(member, "", &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 3, Entries: entries, LeaderCommitIndex: 3}, &raft.AppendEntriesResponse{}); err != nil {
			t.Fatal(err)
		}
		expect("with the entry", 3, 5)
		tr.TellCommit(member, 5)
		beat()
		expect("the same again", 3, 5)
		leave()
		expect("while it is away", 3, 5)
		comeBack()
		expect("when it is back", 3, 5, 5)
		leave()
		leads.Store(false)
		comeBack()
		beat()
		expect("by a leader of the past", 3, 5, 5)
	})
}
