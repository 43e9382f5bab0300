package metadata

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// Raft's library holds elections by two time-outs, of which only that of followers
// can be changed while it runs. A leader that has not heard of a majority for a fixed
// time steps down, however slow everything is. Nothing but the end of a leader that is
// cut off depends on that, so both are brought in line with the node's patience: here for
// followers, in internal/link for the leader. What is left is a leader that stood still itself,
// and finds its time over when it goes on: it stands for election again.

// tendElections measures whether this node is awake, keeps the library's time-outs what
// they should be, and sees when a leader has stepped down.
func (r *Raft) tendElections() {
	led := uint64(0) // the last term that this node led in
	for r.patience.await(r.ctx) {
		r.followUp()
		switch term := r.raft.CurrentTerm(); {
		case r.raft.State() == raft.Leader:
			led = term
		case led == term:
			select {
			case r.lead.deposed <- led:
			default: // it is being dealt with
			}
		}
	}
}

// followUp gives a follower its patience. A candidate has the configured time-out, and tries
// again after it; so has a leader that hands over, for it waits that long. Any other leader uses
// it only to pace its heartbeats, at one to two tenths of it, and gets twice as much.
// The length of the log is set here too, because the library reloads all settings at once.
func (r *Raft) followUp() {
	r.lead.reloading.Lock()
	defer r.lead.reloading.Unlock()
	want := r.libraryTimeout(r.cfg.HeartbeatTimeout)
	switch state := r.raft.State(); {
	case state == raft.Follower:
		want = r.libraryTimeout(r.patience.now())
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

// libraryTimeout shortens a timeout by an eighth of the configured one. A follower compares its
// last contact with the timeout only when a random timer fires, so it notices a dead leader well
// after the timeout. The margin offsets part of that delay.
func (r *Raft) libraryTimeout(d time.Duration) time.Duration {
	return max(d-r.cfg.HeartbeatTimeout/8, min(d, minLibraryTimeout))
}

// minLibraryTimeout is the shortest timeout that the library accepts.
const minLibraryTimeout = 5 * time.Millisecond

// standAlone has the only voter of a registry stand for election at once: it has nobody
// to hear of, and would wait for a time-out.
func (r *Raft) standAlone() {
	if r.isOnlyVoter() && r.raft.State() == raft.Follower {
		r.transport.CallElection()
	}
}

// standPause is how long a deposed leader keeps from standing again at once. One
// that stands still more often than that had better leave it to others.
const standPause = 5 * time.Second

// standWhenDeposed has a leader that stepped down stand for election at once, if
// nobody has taken its place: otherwise all would wait for a time-out first.
func (r *Raft) standWhenDeposed() {
	for stood := (time.Time{}); ; {
		select {
		case term := <-r.lead.deposed:
			if time.Since(stood) > standPause && r.standAgain(term) {
				stood = time.Now()
			}
		case <-r.ctx.Done():
			return
		}
	}
}

// standAgain asks a majority first whether it is still in the term, so one that is
// cut off stays down. As the others may still follow this node, it calls for the
// election as if it had handed over to itself. Without room it had better not lead.
//
// A node that steps down for a candidate of a later term is a follower in the old one
// until it has stored the new one. Raft's library answers no question meanwhile.
func (r *Raft) standAgain(term uint64) bool {
	if r.lead.transferredTerm.Load() == term {
		return false // the successor may not have reached the other voters yet
	}
	vacant := func() bool {
		if err := r.await(r.ctx, r.raft.VerifyLeader); !errors.Is(err, raft.ErrNotLeader) {
			return false
		}
		_, leader := r.raft.LeaderWithID()
		return r.raft.State() == raft.Follower && r.raft.CurrentTerm() == term && leader == "" && r.space.now() != roomNone
	}
	voters, self := r.otherVoters()
	if !self || !vacant() || r.confirmTerm(r.ctx, term, voters, (len(voters)+1)/2) != nil || !vacant() {
		return false
	}
	r.log.Info("no other node became leader; starting an election", "term", term)
	r.transport.CallElection()
	return true
}
