package metadata

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/journal"
)

const (
	// expiryTicks is how many times faster the leader ticks while expired rows are left. One entry
	// deletes at most 576, so by default an idle cluster deletes about 5,000 a second instead of 58.
	expiryTicks = 100

	// maxIdleLag is how far the recorded time may lag before a write has to wake the registry.
	maxIdleLag layout.RegistryTime = 60 * 1000 // milliseconds

	// spinUpTimeout limits the wait for the first log entry on a drive that may be asleep.
	spinUpTimeout = 30 * time.Second
)

// idleness lets the only member of a registry stop recording time, so that its drive can sleep.
// See DESIGN.md, "An idle single node".
type idleness struct {
	after  atomic.Uint64             // the value of Changes at the last regular tick, even a skipped one; 0: none
	wake   chan struct{}             // has a token when a tick is needed now
	waking atomic.Pointer[time.Time] // since when a write has waited for that tick, or nil

	topology uint64 // the version that a tick has followed; only tickUnlessIdle uses it
}

// leadsAlone reports whether this node is the ready leader and the only member.
func (r *Raft) leadsAlone() bool {
	_, leads := r.leads()
	return leads && len(r.servers()) == 1
}

// Idle reports whether this node is the only member, and has stopped writing because nothing
// changes. Periodic work should then leave the drives alone.
func (r *Raft) Idle() bool {
	return r.idle.after.Load() == r.Changes() && !r.fsm.expiring.Load() && r.leadsAlone()
}

// RunningTime is Now plus the time that an idle registry has not recorded. Use it to tell whether
// a period has passed. It goes back after a crash, so an attempt must not begin with it.
func (r *Raft) RunningTime() layout.RegistryTime {
	if r.leadsAlone() {
		return max(r.Now(), r.clock())
	}
	return r.Now()
}

// AttemptTime is Now for a new attempt. It first wakes an idle registry, whose last recorded time
// could be too old to commit with.
func (r *Raft) AttemptTime() layout.RegistryTime {
	r.wakeUp(r.ctx)
	return r.Now()
}

// wakeUp records the time that has passed while the registry was idle, and waits for that. If
// it fails, the write that follows reports the cause.
func (r *Raft) wakeUp(ctx context.Context) { r.recordIdleTime(ctx, maxIdleLag) }

// recordIdleTime does nothing unless the recorded time is more than lag behind.
func (r *Raft) recordIdleTime(ctx context.Context, lag layout.RegistryTime) {
	applied := r.fsm.applied.load()
	if r.clock() <= r.Now()+lag || !r.leadsAlone() || r.space.now() == roomNone {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, spinUpTimeout)
	defer cancel()
	r.learnLeader()
	r.lead.mu.Lock()
	leading := r.lead.known.ctx
	r.lead.mu.Unlock()
	defer context.AfterFunc(leading, cancel)()
	r.idle.waking.CompareAndSwap(nil, new(time.Now()))
	r.idle.after.Store(0)
	tick.Wake(r.idle.wake)
	if r.fsm.applied.wait(ctx, applied+1) == nil {
		r.idle.waking.Store(nil)
	}
}

// Waking reports whether the first write after an idle period is waiting for a drive to spin up.
func (r *Raft) Waking() bool {
	since := r.idle.waking.Load()
	return since != nil && time.Since(*since) < spinUpTimeout
}

// tickUnlessIdle is the regular advanceTime. Even on a single node, one tick follows every change
// of the topology, so that new attempts begin later than any slot move.
func (r *Raft) tickUnlessIdle() <-chan time.Time {
	changes := r.Changes()
	_, topology := r.LocalTopology()
	if r.leadsAlone() && topology == r.idle.topology && !r.fsm.expiring.Load() && r.driveIsPresent() {
		r.idle.after.Store(changes)
		return nil
	}
	before := r.Now()
	again := r.advanceTime()
	if r.Now() > before {
		r.idle.waking.Store(nil)
		r.idle.topology = topology
		r.idle.after.Store(changes)
	}
	return again
}

// driveIsPresent opens a file, which the kernel does from its cache unless the file system has
// been shut down. If that fails, the next tick finds out whether the log can still be written.
func (r *Raft) driveIsPresent() bool {
	f, err := r.cfg.fs.Open(filepath.Join(r.cfg.Dir, journal.VoteName))
	return err == nil && f.Close() == nil
}

// advanceTime records registry time, if this node leads. It returns a timer for an early tick, or nil.
func (r *Raft) advanceTime() <-chan time.Time {
	if _, ok := r.leads(); !ok {
		return nil
	}
	if _, err := r.proposePack(txn.Pack{Time: r.clock()}); err != nil || !r.fsm.expiring.Load() {
		return nil // after an error, the next regular tick will do as well
	}
	return time.After(r.cfg.TickInterval / expiryTicks)
}
