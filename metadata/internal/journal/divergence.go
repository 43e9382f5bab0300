package journal

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// ErrOtherHistory reports diverged metadata: the other servers lack an entry that this server has applied, or have
// a different entry in its place. This is not treated as damage to the local copy, because a server cannot decide
// which side is right. An operator must do that.
var ErrOtherHistory = errors.New("the copies of the registry have diverged")

// Divergedf returns an error that wraps ErrOtherHistory and describes the evidence.
func Divergedf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrOtherHistory, fmt.Sprintf(format, args...))
}

// NoteApplied records in the witness file (see witness.go) that the entry with this index and term has been
// applied, so that clients may have seen its effect. The state machine's own applied index is not enough, because
// it is not synced and may go backwards in a crash.
func (c *Log) NoteApplied(index, term uint64) error {
	if c.witness.current().applied >= index {
		return nil
	}
	return c.witness.change(false, func(s *witnessState) { s.applied, s.appliedTerm = index, term })
}

// Applied returns the index that NoteApplied last recorded, or 0 if the log does not hold that entry with the
// recorded term. That can happen after a snapshot is restored. The snapshot's state may be ahead of the log, and
// the log may still hold a different, uncommitted entry at that index.
func (c *Log) Applied() (index uint64, err error) {
	seen := c.witness.current()
	if !c.has(seen.applied) {
		return 0, nil
	}
	var l raft.Log
	if _, err := c.load(seen.applied, &l); err != nil || l.Term != seen.appliedTerm {
		return 0, err
	}
	return l.Index, nil
}

// checkNotApplied returns ErrOtherHistory if any entry at or after the given index has been applied. Raft must
// not truncate such entries.
func (c *Log) checkNotApplied(from uint64) error {
	applied, err := c.Applied()
	if err != nil || applied < from {
		return err
	}
	return Divergedf("the other members lack the entries from %d on, but this node has applied entry %d", from, applied)
}

// CheckConflicts compares the checksums of entries from a leader with those of the local entries that have the same
// index and term, and returns ErrOtherHistory if any differ. Raft assumes that such entries are equal, because a
// term has only one leader. That assumption fails if a voter has forgotten its vote and voted twice.
func (c *Log) CheckConflicts(entries []*raft.Log) error {
	for _, e := range entries {
		var own raft.Log
		if !c.has(e.Index) || c.GetLog(e.Index, &own) != nil {
			continue
		}
		if own.Term != e.Term {
			return nil // an ordinary conflict: Raft replaces the local entries from here on
		}
		theirs, err := unseal(e)
		if err != nil {
			return nil // corrupted in transit; StoreLogs reports that error
		}
		if ours, err := unseal(&own); err == nil && ours.sum != theirs.sum {
			return Divergedf("term %d has two entries %d", e.Term, e.Index)
		}
	}
	return nil
}
