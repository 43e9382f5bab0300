package metadata

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

const (
	// indexCheckInterval is how often the leader checks whether the index needs to be built.
	indexCheckInterval = time.Second

	// indexStepPause is the pause between two build steps, which leaves most of the state machine's time for
	// client commands. The pause stays the same under load. With a longer one, clients could add rows faster than
	// the build indexes them.
	indexStepPause = 40 * time.Millisecond
)

// keepIndex builds the registry's secondary index while this node leads. This index is unrelated to Raft's log
// index. It speeds up lookups, and consists of rows (key-value pairs of the state machine) that are derived from
// the primary rows, which hold the objects and parts.
//
// The index must be built after an upgrade from a release without it, after a backup without it was restored, and
// after Reindex has deleted it. The progress is stored in the rows, so a new leader continues where the previous
// one stopped.
func (r *Raft) keepIndex() {
	tick.WhileLeading(r.ctx, indexCheckInterval, r.Leads, func(ctx context.Context) {
		for ctx.Err() == nil && r.stepIndex() {
			_ = tick.Sleep(ctx, indexStepPause)
		}
	})
}

// stepIndex runs one build step if the index is incomplete, and reports whether another step should follow.
func (r *Raft) stepIndex() (more bool) {
	if _, leads := r.leads(); !leads || !r.Knows(Version7) {
		return false
	}
	status, err := r.IndexStatus()
	if err != nil || status.Complete {
		return false
	}
	complete, err := r.BuildIndex(r.ctx)
	if err != nil { // there is no quorum, or the registry is out of disk space; the health checks report both
		r.log.Debug("cannot continue building the registry index", "rows", status.Rows, "err", err)
		return false
	}
	if complete {
		r.log.Info("the registry index is complete")
		r.recount()
		r.fsm.digests.audits.want(true)
	}
	return !complete
}

// recount corrects the reference counts, which say how many object versions share the parts of an upload. It does
// so only if the last audit, the periodic consistency check in audit.go, found inconsistent primary rows and
// therefore stopped garbage collection. recount does not restart garbage collection, which resumes only when a
// later audit passes.
func (r *Raft) recount() {
	if audit := r.fsm.digests.audits.status(); !audit.Unsafe || len(audit.Problems) == 0 {
		return
	}
	r.log.Info("recounting the references to uploads, because the registry audit failed")
	corrected, err := r.Recount(r.ctx)
	if err != nil {
		r.log.Warn("cannot finish the recount; run partctl registry reindex again", "corrected", corrected, "err", err)
		return
	}
	r.log.Info("the recount is complete", "corrected", corrected)
}
