package metadata

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A switch port with the wrong MTU passes heartbeats, but drops larger entries and forwarded commands. The commit
// index does not identify this fault: small entries still commit, and slow followers stop commits too. The leader
// therefore exchanges large messages, which need no disk, with the voters.

const (
	// probePadding is how often a large probe lists its own receiver, which makes the message larger than a jumbo
	// frame. Every release since Version7 skips those entries.
	probePadding = 540

	// probeRounds is how many rounds of probes must fail before a leader that can still commit resigns.
	probeRounds = 2
)

// watchLeaderNetwork resigns if a majority of voters responds to heartbeats but not to large probes. It also runs
// before the leader is ready, because the fault can keep it from becoming ready.
func (r *Raft) watchLeaderNetwork() {
	tick.WhileLeading(r.ctx, r.cfg.MembersInterval, r.Leads, func(context.Context) {
		term := r.raft.CurrentTerm()
		if !r.Knows(Version7) || !r.losesLargeMessages(term) {
			return
		}
		// Let a planned transfer go first. It picks the best connected voter, whereas any voter may win an election.
		// The wait is limited, because the same fault can hold up that transfer.
		for began := time.Now(); r.lead.plansTransfer.Load() && time.Since(began) < callTimeout && r.ctx.Err() == nil; {
			_ = tick.Sleep(r.ctx, r.cfg.HeartbeatTimeout/4)
		}
		if r.ctx.Err() == nil {
			r.resign(term, "most voters respond to heartbeats but not to large messages; check this node's MTU, switch port and firewall")
		}
	})
}

// losesLargeMessages normally probes only one voter, and the others only if that probe fails.
func (r *Raft) losesLargeMessages(term uint64) bool {
	unheard := func(voter codec.Server) bool {
		silent, ever := r.adaptive.silent(voter.ID(), term)
		return !ever || silent > r.adaptive.now()
	}
	voters, _ := r.otherVoters()
	voters = slices.DeleteFunc(voters, unheard)
	if !r.canElect(voters) || r.probeLarge(voters[rand.N(len(voters))], r.adaptive.now()) {
		return false
	}
	for range probeRounds {
		committed, last := r.raft.CommitIndex(), r.raft.LastIndex()
		voters = selectServers(voters, func(voter codec.Server) bool { return !r.probeLarge(voter, r.largeProbeTimeout()) })
		voters = slices.DeleteFunc(voters, unheard)
		if !r.canElect(voters) {
			return false
		}
		if last > committed && r.raft.CommitIndex() == committed {
			break // this leader cannot commit either
		}
	}
	return true
}

// largeProbeTimeout leaves time for TCP to resend several packets on a full link.
func (r *Raft) largeProbeTimeout() time.Duration { return 2 * r.probeTimeout() }

// probeLarge reports whether a large message reaches the voter, and another one comes back, within the timeout. An
// earlier release calls back with a small message.
func (r *Raft) probeLarge(voter codec.Server, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(r.ctx, timeout)
	defer cancel()
	q := paddedReach(voter)
	q.servers = append(q.servers, r.self)
	for {
		if a, err := r.call(ctx, voter, q, r.cfg.Peers.Term); err == nil && a.reached == len(q.servers) {
			return true
		}
		if tick.Sleep(ctx, r.cfg.HeartbeatTimeout) != nil {
			return false
		}
	}
}

// paddedReach returns a large request that asks nothing of its receiver.
func paddedReach(to codec.Server) request {
	return request{kind: messageReach, servers: slices.Repeat([]codec.Server{to}, probePadding)}
}

// isLargeProbe reports whether a request of the kind messageReach comes from probeLarge.
func (q *request) isLargeProbe() bool {
	return len(q.servers) == probePadding+1 && q.servers[0] == q.servers[1]
}

func (r *Raft) answerLargeProbe(ctx context.Context, q request) response {
	ctx, cancel := context.WithTimeout(ctx, r.largeProbeTimeout())
	defer cancel()
	if _, err := r.call(ctx, q.from, paddedReach(q.from), r.cfg.Peers.Term); err != nil {
		return response{reached: probePadding}
	}
	return response{reached: len(q.servers)}
}
