package metadata

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// This file tunes the elections of hashicorp/raft.
//
// On a busy machine or network, fixed timeouts cause needless elections. Each node therefore has an adaptive
// timeout, r.adaptive, which grows when messages are delayed (see adaptivetimeout.go). The library has two
// timeouts that should follow it:
//
//   - A follower starts an election if it has not heard from the leader for a while. This timeout can be changed
//     at run time, and reloadTimeouts does so.
//   - A leader steps down if it has not heard from a majority within its lease. The lease is fixed, so the
//     transport (internal/link) extends it indirectly, by reporting late heartbeats as answered. That is safe,
//     because the lease only determines how soon a partitioned leader steps down.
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

// reloadTimeouts sets the library's heartbeat and election timeouts for this node's role. The configured timeout
// is Config.HeartbeatTimeout.
//
//   - A follower gets the adaptive timeout.
//   - A candidate gets the configured timeout, after which it starts another election.
//   - A leader that is transferring leadership also gets the configured timeout, which limits the duration of the
//     transfer.
//   - Any other leader gets twice the configured timeout. On a leader, the library uses the timeout only to send
//     heartbeats, at intervals of 10% to 20% of the timeout. Doubling the timeout halves the number of heartbeats.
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
	c := r.raft.ReloadableConfig()
	trailing := r.trailingEntries(c.TrailingLogs)
	if c.HeartbeatTimeout == want && c.TrailingLogs == trailing {
		return
	}
	c.HeartbeatTimeout, c.ElectionTimeout, c.TrailingLogs = want, want, trailing
	if err := r.raft.ReloadConfig(c); err != nil {
		r.log.Error("cannot change the election timeout", "timeout", want, "err", err)
	}
}

// libraryTimeout shortens d by an eighth of the configured timeout. The library compares a follower's last contact
// with the timeout only when a random timer fires, so a follower notices a dead leader well after the timeout. The
// shorter value offsets part of that delay.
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

// campaignPause is the minimum time between two elections that campaignWhenDeposed starts. A node that stalls more
// often than that should let another node lead.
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
// This node may also have stepped down because it heard from a candidate with a later term. Until it has stored
// that term, it still appears as a follower in the old term. The library's main loop stores the term, and handles
// no request meanwhile. The VerifyLeader call below goes through that loop, so it returns only when the new term
// is visible.
func (r *Raft) campaignAgain(term uint64) bool {
	if r.lead.transferredTerm.Load() == term {
		return false // this node transferred leadership, and the new leader may not have reached the other voters yet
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
