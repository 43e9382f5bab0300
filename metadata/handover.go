package metadata

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
)

// This file transfers leadership, at an operator's request or automatically. Leadership moves away from a node
// that is low on free space, or whose disk is much slower than another voter's. Every write waits for the leader's
// disk, but only for the faster half of the followers.

const (
	// handOverPause is the minimum time between two automatic transfer attempts.
	handOverPause = 10 * time.Second

	// A leader is slow if, in slowChecks consecutive checks, its log appends take at least slowAppend and at least
	// slowFactor times as long as another voter's. Leadership moves back only if the ratio of the two latencies
	// changes by slowFactor squared.
	slowAppend = 50 * time.Millisecond
	slowFactor = 4
	slowLooks  = 3

	// busyChecks replaces slowChecks if the other voter is slow too. Under a saturating load, the latencies of
	// identical drives can differ by slowFactor for several seconds.
	busyLooks = 60

	// stuckTimeouts is how many election timeouts an append may take before the disk counts as stuck. A leader
	// with a stuck disk stops sending heartbeats (see internal/link), so that another node is elected.
	stuckTimeouts = 5
)

// handOverIfBetter transfers leadership if this node is slow or low on space and a better voter has caught up.
func (r *Raft) handOverIfBetter(seats []seat) {
	self := slices.IndexFunc(seats, func(s seat) bool { return s.node == r.cfg.Node })
	if self < 0 {
		return
	}
	if to, _ := r.lead.better.look(seats, self); to < 0 || time.Since(r.lead.handedOver) < handOverPause {
		return
	}
	r.lead.handedOver = time.Now()
	to, why := r.lead.better.look(r.withoutWorseConnected(seats), self)
	if to < 0 {
		return
	}
	if err := r.takeStep(changeHandOver, seats[to]); err != nil {
		r.log.Warn("cannot transfer leadership to a better voter", "peer", seats[to].node, "because", why, "err", err)
		return
	}
	r.log.Warn("transferred leadership because this node's drive is slow or almost full", "peer", seats[to].node, "because", why)
}

// betterLeader decides whether another voter should lead instead of this node.
type betterLeader struct {
	slow int // the number of consecutive checks in which this node was slow
}

// choose returns the index of the voter that should lead instead of servers[self], and the reason. The index is -1
// if leadership should stay.
func (b *betterLeader) look(seats []seat, self int) (to int, why string) {
	own := seats[self]
	to = heirWithRoom(seats, self)
	if own.room != roomEnough {
		return to, "free space: " + own.room.String()
	}
	if to < 0 || seats[to].pace == 0 || own.pace < slowAppend || own.pace/slowFactor < seats[to].pace {
		b.slow = 0
		return -1, ""
	}
	if b.slow++; b.slow < slowLooks || seats[to].pace > slowAppend && b.slow < busyLooks {
		return -1, ""
	}
	return to, fmt.Sprintf("log appends take %s here and %s on the new leader", own.pace, seats[to].pace)
}

// bestCandidate returns the index of the best new leader, or -1 if there is none. It considers the other voters
// that have caught up and have enough free space. It prefers the lowest known append latency, and then the highest
// applied index.
func heirWithRoom(seats []seat, self int) (to int) {
	to = -1
	for i, s := range seats {
		if i == self || !s.votes || !s.caughtUp || s.hangs || s.room != roomEnough {
			continue
		}
		if to < 0 || s.servesBetterThan(seats[to]) {
			to = i
		}
	}
	return to
}

func (s seat) servesBetterThan(other seat) bool {
	switch {
	case s.pace == other.pace:
		return s.applied > other.applied
	case s.pace == 0, other.pace == 0:
		return other.pace == 0
	}
	return s.pace < other.pace
}

// ErrCannotLead reports that the requested node cannot become the leader. The error that wraps it gives the
// reason.
var ErrCannotLead = errors.New("cannot become the leader")

// HandOverTo transfers leadership to the given node, or to the best other voter if node is zero. It must be called
// on the leader, and returns when the transfer has finished. It does nothing if node is the leader itself.
func (r *Raft) HandOverTo(ctx context.Context, node layout.NodeID) error {
	ctx, cancel := r.bound(ctx)
	defer cancel()
	done, err := r.changeServers(ctx)
	if err != nil {
		return err
	}
	defer done()
	seats, err := r.seats(ctx)
	if err != nil {
		return err
	}
	self := slices.IndexFunc(seats, func(s seat) bool { return s.node == r.cfg.Node })
	if r.raft.State() != raft.Leader || self < 0 {
		return fmt.Errorf("%w: %w", ErrUnavailable, errNotLeader)
	}
	to, obstacle := chosenHeir(seats, self, node)
	if obstacle != "" {
		return fmt.Errorf("%w: %s", ErrCannotLead, obstacle)
	}
	if to == self {
		return nil
	}
	if err := r.transfer(ctx, seats[to]); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return nil
}

// chooseTransferTarget returns the index of the server that HandOverTo should transfer leadership to, or the
// reason why that server cannot lead.
func chosenHeir(seats []seat, self int, node layout.NodeID) (to int, obstacle string) {
	if node.IsZero() {
		if to = heirWithRoom(seats, self); to < 0 {
			obstacle = "no other voter is up to date and has enough free space"
		}
		return to, obstacle
	}
	switch to = slices.IndexFunc(seats, func(s seat) bool { return s.node == node }); {
	case to < 0 || !seats[to].votes:
		obstacle = "it is not a voter"
	case !seats[to].answers:
		obstacle = "it does not respond"
	case !seats[to].caughtUp || seats[to].hangs:
		obstacle = "it has not caught up"
	case seats[to].room != roomEnough && to != self:
		obstacle = "it has too little free space for the registry"
	}
	return to, obstacle
}

// transfer transfers leadership to a voter, which takes at most an election timeout.
//
// Raft first brings the voter's log up to date, and accepts no commands while it does. If a second transfer starts
// while the entries of a failed transfer are still in flight, Raft waits for them without a time limit. After a
// failure, transfer therefore records the last log index in r.lead.failedTransfers, and the voter is skipped until
// it has applied that index.
func (r *Raft) transfer(ctx context.Context, s seat) error {
	r.lead.transfers.Store(true)
	defer r.lead.transfers.Store(false)
	r.followUp()
	r.lead.transferredTerm.Store(r.raft.CurrentTerm())
	err := r.await(ctx, func() raft.Future { return r.raft.LeadershipTransferToServer(s.server.ID, s.server.Address) })
	if err == nil {
		return nil
	}
	r.lead.transferredTerm.Store(0)
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	if r.lead.hung == nil {
		r.lead.hung = make(map[raft.ServerID]uint64)
	}
	r.lead.hung[s.server.ID] = r.raft.LastIndex()
	return err
}

// transferBlocked reports whether a server with the given applied index must still be skipped because a transfer
// to it has failed.
func (r *Raft) hangs(id raft.ServerID, applied uint64) bool {
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	if applied < r.lead.hung[id] {
		return true
	}
	delete(r.lead.hung, id)
	return false
}

// slowness returns the latency that this node reports to the leader. That is the latency of its log appends or, if
// the process stalls repeatedly and for longer, the length of those stalls. Both delay writes in the same way.
func (r *Raft) slowness() time.Duration { return max(r.pace.now(), r.patience.slow()) }

// stuck reports whether the current log append has taken so long that the disk counts as stuck.
func (r *Raft) stuck() bool {
	return r.pace.stuck(r.stretch(stuckTimeouts*r.cfg.HeartbeatTimeout, stuckAppends))
}
