package metadata

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// maxStretch is the largest factor by which a timeout is extended when the drive is slow or the node is
	// overloaded.
	maxStretch = 6

	// commitAppends is how many log appends a command may have to wait for. It covers the appends on the leader
	// and on a follower, for the command's own batch and for the batches queued before it.
	commitAppends = 10

	// stuckAppends is used to detect a stuck disk (see Raft.stuck). On a slow disk, an append may take this many
	// times as long as the slowest recent append before the disk counts as stuck.
	stuckAppends = 4
)

// stretch extends a timeout to cover the given number of log appends, each as slow as the slowest recent one. The
// result is at most maxStretch times timeout.
func (r *Raft) stretch(timeout time.Duration, appends int) time.Duration {
	return min(max(timeout, time.Duration(appends)*r.latency.slowest()), maxStretch*timeout)
}

// driveTimeout returns how long an operation waits for a command to be committed or applied. In a single-node
// cluster, it includes time for a sleeping drive to spin up, because no other node could serve the request.
func (r *Raft) driveTimeout() time.Duration {
	if _, ok := r.leads(); ok && r.isOnlyServer() {
		return maxStretch * r.cfg.Timeout
	}
	return r.stretch(r.cfg.Timeout, commitAppends)
}

func (r *Raft) busy() bool { return r.cfg.Busy != nil && r.cfg.Busy() || r.driveBusy() }

func (r *Raft) driveBusy() bool { return r.cfg.DriveBusy != nil && r.cfg.DriveBusy() }

// Overloaded reports whether load may be the only reason why the registry is slow. The node must be overloaded (see
// Config.Busy), have caught up since it started, know a leader, and have a drive that is not stuck.
func (r *Raft) Overloaded() bool {
	_, leader := r.raft.LeaderWithID()
	return r.busy() && r.synced.Load() != 0 && leader != "" && !r.stuck()
}

// allowForLoad extends the timeout of one attempt if the node is overloaded. Otherwise every attempt might end just
// before its result arrives, and each retry would add to the load.
func (r *Raft) allowForLoad(timeout time.Duration) time.Duration {
	if r.busy() {
		return max(timeout, maxStretch*r.cfg.Timeout)
	}
	return timeout
}

// tolerates is like adaptiveTimeout.tolerates. An overloaded leader allows a silence of Config.Timeout, because load can
// begin before any delay has been measured. If the members do not hear it either, they elect another as early as always.
func (r *Raft) tolerates(member raft.ServerID, term uint64) bool {
	silent, ever := r.adaptive.silent(member, term)
	return r.adaptive.tolerates(member, term) || ever && silent < r.cfg.Timeout && r.busy()
}

// waitsForBusyDrive reports whether the queue of a working drive explains a wait. That ends when requests time out.
func (r *Raft) waitsForBusyDrive(waited time.Duration) bool {
	return waited < maxStretch*r.cfg.Timeout && r.driveBusy()
}

// getsMoreTime reports whether an operation that has timed out should be retried, given its start time. The
// operation should be retried if the node is overloaded (see Config.Busy), because the load may be the only cause
// of the timeout. Retries end after maxStretch times Config.Timeout. It is also retried once if a new leader
// may be about to serve it.
func (r *Raft) getsMoreTime(ctx context.Context, began time.Time) bool {
	took := time.Since(began)
	if ctx.Err() != nil || r.ctx.Err() != nil || took < r.cfg.Timeout {
		return false
	}
	return took < maxStretch*r.cfg.Timeout && r.busy() || took < 2*r.cfg.Timeout && r.expectsNewLeader()
}

// expectsNewLeader reports, after an operation has timed out, whether the leader has just changed or may be about
// to resign. It is false on a node that has had no leader for a while, which has probably lost its quorum.
func (r *Raft) expectsNewLeader() bool {
	if voters, _ := r.otherVoters(); !r.canElect(voters) {
		return false
	}
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	known := r.lead.known
	follows := !known.server.Node.IsZero() && known.server != r.self
	return follows || time.Since(known.since) < r.cfg.Timeout/2
}
