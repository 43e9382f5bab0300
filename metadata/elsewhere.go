package metadata

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/topology"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Where one server alone decides what is committed, as of two nodes, what only its drive has
// would be lost with that. So an answer waits until another server has stored the entry too.
// Of several voters, the majority that commits an entry has seen to that.

// elsewhere is what some other server has stored of the log of this leader.
type elsewhere struct {
	mu      sync.Mutex
	term    uint64        // of the leader
	index   uint64        // up to here
	changed chan struct{} // made by the first waiter, closed when index grows
	lacks   uint64        // an entry that was waited for in vain, and still is; 0: none
	since   time.Time     // when that was given up
}

// note hears of each acknowledgement. That of an earlier term may be of entries that
// others have replaced since.
func (e *elsewhere) note(index, term uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if term < e.term || term == e.term && index <= e.index {
		return
	}
	e.term, e.index = term, index
	if e.index >= e.lacks {
		e.lacks = 0
	}
	if e.changed != nil {
		close(e.changed)
		e.changed = nil
	}
}

// has reports whether an entry is there, and if not, what is closed when there is more.
func (e *elsewhere) has(index, term uint64) (bool, <-chan struct{}) {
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

// miss notes that an entry was waited for in vain.
func (e *elsewhere) miss(index uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.lacks == 0 && e.index < index {
		e.lacks, e.since = index, time.Now()
	}
}

// missing reports for how long nobody else has had all entries, if that is so.
func (e *elsewhere) missing() (time.Duration, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return time.Since(e.since), e.lacks != 0
}

// backers are the other servers that should have what is answered for: those whose nodes
// have drives that are in. A new node has them once it has caught up, and one that is lost
// has none as soon as the cluster, or an operator, says so. Under scheme 1+0 there are none:
// the operator has chosen to depend on one node.
func (r *Raft) backers() (backers []codec.Server) {
	top, _ := r.LocalTopology()
	if top.Scheme() == layout.SingleCopy {
		return nil
	}
	leaving := topology.LeavingNodes(top)
	for _, s := range r.servers() {
		server := codec.ServerOf(s.ID)
		if left, hasDrives := leaving[server.Node]; hasDrives && !left && server != r.self {
			backers = append(backers, server)
		}
	}
	return backers
}

// awaitOther returns once another server has what this leader has applied, or none should.
// It gives up after a while, and at once if somebody has just done so: then the mirror will
// do, and without one it is ErrOneCopy.
func (r *Raft) awaitOther(ctx context.Context) error {
	return r.awaitOtherAt(ctx, r.fsm.applied.load())
}

// awaitOtherAt is awaitOther for the log up to an index.
func (r *Raft) awaitOtherAt(ctx context.Context, index uint64) error {
	patience := time.NewTimer(r.cfg.Timeout / 2)
	defer patience.Stop()
	for {
		term, leads := r.leads()
		has, more := r.lead.elsewhere.has(index, term)
		if has || len(r.backers()) == 0 {
			return nil
		}
		if !leads {
			return errNotLeader
		}
		if _, missing := r.lead.elsewhere.missing(); missing && r.isMirrored() {
			return nil
		} else if missing {
			return ErrOneCopy
		}
		select {
		case <-more:
		case <-time.After(r.cfg.HeartbeatTimeout): // the term, or the backers, may be others
		case <-patience.C:
			r.lead.elsewhere.miss(index)
		case <-ctx.Done():
			return ctx.Err()
		case <-r.ctx.Done():
			return context.Cause(r.ctx)
		}
	}
}

// alone reports whether other servers should have what this leader has, none does, and it is
// on one disk here.
func (r *Raft) alone() bool {
	_, missing := r.lead.elsewhere.missing()
	return missing && r.Leads() && len(r.backers()) > 0 && !r.isMirrored()
}

func (r *Raft) isMirrored() bool {
	dir, _ := r.mirrored()
	return dir != ""
}

// refuseAlone answers the commands that are not to be in one copy only, while there is no
// other, and returns the others.
func (r *Raft) refuseAlone(commands []*waiting) []*waiting {
	if !r.alone() {
		return commands
	}
	return slices.DeleteFunc(commands, func(w *waiting) bool {
		if !w.Mends() {
			w.done <- outcome{err: ErrOneCopy}
		}
		return !w.Mends()
	})
}

// hopeless reports whether nobody should wait for another copy any more: it has been
// missing for longer than any operation lasts.
func (r *Raft) hopeless() bool {
	since, missing := r.lead.elsewhere.missing()
	return missing && since > r.cfg.Timeout
}

// freeable returns nil if chunks may be deleted for what the rows of this copy say: they
// are not those of a leader alone, whose drive may yet be lost, and they have not failed an audit.
func (r *Raft) freeable(ctx context.Context) error {
	if err := r.auditAllowsFreeing(); err != nil {
		return err
	}
	if !r.Leads() {
		return nil
	}
	return r.awaitOther(ctx)
}
