package journal

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// ErrOtherHistory reports diverged metadata: the other Raft servers lack a log entry that this server has applied,
// or have a different entry in its place. Unlike corruption, this does not make the server discard its copy of the
// registry, because the server cannot know which side is right. An operator must decide that.
var ErrOtherHistory = errors.New("the copies of the registry have diverged")

// Divergedf returns an error that wraps ErrOtherHistory and describes the evidence.
func Divergedf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrOtherHistory, fmt.Sprintf(format, args...))
}

// NoteApplied records that the entry with this index and term has been applied, which means that clients may have
// seen its effect. It writes the index and term to the witness file, a small file beside the log (see witness.go).
// The state machine's own applied index cannot serve this purpose. The state machine keeps recent changes only in
// memory, so its index may be lower after the process has crashed.
func (c *Log) NoteApplied(index, term uint64) error {
	if c.witness.current().applied >= index {
		return nil
	}
	return c.witness.change(false, func(s *witnessState) { s.applied, s.appliedTerm = index, term })
}

// Applied returns the index that NoteApplied last recorded. It returns 0 if the log has no entry with that index
// and the recorded term. Such a mismatch can follow the restore of a snapshot: the restored state may include an
// entry that the log lacks, or for which the log still holds an uncommitted entry of another term.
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

// checkNotApplied returns ErrOtherHistory if any entry with an index of at least `from` has been applied. It is
// called before Raft truncates the log at that index, because an applied entry must never be replaced.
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
