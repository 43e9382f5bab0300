package link

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// remoteMember is a fake network transport to a member that is either online or offline.
type remoteMember struct {
	networkTransport // nil; only completes the interface
	offline          atomic.Bool
	calls            atomic.Int64 // counts requests other than heartbeats
}

var errOffline = errors.New("member is offline")

func (m *remoteMember) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) error {
	if !isHeartbeat(args) {
		m.calls.Add(1)
	}
	if m.offline.Load() {
		return errOffline
	}
	return nil
}

// A member that was offline for a long time receives entries as soon as a heartbeat reaches it. The transport
// reports no failure to Raft during the outage, so Raft does not back off.
func TestAMemberThatReturnsIsBroughtUpToDateAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const member, offline = raft.ServerID("member"), 10 * time.Minute
		inner := &remoteMember{}
		inner.offline.Store(true)
		tr := newTransport(t.Context(), inner, testConfig())
		ended := make(chan error)
		heartbeat, entries := raft.AppendEntriesRequest{Term: 1}, raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 7}
		for _, args := range []*raft.AppendEntriesRequest{&heartbeat, &entries} {
			go func() { ended <- tr.AppendEntries(member, "", args, &raft.AppendEntriesResponse{}) }()
		}
		select {
		case err := <-ended:
			t.Fatalf("Raft sees a failure while the member is offline: %v", err)
		case <-time.After(offline):
		}
		inner.offline.Store(false)
		back := time.Now()
		if err := <-ended; err != nil || time.Since(back) > tr.cfg.Interval {
			t.Errorf("the member was reached %s after it was back, with %v", time.Since(back), err)
		}
		reached := time.Now()
		if err := <-ended; err != nil || time.Since(reached) != 0 {
			t.Errorf("the attempt ended %s after the member was reached, with %v", time.Since(reached), err)
		}
		if n := inner.calls.Load(); n != 2 {
			t.Errorf("%d attempts, want 2", n)
		}
	})
}

// The transport stops retrying, and returns the error, once this server no longer replicates to the member as its
// leader.
func TestRetriesEndWithTheLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var leads atomic.Bool
		inner := &remoteMember{}
		inner.offline.Store(true)
		cfg := testConfig()
		cfg.ReplicatesTo = func(uint64, raft.ServerID) bool { return leads.Load() }
		tr := newTransport(t.Context(), inner, cfg)
		for _, args := range []raft.AppendEntriesRequest{{Term: 1, PrevLogEntry: 7}, {Term: 1}} {
			leads.Store(true)
			time.AfterFunc(time.Minute, func() { leads.Store(false) })
			if err := tr.AppendEntries("member", "", &args, &raft.AppendEntriesResponse{}); !errors.Is(err, errOffline) {
				t.Errorf("the attempt ended with %v", err)
			}
		}
	})
}

// A lagging voter may still have to receive an old configuration in which it was a non-voter. A new leader must
// send that entry without waiting for its commit index to reach it, because it may need this voter to commit
// anything. A real demotion must still be delayed.
func TestASupersededDemotionIsNotDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const member = raft.ServerID("member")
		with := func(s raft.ServerSuffrage) raft.Configuration {
			return raft.Configuration{Servers: []raft.Server{{ID: member, Address: "member", Suffrage: s}}}
		}
		for _, tc := range []struct {
			now  raft.ServerSuffrage
			term uint64 // the term of the entry; the leader's term is 2
			held bool
		}{{raft.Voter, 1, false}, {raft.Nonvoter, 1, true}, {raft.Voter, 2, true}} {
			entry := &raft.Log{Index: 5, Term: tc.term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(with(raft.Nonvoter))}
			inner := &remoteMember{}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			cfg := testConfig()
			cfg.Servers = func() []raft.Server { return with(tc.now).Servers }
			tr := newTransport(ctx, inner, cfg)
			err := tr.AppendEntries(member, "", &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 4, Entries: []*raft.Log{entry}}, &raft.AppendEntriesResponse{})
			if held := errors.Is(err, errDemotionPending); held != tc.held {
				t.Errorf("an entry of term %d to a member that is now a %s: %v", tc.term, tc.now, err)
			}
			cancel()
		}
	})
}

// Raft silently disables pre-votes if the transport does not implement WithPreVote.
var (
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

// A deposed leader does not send a snapshot that contains entries of a later term.
func TestASnapshotOfALaterTermIsNotSent(t *testing.T) {
	snapshot := &raft.InstallSnapshotRequest{Term: 1, LastLogTerm: 2}
	if err := newTransport(t.Context(), &remoteMember{}, testConfig()).InstallSnapshot("", "", snapshot, nil, nil); !errors.Is(err, ErrLaterTerm) {
		t.Errorf("send a snapshot of term 2 in term 1: %v, want %v", err, ErrLaterTerm)
	}
}

func TestMessagesAreTrimmed(t *testing.T) {
	for _, tc := range []struct {
		sizes []int
		want  int
	}{
		{nil, 0},
		{[]int{1, 2, 3}, 3},
		{[]int{trimSize / 2, trimSize / 2, 0, 1}, 3},
		{[]int{2 * trimSize, 0}, 1}, // an oversized first entry must still be sent
	} {
		var args raft.AppendEntriesRequest
		for _, size := range tc.sizes {
			args.Entries = append(args.Entries, &raft.Log{Data: make([]byte, size)})
		}
		if trim(&args); len(args.Entries) != tc.want {
			t.Errorf("of entries of %d bytes, %d are sent, want %d", tc.sizes, len(args.Entries), tc.want)
		}
	}
}
