package metadata

import (
	"context"
	"time"
)

const (
	// maxStretch is the largest factor by which a slow drive extends a timeout.
	maxStretch = 6

	// commitAppends is how many appends a command may have to wait for: those of the leader and a
	// follower, for its own batch and for those ahead of it on both nodes.
	commitAppends = 10

	// stuckAppends is how many times longer than recent ones an append must take to count as stuck.
	stuckAppends = 4
)

// stretch extends a timeout so that it covers a number of appends on this node's drive.
func (r *Raft) stretch(timeout time.Duration, appends int) time.Duration {
	return min(max(timeout, time.Duration(appends)*r.pace.slowest()), maxStretch*timeout)
}

// driveTimeout is how long an operation waits for the log or the rows. A single node allows time
// for a sleeping drive to spin up, because no other node could serve the request.
func (r *Raft) driveTimeout() time.Duration {
	if _, ok := r.leads(); ok && r.isOnlyServer() {
		return maxStretch * r.cfg.Timeout
	}
	return r.stretch(r.cfg.Timeout, commitAppends)
}

func (r *Raft) busy() bool { return r.cfg.Busy != nil && r.cfg.Busy() }

// getsMoreTime reports whether an operation that began then and has timed out should go on, because
// load may be the only cause.
func (r *Raft) getsMoreTime(ctx context.Context, began time.Time) bool {
	took := time.Since(began)
	return ctx.Err() == nil && r.ctx.Err() == nil && took >= r.cfg.Timeout && took < maxStretch*r.cfg.Timeout && r.busy()
}
