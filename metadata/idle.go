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

// Registry time is a monotonic clock that the leader records in each log entry. When there are no commands, the
// leader normally records it once per Config.TickInterval with an empty entry, called a tick. This file decides
// when to tick.

const (
	// expiryTicks is the factor by which the leader ticks more often while expired rows (key-value pairs of the
	// state machine) remain to be deleted. One log entry deletes at most 576 rows. With the default TickInterval,
	// a cluster without other writes would delete only 58 rows a second. The faster ticks raise that to about
	// 5,000.
	expiryTicks = 100

	// maxIdleLag is how far the registry time in the log of an idle single node may be behind the current registry
	// time (see Raft.clock). If it is further behind, a write first requests a tick and waits for it.
	maxIdleLag layout.RegistryTime = 60 * 1000 // milliseconds

	// spinUpTimeout limits the wait for the first tick after an idle period, when the drive may have to spin up.
	spinUpTimeout = 30 * time.Second
)

// idleness lets the only member of a registry stop ticking while nothing changes, so that its drive can sleep. See
// DESIGN.md, "An idle single node".
type idleness struct {
	// after is the value of Raft.Changes at the last periodic tick, whether that tick was written or skipped. The
	// registry is idle only while Raft.Changes still returns this value. recordIdleTime sets it to 0 to end the
	// idle state.
	after  atomic.Uint64
	wake   chan struct{}             // signals that a tick is needed now
	waking atomic.Pointer[time.Time] // when a write began to wait for the tick requested through wake; nil after that tick

	topology uint64 // the topology version at the last periodic tick; used only by tickUnlessIdle
}

// leadsAlone reports whether this node is the only member and is ready to act as the leader.
func (r *Raft) leadsAlone() bool {
	_, leads := r.leads()
	return leads && len(r.servers()) == 1
}

// Idle reports whether this node is the only member and has stopped ticking, because no commands have been applied
// recently. Periodic background work should then avoid accessing the drives, so that they can sleep.
func (r *Raft) Idle() bool {
	return r.idle.after.Load() == r.Changes() && !r.fsm.expiring.Load() && r.leadsAlone()
}

// RunningTime returns the registry time of the last applied entry (Now), plus any time that an idle registry has
// not recorded in the log yet. Use it to check whether a period has passed. The value can decrease after a crash,
// because the unrecorded time is then lost. For the start time of an upload attempt, use AttemptTime instead.
func (r *Raft) RunningTime() layout.RegistryTime {
	if r.leadsAlone() {
		return max(r.Now(), r.clock())
	}
	return r.Now()
}

// AttemptTime returns the start time for a new attempt to upload a part. It is like Now, but first makes an idle
// registry record the current time. With an outdated start time, the attempt could count as expired when it is
// committed.
func (r *Raft) AttemptTime() layout.RegistryTime {
	r.wakeUp(r.ctx)
	return r.Now()
}

// wakeUp makes an idle registry write a tick if the registry time in its log is more than maxIdleLag behind, and
// waits until the tick is applied. It ignores failures. Callers are about to write to the registry, and that write
// will fail for the same reason and report it.
func (r *Raft) wakeUp(ctx context.Context) { r.recordIdleTime(ctx, maxIdleLag) }

// recordIdleTime requests a tick and waits for it. It does so only if this node is the only member, and the
// registry time in the log is more than lag behind the leader's clock.
func (r *Raft) recordIdleTime(ctx context.Context, lag layout.RegistryTime) {
	applied := r.fsm.applied.load()
	if r.clock() <= r.Now()+lag || !r.leadsAlone() || r.space.now() == spaceNone {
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

// tickUnlessIdle is called once per TickInterval. It calls advanceTime and returns its result, unless the registry
// is idle.
//
// Even on a single node, one tick follows every change of the topology (nodes, drives and placement groups). When
// a part is committed, a chunk does not count toward the write quorum if its slot moved at or after the start time
// of the upload attempt. Without the tick, registry time would stay at the time of the last move, and new attempts
// would get that same time as their start time.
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

// driveIsPresent reports whether the registry's file system still appears to work, without waking a sleeping
// drive. It opens a file. The kernel normally serves that from its cache, but returns an error if it has shut the
// file system down. If the open fails, tickUnlessIdle writes a tick even in an idle registry, to find out whether
// the log can still be written.
func (r *Raft) driveIsPresent() bool {
	f, err := r.cfg.fs.Open(filepath.Join(r.cfg.Dir, journal.VoteName))
	return err == nil && f.Close() == nil
}

// advanceTime proposes a tick if this node leads. If expired rows remain to be deleted, it returns a channel that
// fires when the next tick is due, which is sooner than usual (see expiryTicks). Otherwise it returns nil.
func (r *Raft) advanceTime() <-chan time.Time {
	if _, ok := r.leads(); !ok {
		return nil
	}
	if _, err := r.proposeBatch(txn.CommandBatch{Time: r.clock()}); err != nil || !r.fsm.expiring.Load() {
		return nil // after an error, wait for the next regular tick
	}
	return time.After(r.cfg.TickInterval / expiryTicks)
}
