package metadata

import (
	"errors"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog"
)

// The audit checks that the rows (the state machine's key-value pairs) are consistent with each other. Each node
// runs it while it computes the digest, a hash of its rows (see digest.go). If an audit finds that the rows do not
// reliably show which chunks are in use, the node stops deleting chunks.
//
// A node acts on the result of its own audit immediately. The leader also stores its result in the rows if the
// audit failed, or if the previous stored result is a failure. That stored result is called the recorded result.
// Because of it, a node knows of a failed audit even after a restart, or if it did not run that audit itself. See
// DESIGN.md, "The audit".

// errAuditFailed reports that no chunks may be deleted because the audit failed.
var errAuditFailed = errors.New("the registry audit found inconsistent rows; run partctl health")

// auditPause limits the cost of audits. If an audit works for a duration d (see Audit.Work), the next one starts
// at least auditPause*d after the first one started.
const auditPause = 200

// idleAuditInterval is the time between audits of an idle registry (see Raft.Idle) that has not changed since it
// passed an audit.
//
// These audits have a second purpose. Temporary rows and upload attempts expire by registry time, which advances
// only when a log entry is written. The entry that starts each audit lets them expire even in an idle registry.
const idleAuditInterval = 24 * time.Hour

// Audit describes the latest check of all rows.
type Audit struct {
	AuditResult // the latest result that this node knows of, or zero if it knows of none

	// Began and Work describe the latest audit that this node has run since Open. They are zero if it has run
	// none.
	Began time.Time
	Work  time.Duration // the duration of the audit, excluding the sleeps that limit its CPU use
}

// audits holds the audit state of one node.
type audits struct {
	mu       sync.Mutex
	last     Audit
	recorded AuditResult // a recent copy of the recorded result, so that Status need not read the disk
	wanted   bool        // an audit should start now, because the secondary index has just been built (see index.go)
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

// want(true) requests that the next audit starts without waiting for the usual interval, and want(false) withdraws
// that request. want reports whether an audit was requested before the call.
func (a *audits) want(wanted bool) (before bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before, a.wanted = a.wanted, wanted
	return before
}

// The method `or` returns a copy of the Audit that holds the newer of two results: the one that it already holds,
// or the recorded one. The recorded result counts as newer if it has a higher log index, or is a failure at the
// same index.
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

// auditAllowsFreeing returns errAuditFailed if the latest audit found a problem that makes it uncertain which
// chunks are referenced.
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

// runAudits keeps audits.recorded up to date. While this node leads, it also starts audits and records their
// results.
func (r *Raft) runAudits() {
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
	// r.Changes() just after the last TakeDigest command; a higher value means that other commands were applied
	var audited uint64
	r.whileLeading(interval, func() {
		recorded, err := r.RecordedAudit()
		if err != nil || d.busy() {
			return
		}
		own := d.audits.latest()
		r.recordAudit(own.AuditResult, recorded)
		// On the first pass, audit immediately if the recorded result is a failure and this node has run no audit
		// since it started. The problem may have been fixed in the meantime.
		wanted := d.audits.want(false) || first && own.Index == 0 && recorded.Failed()
		pause := r.cfg.DigestInterval
		if r.Idle() && r.Changes() == audited && !own.Failed() {
			pause = max(pause, idleAuditInterval)
		}
		if !wanted && !auditDue(min(time.Since(proposed), time.Since(own.Began)), pause, own.Work) {
			return
		}
		proposed, first, audited = time.Now(), false, r.Changes()+1
		if _, err := (replica{r}).Propose(r.ctx, &catalog.TakeDigest{}); err != nil {
			r.log.Info("cannot start a registry consistency check; will retry", "err", err)
			if wanted {
				d.audits.want(true)
			}
		}
	})
}

// recordAudit stores this node's result, `own`, in the rows. It does so only if that result or the recorded one is
// a failure, because a success that follows a success need not be stored. It does nothing if this node's result is
// already recorded, or is older than the recorded result.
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

// logAudit logs a failed audit, and the first successful audit after a failure.
func (r *Raft) logAudit(before, now AuditResult) {
	if now.Failed() {
		r.log.Error("the registry audit found inconsistent rows; run partctl health", "index", now.Index,
			"problems", now.Problems, "index_problems", now.IndexProblems, "gc_stopped", now.Unsafe)
	} else if before.Failed() {
		r.log.Info("the registry audit found no more problems", "index", now.Index)
	}
}
