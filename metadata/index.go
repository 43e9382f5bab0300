package metadata

import "time"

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
	for pause := indexCheckInterval; ; {
		select {
		case <-time.After(pause):
		case <-r.ctx.Done():
			return
		}
		if pause = indexCheckInterval; r.stepIndex() {
			pause = indexStepPause
		}
	}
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
		r.fsm.digests.audits.want(true)
	}
	return !complete
}
