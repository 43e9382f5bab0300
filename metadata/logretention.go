package metadata

import (
	"sync"
	"time"
)

// This file decides how many entries the leader keeps in its log after a snapshot.
//
// A follower that has received a snapshot needs the entries after it. Sending a large snapshot takes minutes. In
// that time, a busy leader would remove those entries from its log, and would have to send another snapshot, again
// and again. The leader therefore keeps a longer log during and shortly after a snapshot transfer.

const (
	// resyncEntries is the maximum number of entries kept for such a follower.
	resyncEntries = 1 << 20
	// After a snapshot transfer, the longer log is kept for catchUpFactor times the transfer's duration, so that
	// the follower has time to receive the entries that follow the snapshot.
	catchUpFactor = 2
	// When the longer log is no longer needed, it shrinks in steps, because removing many entries at once would
	// block appends for too long. Each new snapshot removes about shrinkFactor times Config.SnapshotEntries
	// entries.
	shrinkFactor = 4
)

// resyncs tracks the snapshots that this node sends.
type resyncs struct {
	mu      sync.Mutex
	sending int
	until   time.Time // until when the longer log is kept for followers that are catching up
}

// begin records the start of a snapshot transfer, and returns the function to call when it ends.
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

// trailingEntries returns how many entries the next snapshot should leave in the log, given the number that Raft
// is currently configured with. If disk space is low, no extra entries are kept, even if a follower needs them.
func (r *Raft) trailingEntries(current uint64) uint64 {
	usual := r.cfg.TrailingEntries
	switch {
	case r.space.now() != spaceEnough:
		return usual
	case r.resyncs.active():
		return max(usual, resyncEntries)
	}
	first := r.journal.Log.First()
	length, step := max(r.journal.Log.Last(), first)-first, shrinkFactor*r.cfg.SnapshotEntries
	return max(usual, min(current, max(length, step)-step))
}
