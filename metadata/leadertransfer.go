package metadata

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
)

// This file transfers leadership, at an operator's request or automatically. Leadership moves away from a node
// that is low on free space, or whose disk is much slower than another voter's. A slow disk matters most on the
// leader: every write waits for the leader's disk, but a commit need not wait for the slowest followers.

const (
	// handOverPause is the minimum time between two automatic transfer attempts.
	handOverPause = 10 * time.Second

	// A leader is slow if, in slowChecks consecutive checks, its log appends take at least slowAppend and at least
	// slowFactor times as long as another voter's. Leadership moves back only if the new leader in turn becomes
	// that much slower, so small changes in latency do not move it back and forth. Only checks with a new append
	// count, so the last check shares no sample with those that came before the first.
	slowAppend = 50 * time.Millisecond
	slowFactor = 4
	slowChecks = latencySamples
	// stallChecks replaces slowChecks if the process stalls repeatedly, because counting its stalls has already taken time.
	stallChecks = 3

	// If the other voter's appends also take longer than slowAppend, or this node is overloaded, it must be slow in busyChecks
	// consecutive checks instead of slowChecks. Both drives may then simply be overloaded, and the latencies of
	// identical overloaded drives can differ by slowFactor for several seconds.
	busyChecks = 60

	// stuckTimeouts is how many election timeouts an append may take before the disk counts as stuck. A leader
	// with a stuck disk stops sending heartbeats (see internal/link), so that another node is elected.
	stuckTimeouts = 5
)

// handOverIfBetter transfers leadership if this node is slow or low on space and a better voter has caught up.
func (r *Raft) handOverIfBetter(servers []serverState) {
	self := slices.IndexFunc(servers, func(s serverState) bool { return s.ID == r.cfg.Node })
	if self < 0 {
		return
	}
	r.lead.better.observe(r.latency.count(), r.adaptive.slow() > 0, r.busy())
	if to, _ := r.lead.better.choose(servers, self); to < 0 || time.Since(r.lead.handedOver) < handOverPause {
		return
	}
	r.lead.handedOver = time.Now()
	to, why := r.lead.better.choose(r.withoutWorseConnected(servers), self)
	if to < 0 {
		return
	}
	if err := r.takeStep(safety.StepHandOver, servers[to]); err != nil {
		r.log.Warn("cannot transfer leadership to a better voter", "peer", servers[to].ID, "because", why, "err", err)
		return
	}
	r.log.Warn("transferred leadership because this node's drive is slow or almost full", "peer", servers[to].ID, "because", why)
	r.cfg.SteppedDown(why)
	r.lead.better = betterLeader{}
}

// betterLeader decides whether another voter should lead instead of this node.
type betterLeader struct {
	slow int // the number of consecutive checks in which this node was slow

	appends int  // the total at the last check
	stale   bool // this node's latency has not been measured since the previous check
	stalls  bool // its process stalls repeatedly, which is lasting evidence by itself
	busy    bool // this node has been overloaded since it became slow
}

// observe begins a check. stalls says that the process stalls repeatedly, which shows without any append.
func (b *betterLeader) observe(appends int, stalls, busy bool) {
	b.stale = appends == b.appends && !stalls
	b.appends, b.stalls = appends, stalls
	b.busy = busy || b.busy && b.slow > 0
}

// choose returns the position in servers of the voter that should lead instead of servers[self], and the reason.
// The position is -1 if leadership should stay.
func (b *betterLeader) choose(servers []serverState, self int) (to int, why string) {
	own := servers[self]
	to = bestCandidate(servers, self)
	if own.freeSpace != spaceEnough {
		return to, "free space: " + own.freeSpace.String()
	}
	if to < 0 || servers[to].latency == 0 || own.latency < slowAppend || own.latency/slowFactor < servers[to].latency {
		b.slow = 0
		return -1, ""
	}
	if !b.stale {
		b.slow++
	}
	if b.slow < b.checksNeeded(servers[to]) {
		return -1, ""
	}
	return to, fmt.Sprintf("log appends take %s here and %s on the new leader", own.latency, servers[to].latency)
}

func (b *betterLeader) checksNeeded(candidate serverState) int {
	switch {
	case b.busy || candidate.latency > slowAppend:
		return busyChecks
	case b.stalls:
		return stallChecks
	}
	return slowChecks
}

// bestCandidate returns the position in servers of the best new leader, or -1 if there is none. It considers the
// other voters that have caught up and have enough free space. It prefers the lowest known append latency, and
// then the highest applied index.
func bestCandidate(servers []serverState, self int) (to int) {
	to = -1
	for i, s := range servers {
		if i == self || !s.Voter || !s.CaughtUp || s.CannotLead || s.freeSpace != spaceEnough {
			continue
		}
		if to < 0 || s.servesBetterThan(servers[to]) {
			to = i
		}
	}
	return to
}

func (s serverState) servesBetterThan(other serverState) bool {
	switch {
	case s.latency == other.latency:
		return s.Applied > other.Applied
	case s.latency == 0, other.latency == 0:
		return other.latency == 0
	}
	return s.latency < other.latency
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
	servers, err := r.serverStates(ctx)
	if err != nil {
		return err
	}
	self := slices.IndexFunc(servers, func(s serverState) bool { return s.ID == r.cfg.Node })
	if r.raft.State() != raft.Leader || self < 0 {
		return fmt.Errorf("%w: %w", ErrUnavailable, errNotLeader)
	}
	to, obstacle := chooseTransferTarget(servers, self, node)
	if obstacle != "" {
		return fmt.Errorf("%w: %s", ErrCannotLead, obstacle)
	}
	if to == self {
		return nil
	}
	if err := r.transfer(ctx, servers[to]); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return nil
}

// chooseTransferTarget returns the position in servers of the server that HandOverTo should transfer leadership
// to. If the transfer is not possible, obstacle gives the reason.
func chooseTransferTarget(servers []serverState, self int, node layout.NodeID) (to int, obstacle string) {
	if node.IsZero() {
		if to = bestCandidate(servers, self); to < 0 {
			obstacle = "no other voter is up to date and has enough free space"
		}
		return to, obstacle
	}
	switch to = slices.IndexFunc(servers, func(s serverState) bool { return s.ID == node }); {
	case to < 0 || !servers[to].Voter:
		obstacle = "it is not a voter"
	case !servers[to].Online:
		obstacle = "it does not respond"
	case !servers[to].CaughtUp || servers[to].CannotLead:
		obstacle = "it has not caught up"
	case servers[to].freeSpace != spaceEnough && to != self:
		obstacle = "it has too little free space for the registry"
	}
	return to, obstacle
}

// transfer transfers leadership to a voter. Raft gives up on a transfer after one election timeout.
//
// Raft first sends the voter any entries that it lacks, and accepts no commands while it does. Those entries may
// still be in flight after a transfer has failed. A second transfer to the same voter would then wait for them
// without a time limit. After a failure, transfer therefore records the last log index in r.lead.failedTransfers,
// and the voter is not chosen again until it has applied that index.
func (r *Raft) transfer(ctx context.Context, s serverState) error {
	r.lead.transfers.Store(true)
	defer r.lead.transfers.Store(false)
	r.reloadTimeouts()
	r.lead.transferredTerm.Store(r.raft.CurrentTerm())
	err := r.await(ctx, func() raft.Future { return r.raft.LeadershipTransferToServer(s.server.ID, s.server.Address) })
	if err == nil {
		return nil
	}
	r.lead.transferredTerm.Store(0)
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	if r.lead.failedTransfers == nil {
		r.lead.failedTransfers = make(map[raft.ServerID]uint64)
	}
	r.lead.failedTransfers[s.server.ID] = r.raft.LastIndex()
	return err
}

// transferBlocked reports whether a server with the given applied index must still be skipped because a transfer
// to it has failed.
func (r *Raft) transferBlocked(id raft.ServerID, applied uint64) bool {
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	if applied < r.lead.failedTransfers[id] {
		return true
	}
	delete(r.lead.failedTransfers, id)
	return false
}

// slowness returns the latency that this node reports to the leader. That is normally the latency of its log
// appends. A stall of the whole process delays writes just as a slow append does. If the process has stalled
// repeatedly, slowness therefore returns the duration of a recent stall (see adaptiveTimeout.slow), if that is
// longer than the append latency.
func (r *Raft) slowness() time.Duration { return max(r.latency.now(), r.adaptive.slow()) }

// stuck reports whether the current log append has taken so long that the disk counts as stuck.
func (r *Raft) stuck() bool {
	return r.latency.stuck(r.stuckAfter()) && !r.waitsForBusyDrive(r.latency.running())
}

func (r *Raft) stuckAfter() time.Duration {
	return r.stretch(stuckTimeouts*r.cfg.HeartbeatTimeout, stuckAppends)
}
