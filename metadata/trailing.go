package metadata

import (
	"sync"
	"time"
)

// A follower that has received a snapshot needs the entries after it. Sending a large registry
// takes minutes, in which a busy leader would compact those entries away, and then send the next
// snapshot, and so on. So the leader keeps a longer log meanwhile.

const (
	// resyncEntries limits that log.
	resyncEntries = 1 << 20
	// catchUpFactor times the duration of a transfer is left for the follower to fetch the entries.
	catchUpFactor = 2
	// Afterwards each snapshot removes shrinkFactor times SnapshotEntries. Appends wait for that.
	shrinkFactor = 4
)

// resyncs tracks the snapshots that this node sends.
type resyncs struct {
	mu      sync.Mutex
	sending int
	until   time.Time // the end of the time for catching up
}

// begin notes a transfer, and returns the function to call at its end.
func (s *resyncs) begin() (end func(sent bool)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sending++
	began := time.Now()
	return func(sent bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.sending--
		if until := time.Now().Add(catchUpFactor * time.Since(began)); sent && until.After(s.until) {
			s.until = until
		}
	}
}

func (s *resyncs) active() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sending > 0 || time.Now().Before(s.until)
}

// trailingEntries returns how many entries the next snapshot should leave in the log, given the
// current setting. Low disk space takes priority over a follower.
func (r *Raft) trailingEntries(current uint64) uint64 {
	usual := r.cfg.TrailingEntries
	switch {
	case r.space.now() != roomEnough:
		return usual
	case r.resyncs.active():
		return max(usual, resyncEntries)
	}
	first := r.journal.Log.First()
	length, step := max(r.journal.Log.Last(), first)-first, shrinkFactor*r.cfg.SnapshotEntries
	return max(usual, min(current, max(length, step)-step))
}
