package metadata

import (
	"time"
)

const (
	// indexCheckInterval is how often the leader looks whether the index needs building.
	indexCheckInterval = time.Second

	// After a step, the leader pauses indexPauseFactor times as long as the step took, within these
	// limits. Clients' commands wait while a step is applied, so most of the time is left to them.
	indexPauseFactor = 3
	minIndexPause    = 10 * time.Millisecond
	maxIndexPause    = indexCheckInterval
)

// keepIndex builds the index while this node leads: after an upgrade, the restore of an old backup
// or Reindex. The cursor is in the rows, so a new leader continues where the last one stopped.
func (r *Raft) keepIndex() {
	timer := time.NewTimer(indexCheckInterval)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			timer.Reset(r.stepIndex())
		case <-r.ctx.Done():
			return
		}
	}
}

// stepIndex takes one step if one is due, and returns the pause before the next.
func (r *Raft) stepIndex() time.Duration {
	if _, leads := r.leads(); !leads || !r.Knows(Version7) {
		return indexCheckInterval
	}
	status, err := r.IndexStatus()
	if err != nil || status.Complete {
		return indexCheckInterval
	}
	began := time.Now()
	complete, err := r.BuildIndex(r.ctx)
	switch {
	case err != nil: // no quorum or a full registry, which are reported elsewhere
		r.log.Debug("cannot continue building the registry index", "rows", status.Rows, "err", err)
		return indexCheckInterval
	case complete:
		r.log.Info("the registry index is complete")
	}
	return min(max(indexPauseFactor*time.Since(began), minIndexPause), maxIndexPause)
}
