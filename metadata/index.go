package metadata

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

const (
	// indexCheckInterval is how often the leader looks whether the index needs building.
	indexCheckInterval = time.Second

	// indexStepPause leaves most of the state machine's time to clients. It does not grow under
	// load, or the build could fall behind the rows that they add.
	indexStepPause = 40 * time.Millisecond
)

// keepIndex builds the index while this node leads: after an upgrade, the restore of an old backup
// or Reindex. The cursor is in the rows, so a new leader continues where the last one stopped.
func (r *Raft) keepIndex() {
	tick.WhileLeading(r.ctx, indexCheckInterval, r.Leads, func(ctx context.Context) {
		for ctx.Err() == nil && r.stepIndex() {
			_ = tick.Sleep(ctx, indexStepPause)
		}
	})
}

// stepIndex takes one step if one is due, and reports whether the next one is.
func (r *Raft) stepIndex() (more bool) {
	if _, leads := r.leads(); !leads || !r.Knows(Version7) {
		return false
	}
	status, err := r.IndexStatus()
	if err != nil || status.Complete {
		return false
	}
	complete, err := r.BuildIndex(r.ctx)
	if err != nil { // no quorum or a full registry, which health reports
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

// recount corrects reference counts, if the audit has stopped garbage collection because of primary
// rows. Collection resumes only if the next audit passes.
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
