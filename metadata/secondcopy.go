package metadata

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file makes sure that an acknowledged write is stored in two places.
//
// With a single voter, as in a two-node cluster, Raft commits an entry as soon as the leader has stored it. The
// entry would be lost with the leader's drive. The leader therefore delays its response until another server has
// stored the entry too. With several voters, a commit already implies that. See DESIGN.md, "Two nodes".

// secondCopy tracks how much of the leader's log at least one other server has stored.
type secondCopy struct {
	mu      sync.Mutex
	term    uint64        // the term in which another server reported that it had stored the log up to index
	index   uint64        // the highest index that another server has stored
	changed chan struct{} // wakes the waiters: has creates it if it is nil, and note closes it and sets it to nil
	// the index of an entry that did not get a second copy in time and still has none; 0 if there is no such entry
	missingIndex uint64
	since        time.Time // when the wait for the entry at missingIndex timed out
}

// note records that another server has stored the log up to index. It ignores acknowledgements of earlier terms,
// because those entries may have been overwritten since.
func (e *secondCopy) note(index, term uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if term < e.term || term == e.term && index <= e.index {
		return
	}
	e.term, e.index = term, index
	if e.index >= e.missingIndex {
		e.missingIndex = 0
	}
	if e.changed != nil {
		close(e.changed)
		e.changed = nil
	}
}

// has reports whether another server has stored the entry. If not, it also returns a channel that is closed when
// another server next reports that it has stored more of the log.
func (e *secondCopy) has(index, term uint64) (bool, <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.term == term && e.index >= index {
		return true, nil
	}
	if e.changed == nil {
		e.changed = make(chan struct{})
	}
	return false, e.changed
}

// miss records that no other server has stored the entry at index within the timeout.
func (e *secondCopy) miss(index uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.missingIndex == 0 && e.index < index {
		e.missingIndex, e.since = index, time.Now()
	}
}

// missing reports whether an entry that was passed to miss still has no second copy, and how long ago the wait for
// that copy timed out.
func (e *secondCopy) missing() (time.Duration, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return time.Since(e.since), e.missingIndex != 0
}

// secondCopyServers returns the other servers that are expected to store acknowledged entries. These are the
// servers whose nodes have a drive in the state "in", the normal state.
//
// A new node registers its drives only after it has caught up with the log, so writes do not wait for it while it
// catches up. A lost node stops counting as soon as its drives are marked out, automatically or by an operator.
// With the erasure coding scheme 1+0 the list is empty, because the operator has chosen to store data without
// redundancy.
func (r *Raft) secondCopyServers() (secondCopyServers []codec.Server) {
	top, _ := r.LocalTopology()
	if top.Scheme() == layout.SingleCopy {
		return nil
	}
	duties := topology.NodeDuties(top)
	for _, s := range r.servers() {
		server := codec.ServerOf(s.ID)
		if duty, hasDrives := duties[server.Node]; hasDrives && duty == safety.InService && server != r.self {
			secondCopyServers = append(secondCopyServers, server)
		}
	}
	return secondCopyServers
}

// awaitSecondCopy waits until another server has stored everything that this leader has applied. It returns nil
// immediately if secondCopyServers is empty.
//
// It gives up after half of Config.Timeout. It gives up immediately if an earlier wait has timed out and that
// entry still has no second copy. After giving up, it returns nil if the registry has a mirror, which is a copy of
// the log on another local drive. Without a mirror, it returns ErrOneCopy.
func (r *Raft) awaitSecondCopy(ctx context.Context) error {
	return r.awaitSecondCopyAt(ctx, r.fsm.applied.load())
}

// awaitSecondCopyAt is like awaitSecondCopy, but waits only for the entries up to index.
func (r *Raft) awaitSecondCopyAt(ctx context.Context, index uint64) error {
	timeout := time.NewTimer(r.cfg.Timeout / 2)
	defer timeout.Stop()
	for {
		term, leads := r.leads()
		has, more := r.lead.secondCopy.has(index, term)
		if has || len(r.secondCopyServers()) == 0 {
			return nil
		}
		if !leads {
			return errNotLeader
		}
		if _, missing := r.lead.secondCopy.missing(); missing && r.isMirrored() {
			return nil
		} else if missing {
			return ErrOneCopy
		}
		select {
		case <-more:
		case <-time.After(r.cfg.HeartbeatTimeout): // check again, because the term or the expected servers may have changed
		case <-timeout.C:
			r.lead.secondCopy.miss(index)
		case <-ctx.Done():
			return ctx.Err()
		case <-r.ctx.Done():
			return context.Cause(r.ctx)
		}
	}
}

// lacksSecondCopy reports whether this node leads and has entries on only one drive, although other servers are
// expected to store them.
func (r *Raft) lacksSecondCopy() bool {
	_, missing := r.lead.secondCopy.missing()
	return missing && r.Leads() && len(r.secondCopyServers()) > 0 && !r.isMirrored()
}

func (r *Raft) isMirrored() bool {
	dir, _ := r.mirrored()
	return dir != ""
}

// refuseWithoutSecondCopy fails commands with ErrOneCopy while lacksSecondCopy is true, and returns the remaining
// commands. Commands that an operator needs to repair the cluster, such as marking a drive out, are never refused.
func (r *Raft) refuseWithoutSecondCopy(commands []*waiting) []*waiting {
	if !r.lacksSecondCopy() {
		return commands
	}
	return slices.DeleteFunc(commands, func(w *waiting) bool {
		if !w.AllowsOneCopy() {
			w.done <- outcome{err: ErrOneCopy}
		}
		return !w.AllowsOneCopy()
	})
}

// secondCopyOverdue reports whether the second copy has been missing for longer than Config.Timeout. Commands then
// fail immediately instead of being retried.
func (r *Raft) secondCopyOverdue() bool {
	since, missing := r.lead.secondCopy.missing()
	return missing && since > r.cfg.Timeout
}

// Freeable returns nil if this copy's rows (the state machine's key-value pairs) may be used to decide which
// chunks to delete. There are two conditions:
//
//   - The last consistency check of the rows (see audit.go) found no problem that could make a referenced chunk
//     appear unreferenced.
//   - If this node leads, another server has stored the applied entries. If only the leader had the entry that
//     removed a record, and the leader's drive were lost, the surviving copy would still reference the deleted
//     chunks.
func (r *Raft) Freeable(ctx context.Context) error {
	if err := r.auditAllowsFreeing(); err != nil {
		return err
	}
	if !r.Leads() {
		return nil
	}
	return r.awaitSecondCopy(ctx)
}
