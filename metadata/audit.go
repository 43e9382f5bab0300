package metadata

import (
	"errors"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog"
)

// Each copy checks its rows while it computes their digest. That is the audit. A node acts on its
// own result at once. The leader also stores a failure in the rows, and the next result after it,
// so that it outlasts restarts and reaches nodes that missed the audit.

// errAuditFailed is why no chunks may be deleted.
var errAuditFailed = errors.New("the registry audit found inconsistent rows; run partctl health")

// auditPause is how many times its working time must pass from the start of one audit to the next.
const auditPause = 200

// idleAuditInterval is the time between the audits of an idle registry that has not changed since
// it passed one. Their log entries also record the time, which expires rows and attempts.
const idleAuditInterval = 24 * time.Hour

// Audit describes the latest check of all rows.
type Audit struct {
	AuditResult // the latest that this node knows of; zero if there is none

	// The latest audit that this node has run since it was opened; zero if there is none.
	Began time.Time
	Work  time.Duration // without its pauses
}

// audits is what a node knows of its own audits.
type audits struct {
	mu       sync.Mutex
	last     Audit
	recorded AuditResult // a recent copy of the row, so that Status need not read the disk
	wanted   bool        // the index was built, and no audit has begun since
}

func (a *audits) latest() Audit {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.last
}

func (a *audits) note(done Audit) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last = done
}

// want asks for an audit without the usual pause, or takes the request back. It returns whether one
// was asked for before.
func (a *audits) want(wanted bool) (before bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before, a.wanted = a.wanted, wanted
	return before
}

// or returns the audit with the recorded result instead of its own, if that is more recent.
func (a Audit) or(recorded AuditResult) Audit {
	if recorded.Index > a.Index || recorded.Index == a.Index && recorded.Failed() {
		a.AuditResult = recorded
	}
	return a
}

func (a *audits) noteRecorded(recorded AuditResult) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.recorded = recorded
}

func (a *audits) status() Audit {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.last.or(a.recorded)
}

// auditAllowsFreeing returns nil unless the latest audit puts in doubt which chunks are in use.
func (r *Raft) auditAllowsFreeing() error {
	recorded, err := r.RecordedAudit()
	if err == nil && r.fsm.digests.audits.latest().or(recorded).Unsafe {
		return errAuditFailed
	}
	return err
}

// auditDue reports whether enough time has passed since the last audit began.
func auditDue(since, interval, work time.Duration) bool {
	return since >= max(interval, auditPause*work)
}

// tendAudits watches the recorded result. While this node leads, it also starts audits and records
// their results.
func (r *Raft) tendAudits() {
	d := &r.fsm.digests
	interval := max(min(r.cfg.DigestInterval/4, time.Second), 1)
	r.workers.Go(func() {
		r.every(interval, func() {
			if recorded, err := r.RecordedAudit(); err == nil {
				d.audits.noteRecorded(recorded)
			}
		})
	})
	proposed, first := time.Now(), true
	var audited uint64 // Changes after the last audit, which counts as one
	r.whileLeading(interval, func() {
		recorded, err := r.RecordedAudit()
		if err != nil || d.busy() {
			return
		}
		own := d.audits.latest()
		r.recordAudit(own.AuditResult, recorded)
		// A failure from before this node started may have been fixed since.
		wanted := d.audits.want(false) || first && own.Index == 0 && recorded.Failed()
		pause := r.cfg.DigestInterval
		if r.Idle() && r.Changes() == audited && !own.Failed() {
			pause = max(pause, idleAuditInterval)
		}
		if !wanted && !auditDue(min(time.Since(proposed), time.Since(own.Began)), pause, own.Work) {
			return
		}
		proposed, first, audited = time.Now(), false, r.Changes()+1
		r.wakeUp(r.ctx)
		if _, err := r.propose(r.ctx, &catalog.TakeDigest{}); err != nil {
			r.log.Info("cannot start a registry consistency check; will retry", "err", err)
			if wanted {
				d.audits.want(true)
			}
		}
	})
}

// recordAudit stores this node's result if it is a failure or ends one, and is not stored yet.
func (r *Raft) recordAudit(own, recorded AuditResult) {
	news := own.Index > recorded.Index && (own.Failed() || recorded.Failed()) ||
		own.Index == recorded.Index && own.Failed() != recorded.Failed()
	if !news || !r.Knows(Version7) {
		return
	}
	if err := r.RecordAudit(r.ctx, own); err != nil {
		r.log.Info("cannot record the result of the registry audit; will retry", "err", err)
	}
}

// logAudit reports a failure, and the end of one.
func (r *Raft) logAudit(before, now AuditResult) {
	if now.Failed() {
		r.log.Error("the registry audit found inconsistent rows; run partctl health", "index", now.Index,
			"problems", now.Problems, "index_problems", now.IndexProblems, "gc_stopped", now.Unsafe)
	} else if before.Failed() {
		r.log.Info("the registry audit found no more problems", "index", now.Index)
	}
}
