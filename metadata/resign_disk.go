package metadata

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// resignFactor is how many times faster than the leader a majority must append before the leader resigns. A
// smaller difference is left to handOverIfBetter, which takes longer but needs no election timeout.
const resignFactor = slowFactor * slowFactor

// resignAppends is how many consecutive very slow appends show a lasting fault. One pause of the drive can spoil two, so
// the leader waits longer if there are fewer. It cannot wait for a third, because requests may time out first.
const resignAppends = 3

// watchLeaderDisk resigns if this node's disk holds up the registry, and the disks of a majority would not.
func (r *Raft) watchLeaderDisk() {
	tick.WhileLeading(r.ctx, r.cfg.MembersInterval, r.Leads, func(context.Context) {
		term := r.raft.CurrentTerm()
		if voters, _ := r.otherVoters(); r.resigned() || !r.canElect(voters) {
			return
		}
		// The transport is silent already. A short silence costs no election, so wait until the others must have begun one.
		if r.stuck() && r.latency.running() > r.stuckAfter()+2*r.adaptive.now() {
			r.resign(term, "a write to the registry's log is stuck; check the drive of data_dir")
			return
		}
		r.resignIfAppendsAreSlow(term)
		r.resignIfApplyIsStuck(term)
	})
}

// leaderDiskTimeout is how long the leader's disk may hold up the registry.
func (r *Raft) leaderDiskTimeout() time.Duration {
	return max(callTimeout, stuckTimeouts*r.cfg.HeartbeatTimeout)
}

// resignIfAppendsAreSlow leaves a busy drive to handOverIfBetter, because the queues of equal drives differ widely.
func (r *Raft) resignIfAppendsAreSlow(term uint64) {
	run := r.latency.slowRun()
	lasting := 2 * r.leaderDiskTimeout()
	// An overloaded leader cannot wait any longer than this, because requests on nodes without that load would time out.
	if run.appends < resignAppends || r.busy() {
		lasting += r.leaderDiskTimeout()
	}
	if run.took < lasting || r.driveBusy() {
		return
	}
	applied := r.fsm.applied.load()
	faster := r.votersThatReport(func(a response) bool { return a.index >= applied && a.latency <= run.mean()/resignFactor })
	if r.canElect(faster) {
		r.resign(term, fmt.Sprintf("writes to the registry's log take %s, much longer than on other voters; check the drive of data_dir",
			run.mean().Round(time.Millisecond)))
	}
}

// resignIfApplyIsStuck covers a disk that hangs while committed entries are applied. Further commands wait for
// those entries, so no append begins that could be found stuck.
func (r *Raft) resignIfApplyIsStuck(term uint64) {
	applied := r.fsm.applied.load()
	advances := func(within time.Duration) bool {
		ctx, cancel := context.WithTimeout(r.ctx, within)
		defer cancel()
		return r.fsm.applied.wait(ctx, applied+1) == nil
	}
	if r.raft.CommitIndex() <= applied || advances(r.cfg.HeartbeatTimeout) {
		return
	}
	// Start counting only once the others are ahead, because an expensive command is slow on every node.
	ahead := r.votersThatReport(func(a response) bool { return a.index > applied })
	began := time.Now()
	if !r.canElect(ahead) || advances(r.stretch(max(r.leaderDiskTimeout(), 2*r.adaptive.now()), stuckAppends)) {
		return
	}
	for r.waitsForBusyDrive(time.Since(began)) && r.ctx.Err() == nil {
		if advances(r.cfg.HeartbeatTimeout) {
			return
		}
	}
	if r.ctx.Err() == nil {
		r.resign(term, "this node cannot apply registry changes that other voters have applied; check the drive of data_dir")
	}
}

// votersThatReport returns the other voters that have free space and whose response to a term request satisfies
// ok. Unlike serverStates, it does not read from this node's disk.
func (r *Raft) votersThatReport(ok func(response) bool) []codec.Server {
	voters, _ := r.otherVoters()
	return selectServers(voters, func(voter codec.Server) bool {
		a, err := r.termRounds(voter).join(r.ctx)
		return err == nil && a.freeSpace == spaceEnough && ok(a)
	})
}
