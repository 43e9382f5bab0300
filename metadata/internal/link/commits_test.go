package link

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// follower is a fake transport to a member that accepts every append while it is online. It records the commit
// indexes that the member receives.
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

// A member is notified of a commit once, as soon as it has the entry. If it was offline, it is notified after the
// first append that reaches it.
func TestAMemberHearsOfACommitOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const member = raft.ServerID("member")
		f, leads := &follower{}, &atomic.Bool{}
		leads.Store(true)
		cfg := testConfig()
		cfg.ReplicatesTo = func(term uint64, _ raft.ServerID) bool { return leads.Load() && term == 2 }
		tr := newTransport(t.Context(), f, cfg)
		expect := func(when string, want ...uint64) {
			t.Helper()
			synctest.Wait()
			if !slices.Equal(f.told, want) {
				t.Errorf("%s: told %v, want %v", when, f.told, want)
			}
		}
		tr.TellCommit(member, 5)
		expect("without the entry")
		send := func(committed uint64, entries ...*raft.Log) {
			t.Helper()
			args := &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: entries[0].Index - 1, Entries: entries, LeaderCommitIndex: committed}
			if err := tr.AppendEntries(member, "", args, &raft.AppendEntriesResponse{}); err != nil {
				t.Fatal(err)
			}
		}
		send(3, &raft.Log{Index: 4, Term: 2}, &raft.Log{Index: 5, Term: 2}, &raft.Log{Index: 6, Term: 2})
		expect("with the entry", 3, 5)
		tr.TellCommit(member, 5)
		expect("the same again", 3, 5)
		f.offline.Store(true)
		tr.TellCommit(member, 6)
		expect("while it is offline", 3, 5)
		f.offline.Store(false)
		send(5, &raft.Log{Index: 7, Term: 2})
		expect("when it is back", 3, 5, 5, 6)
		leads.Store(false)
		tr.TellCommit(member, 7)
		expect("by a deposed leader", 3, 5, 5, 6)
	})
}
