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

var (
	errNotLeader = errors.New("not the leader")
	errNoLeader  = errors.New("no leader known")
)

// leadership is what a node knows about leading: whether it may, and who does.
type leadership struct {
	// readyTerm is the term in which this node applied a fence of its own. Only
	// then does it know the true commit index and the registry time of its
	// predecessors; before, it takes neither commands nor read indexes.
	readyTerm atomic.Uint64

	// recent is what this node had applied one or two MembersIntervals ago.
	// Whoever has that has caught up: under load everybody is a few entries
	// behind.
	recent atomic.Uint64

	// transferredTerm is the last term that this node ended, or is ending, with a transfer.
	transferredTerm atomic.Uint64

	transfers  atomic.Bool // it is handing over
	reloading  sync.Mutex  // held by followUp
	full       atomic.Bool // nothing that grows the registry is taken; see noteRoom
	handedOver time.Time   // when this node last tried; of tendMembers alone
	better     betterLeader
	allWell    bool // with the members, when tendMembers last looked
	elsewhere  elsewhere

	changing chan struct{} // has room for one: who changes Raft's configuration
	deposed  chan uint64   // a term that this node led in, after it stepped down

	mu    sync.Mutex
	base  layout.RegistryTime // registry time when the fence was applied
	since time.Duration       // reading of the monotonic clock then
	known knownLeader
	hung  map[raft.ServerID]uint64 // see transfer
}

// knownLeader is who this node believes leads. Its context ends when the
// belief does, and with it every call to that leader: a frozen leader costs one
// election, not the time-out of a call.
type knownLeader struct {
	server codec.Server // zero: none
	ctx    context.Context
	cancel context.CancelFunc

	failsSince time.Time // every call to it has failed since then; zero: the last one did not
	cutOff     bool      // for cutOffAfter or longer
}

// leads reports whether this node may act as leader of term.
func (r *Raft) leads() (term uint64, ok bool) {
	term = r.raft.CurrentTerm()
	return term, r.raft.State() == raft.Leader && r.lead.readyTerm.Load() == term
}

// whileLeading calls pass once per interval while this node is a ready leader, until the registry closes.
func (r *Raft) whileLeading(interval time.Duration, pass func()) {
	ready := func() bool {
		_, ok := r.leads()
		return ok
	}
	tick.WhileLeading(r.ctx, interval, ready, func(context.Context) { pass() })
}

// clock is registry time as this leader measures it.
func (r *Raft) clock() layout.RegistryTime {
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	// A clock that goes back must not wrap around: nothing would ever be in time
	// again.
	return r.lead.base + layout.RegistryTime(max(0, r.cfg.elapsed()-r.lead.since).Milliseconds())
}

// leadWhileElected makes this node ready whenever it is elected, and while it
// leads, keeps registry time moving.
func (r *Raft) leadWhileElected() {
	ticker := time.NewTicker(r.cfg.TickInterval)
	defer ticker.Stop()
	var retry <-chan time.Time // while this node leads and is not ready
	var again <-chan time.Time // while expired rows are left
	for {
		if _, ready := r.leads(); !ready && r.raft.State() == raft.Leader {
			retry = time.After(r.cfg.HeartbeatTimeout)
		}
		select {
		case <-r.ctx.Done():
			return
		case <-r.raft.LeaderCh(): // keeps only the latest edge; we look at the state
			r.patience.lookNow()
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

// spreadCommits has all servers hear of what is committed within CommitTimeout. Under load
// they do by the next entries.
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
	if _, err := r.proposePack(txn.Pack{}); err != nil || r.raft.CurrentTerm() != term {
		return
	}
	r.lead.mu.Lock()
	r.lead.base, r.lead.since = r.Now(), r.cfg.elapsed()
	r.lead.mu.Unlock()
	r.lead.readyTerm.Store(term)
	r.lookAfterMirror()
	r.log.Info("this node is now the registry leader", "term", term, "index", r.fsm.applied.load())
}

// watchLeader keeps the belief about the leader up to date.
func (r *Raft) watchLeader() {
	changes := make(chan raft.Observation, 16) // level, not edges: a full one loses nothing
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
	r.lead.known = knownLeader{server: leader, ctx: ctx, cancel: cancel}
}

// otherLeader returns the leader if it is known and another node, and a context
// that ends with that belief, or after callTimeout.
func (r *Raft) otherLeader() (codec.Server, context.Context, context.CancelFunc, error) {
	r.learnLeader()
	r.lead.mu.Lock()
	known := r.lead.known
	r.lead.mu.Unlock()
	switch known.server {
	case codec.Server{}:
		return codec.Server{}, nil, nil, errNoLeader
	case r.self:
		return codec.Server{}, nil, nil, errNotLeader // we lead; the caller looks again
	}
	timeout := r.stretch(callTimeout, commitAppends)
	if r.busy() {
		timeout = max(timeout, r.cfg.Timeout)
	}
	ctx, cancel := context.WithTimeout(known.ctx, timeout)
	return known.server, ctx, cancel, nil
}
