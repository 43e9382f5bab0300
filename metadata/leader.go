package metadata

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

var errNotLeader = errors.New("not the leader")

// ErrNoLeader comes with ErrUnavailable if this node knew no leader when it gave up.
var ErrNoLeader = errors.New("no leader known")

// leadership holds this node's state as a leader, and its knowledge of the current leader.
type leadership struct {
	// readyTerm is the last term in which this node became ready as the leader. A new leader proposes an empty
	// batch of commands, and is ready once it has applied that batch. Only then does it know the commit index and
	// the registry time (see Raft.clock) that earlier leaders reached. Until it is ready, it rejects commands and
	// linearizable reads.
	readyTerm atomic.Uint64

	// recent is the index that this node had applied a short time ago: at least one Config.MembersInterval, and at
	// most two. A member that has reached that index counts as caught up. The current index would be too strict,
	// because under load every follower is a few entries behind.
	recent atomic.Uint64

	// transferredTerm is the last term in which this node transferred leadership, or began to. A failed transfer
	// resets it to 0.
	transferredTerm atomic.Uint64

	transfers atomic.Bool // a leadership transfer is in progress
	reloading sync.Mutex  // serializes reloadTimeouts
	full      atomic.Bool // true while this leader refuses commands that grow the registry; see updateFull
	// when this node last tried to transfer leadership to a faster voter or one with more space; used only by
	// reconcileMembers
	handedOver time.Time
	better     betterLeader
	allWell    bool // all members were healthy at the last check of reconcileMembers
	secondCopy secondCopy

	resignation   resignation
	plansTransfer atomic.Bool // watchConnectivity has found a better connected voter, and is confirming that

	changing chan struct{} // a lock for changes of the Raft configuration; see changeServers
	deposed  chan uint64   // after this node has stepped down, tells campaignWhenDeposed the term that it led

	mu    sync.Mutex
	base  layout.RegistryTime // the registry time when this leader became ready
	since time.Duration       // the value of Config.elapsed at that moment
	known knownLeader
	// for each server to which a leadership transfer failed, the index that it must apply before the next try; see
	// transfer
	failedTransfers map[raft.ServerID]uint64
}

// knownLeader is the server that this node believes to be the leader. ctx is cancelled when this node learns of
// another leader or of none, which cancels all calls to the previous leader. A frozen leader therefore delays
// callers only until the next election, not until their calls time out.
type knownLeader struct {
	server codec.Server // zero if no leader is known
	ctx    context.Context
	cancel context.CancelFunc
	since  time.Time // when this node learned of the leader, or lost the previous one

	failsSince time.Time // every call to the leader has failed since this time; zero if the last call succeeded
	cutOff     bool      // the calls have been failing for at least cutOffAfter
}

// leads returns the current term, and reports whether this node is its leader and is ready (see readyTerm).
func (r *Raft) leads() (term uint64, ok bool) {
	term = r.raft.CurrentTerm()
	return term, r.raft.State() == raft.Leader && r.lead.readyTerm.Load() == term
}

// whileLeading calls the given function once per interval while this node is a ready leader, until the registry
// closes.
func (r *Raft) whileLeading(interval time.Duration, pass func()) {
	ready := func() bool {
		_, ok := r.leads()
		return ok
	}
	tick.WhileLeading(r.ctx, interval, ready, func(context.Context) { pass() })
}

// clock returns the current registry time on the leader. Registry time is a monotonic cluster-wide clock: each
// leader continues from the last time in the log, and adds the time that has elapsed locally.
func (r *Raft) clock() layout.RegistryTime {
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	// If the local clock goes backwards, the negative difference must not wrap around. Registry time would jump
	// far ahead, and every deadline would have passed permanently.
	return r.lead.base + layout.RegistryTime(max(0, r.cfg.elapsed()-r.lead.since).Milliseconds())
}

// leadWhileElected calls becomeReady whenever this node is elected. While the node leads, it also appends empty
// entries (ticks) that advance registry time.
func (r *Raft) leadWhileElected() {
	ticker := time.NewTicker(r.cfg.TickInterval)
	defer ticker.Stop()
	var retry <-chan time.Time // set while this node leads but is not ready
	var again <-chan time.Time // fires for an early tick; set while expired rows remain, because each tick deletes only some of them
	for {
		if _, ready := r.leads(); !ready && r.raft.State() == raft.Leader {
			retry = time.After(r.cfg.HeartbeatTimeout)
		}
		select {
		case <-r.ctx.Done():
			return
		case <-r.raft.LeaderCh(): // the channel may drop changes, so ignore its value; becomeReady checks whether this node leads
			r.adaptive.wakeNow()
			r.becomeReady()
		case <-retry:
			r.becomeReady()
		case <-ticker.C:
			again = r.tickUnlessIdle()
		case <-r.idle.wake:
			again = r.advanceTime()
		case <-again:
			again = r.advanceTime()
		}
	}
}

// spreadCommits tells all servers about each commit within Config.CommitTimeout. That matters only on an idle
// cluster, because under load the next entries carry the commit index.
func (r *Raft) spreadCommits() {
	for index := uint64(0); r.fsm.applied.wait(r.ctx, index+1) == nil; {
		index = r.fsm.applied.load()
		_ = tick.Sleep(r.ctx, r.cfg.CommitTimeout)
		if _, ok := r.leads(); !ok {
			continue
		}
		for _, s := range r.servers() {
			if s.ID != r.self.ID() {
				r.transport.TellCommit(s.ID, index)
			}
		}
	}
}

func (r *Raft) becomeReady() {
	term, ready := r.leads()
	if ready || r.raft.State() != raft.Leader {
		return
	}
	if _, err := r.proposeBatch(txn.CommandBatch{}); err != nil || r.raft.CurrentTerm() != term {
		return
	}
	r.lead.mu.Lock()
	r.lead.base, r.lead.since = r.Now(), r.cfg.elapsed()
	r.lead.mu.Unlock()
	r.lead.readyTerm.Store(term)
	r.wakeMirrorWorker()
	r.log.Info("this node is now the registry leader", "term", term, "index", r.fsm.applied.load())
}

// watchLeader keeps r.lead.known up to date.
func (r *Raft) watchLeader() {
	changes := make(chan raft.Observation, 16) // dropped observations are harmless, because learnLeader reads the current state
	observer := raft.NewObserver(changes, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	r.raft.RegisterObserver(observer)
	defer r.raft.DeregisterObserver(observer)
	for {
		r.learnLeader()
		select {
		case <-changes:
		case <-r.ctx.Done():
			return
		}
	}
}

func (r *Raft) learnLeader() {
	_, id := r.raft.LeaderWithID()
	leader := codec.ServerOf(id)
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	if r.lead.known.ctx != nil && r.lead.known.server == leader {
		return
	}
	if r.lead.known.cancel != nil {
		r.lead.known.cancel()
	}
	ctx, cancel := context.WithCancel(r.ctx)
	r.lead.known = knownLeader{server: leader, ctx: ctx, cancel: cancel, since: time.Now()}
}

// otherLeader returns the leader, or an error if the leader is unknown or is this node. The returned context is
// for one call to the leader, and ends when the leader changes or the call times out. The timeout is callTimeout,
// or longer if this node's drive is slow or the node is overloaded.
func (r *Raft) otherLeader() (codec.Server, context.Context, context.CancelFunc, error) {
	r.learnLeader()
	r.lead.mu.Lock()
	known := r.lead.known
	r.lead.mu.Unlock()
	switch known.server {
	case codec.Server{}:
		return codec.Server{}, nil, nil, ErrNoLeader
	case r.self:
		return codec.Server{}, nil, nil, errNotLeader // this node has become the leader; the caller retries locally
	}
	timeout := r.stretch(callTimeout, commitAppends)
	ctx, cancel := context.WithTimeout(known.ctx, r.allowForLoad(timeout))
	return known.server, ctx, cancel, nil
}
