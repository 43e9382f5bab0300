package metadata

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// This file tunes the elections of hashicorp/raft.
//
// On a busy machine or network, fixed timeouts cause needless elections. Each node therefore has an adaptive
// timeout, r.adaptive, which grows when messages are delayed (see adaptivetimeout.go). Two timeouts of the library
// should grow with it:
//
//   - A follower starts an election if it has not heard from the leader for a while. This timeout can be changed
//     at run time, and reloadTimeouts does so.
//   - A leader steps down if it has not heard from a majority within its lease timeout. That timeout cannot be
//     changed at run time. Instead, when a follower's response to a heartbeat is late, the transport
//     (internal/link) tells the library that the follower has responded. That is safe, because the lease only
//     determines how soon a partitioned leader steps down.
//
// The transport cannot help if the leader's own process stalls. The lease has expired when the process resumes,
// and the leader steps down. It then starts an election immediately (see campaignWhenDeposed).

// watchElections runs until the registry closes. In each iteration, it lets r.adaptive measure stalls of this
// process, and updates the library's timeouts. It notifies campaignWhenDeposed if this node has stepped down and
// no later term has begun.
func (r *Raft) watchElections() {
	led := uint64(0) // the last term in which this node was the leader
	for r.adaptive.await(r.ctx) {
		r.reloadTimeouts()
		switch term := r.raft.CurrentTerm(); {
		case r.raft.State() == raft.Leader:
			led = term
		case led == term:
			select {
			case r.lead.deposed <- led:
			default: // campaignWhenDeposed is still busy with an earlier notification
			}
		}
	}
}

// reloadTimeouts sets the library's heartbeat and election timeouts, normally to the same value. The value depends on
// this node's role. Below, "the configured timeout" means Config.HeartbeatTimeout.
//
//   - A follower gets the adaptive timeout.
//   - A candidate gets the configured timeout. If it has not won within that time, it starts another election.
//   - A leader that is transferring leadership also gets the configured timeout, which limits the duration of the
//     transfer.
//   - Any other leader gets twice the configured timeout. On a leader, the library uses the timeout only to send
//     heartbeats, at intervals of 10% to 20% of the timeout. Doubling the timeout halves the number of heartbeats.
//
// On an overloaded node, an election gets the time that a voter needs to store its vote. Otherwise each one would end
// before its votes arrive. A follower that knows no leader waits as long, so that it does not disturb that election.
//
// reloadTimeouts also sets how many log entries are kept after a snapshot, because the library reloads all these
// settings together.
func (r *Raft) reloadTimeouts() {
	r.lead.reloading.Lock()
	defer r.lead.reloading.Unlock()
	want := r.libraryTimeout(r.cfg.HeartbeatTimeout)
	switch state := r.raft.State(); {
	case state == raft.Follower:
		want = r.libraryTimeout(r.adaptive.now())
	case state == raft.Leader && !r.lead.transfers.Load():
		want = 2 * r.cfg.HeartbeatTimeout
	}
	election := want
	if r.raft.State() != raft.Leader && r.busy() {
		election = max(want, min(voteAppends*r.latency.slowest(), r.cfg.Timeout))
		if _, leader := r.raft.LeaderWithID(); leader == "" {
			want = election
		}
	}
	c := r.raft.ReloadableConfig()
	trailing := r.trailingEntries(c.TrailingLogs)
	if c.HeartbeatTimeout == want && c.ElectionTimeout == election && c.TrailingLogs == trailing {
		return
	}
	c.HeartbeatTimeout, c.ElectionTimeout, c.TrailingLogs = want, election, trailing
	if err := r.raft.ReloadConfig(c); err != nil {
		r.log.Error("cannot change the election timeout", "timeout", want, "err", err)
	}
}

// voteAppends is how many log appends take as long as a vote, for which Raft makes three durable writes.
const voteAppends = 3

// libraryTimeout returns the value to give the Raft library for the desired timeout d, which is d minus an eighth
// of Config.HeartbeatTimeout. The library checks how long ago a follower last heard from its leader only at random
// intervals, so a follower notices a dead leader well after the timeout has passed. The shorter value offsets part
// of that delay.
func (r *Raft) libraryTimeout(d time.Duration) time.Duration {
	return max(d-r.cfg.HeartbeatTimeout/8, min(d, minLibraryTimeout))
}

// minLibraryTimeout is the shortest timeout that the library accepts.
const minLibraryTimeout = 5 * time.Millisecond

// campaignIfOnlyVoter starts an election immediately if this node is the only voter. The library would first wait
// for a timeout, although no other leader can exist.
func (r *Raft) campaignIfOnlyVoter() {
	if r.isOnlyVoter() && r.raft.State() == raft.Follower {
		r.transport.CallElection()
	}
}

// campaignPause is the minimum time between two elections that campaignWhenDeposed starts. If this node's process
// stalls and loses leadership more often than that, another node should become the leader.
const campaignPause = 5 * time.Second

// campaignWhenDeposed starts an election as soon as this node has stepped down, unless another node has become the
// leader. Without this election, the cluster would have no leader until a follower timed out.
func (r *Raft) campaignWhenDeposed() {
	for stood := (time.Time{}); ; {
		select {
		case term := <-r.lead.deposed:
			if time.Since(stood) > campaignPause && r.campaignAgain(term) {
				stood = time.Now()
			}
		case <-r.ctx.Done():
			return
		}
	}
}

// campaignAgain starts an election if the given term, in which this node was the leader, has no leader any more.
// It reports whether it started one. It first confirms that a majority is still in that term, so a partitioned
// node starts no election. A node without free disk space starts none either.
//
// The other voters may still consider this node their leader, and would refuse a normal vote request. They do
// accept vote requests that result from a leadership transfer, so the election is started as if leadership had
// been transferred to this node.
//
// An election would be wrong if this node stepped down because it heard from a candidate with a later term. Until
// the library has stored that term, however, this node still appears to be a follower in the old term. The
// library's main loop stores the term, and handles no request meanwhile. campaignAgain therefore calls
// VerifyLeader before it reads the term. The main loop handles that call, so any new term is visible when the call
// returns.
func (r *Raft) campaignAgain(term uint64) bool {
	if r.lead.transferredTerm.Load() == term || r.resigned() {
		// this node stepped down on purpose; the other voters may just not have heard from the new leader yet
		return false
	}
	vacant := func() bool {
		if err := r.await(r.ctx, r.raft.VerifyLeader); !errors.Is(err, raft.ErrNotLeader) {
			return false
		}
		_, leader := r.raft.LeaderWithID()
		return r.raft.State() == raft.Follower && r.raft.CurrentTerm() == term && leader == "" && r.space.now() != spaceNone
	}
	voters, self := r.otherVoters()
	if !self || !vacant() || r.confirmTerm(r.ctx, term, voters, (len(voters)+1)/2) != nil || !vacant() {
		return false
	}
	r.log.Info("no other node became leader; starting an election", "term", term)
	r.transport.CallElection()
	return true
}
