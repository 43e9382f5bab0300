package metadata

import (
	"errors"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
)

// ErrOtherHistory reports diverged metadata: the other members have continued without an entry that this copy has
// applied, and that may have been acknowledged. Raft rules this out as long as voters keep what they have stored.
// It can happen if a voter's directory was rolled back to a stale copy.
//
// This copy may be the only one that still has the entry, so it does not count as damaged. It goes out of service
// and is not modified, and an operator decides which side to keep.
var ErrOtherHistory = journal.ErrOtherHistory

// Divergence is detected through events that never happen in a correct Raft cluster:
//
//   - The leader overwrites an entry that this node has applied (detected in internal/journal).
//   - A read index is lower than the index that this node had applied when it asked (checkReadIndex).
//   - A snapshot from the leader lacks rows that it must have in common with the local rows (checkSnapshotRows).
//   - Two different entries have the same index and term (Raft.checkConflictingEntries).
//
// These checks use only data that every release writes, so they work whichever releases the other members run. See
// DESIGN.md, "Diverged metadata".

// catchUp applies the log entries that this node had applied before a crash, but whose changes to the rows (the
// state machine's key-value pairs) were not flushed. Raft would wait until a leader confirms that they are
// committed. If that leader sent a diverged snapshot instead, checkSnapshotRows could not notice that the snapshot
// lacks those changes.
func (f *fsm) catchUp(log *journal.Log) error {
	const batch = 256
	applied, err := log.Applied()
	if err != nil {
		return err
	}
	for from := max(f.machine.Position().Index+1, log.First()); from <= applied; from += batch {
		var entries []*raft.Log
		for index := from; index < from+batch && index <= applied; index++ {
			l := &raft.Log{}
			if err := log.Read(index, l); err != nil {
				return err
			}
			if l.Type == raft.LogCommand || l.Type == raft.LogConfiguration {
				entries = append(entries, l)
			}
		}
		f.ApplyBatch(entries)
	}
	return nil
}

// checkReadIndex returns ErrOtherHistory if the read index is lower than had, the index that this node had applied
// before it asked. DESIGN.md, "Why reads are linearizable", shows that this cannot happen in a correct cluster.
func checkReadIndex(index, had uint64) error {
	if index >= had {
		return nil
	}
	return journal.Divergedf("the other members have committed entries up to %d, but this node had applied entry %d", index, had)
}

// checkSnapshotRows checks that next, the rows of a snapshot with the given index, may replace now, the current
// rows. The snapshot must reach that index. It must also contain the recent command results and ended uploads of
// the current rows, unless they have expired.
func checkSnapshotRows(now, next pebble.Reader, index uint64) error {
	at, err := txn.ReadPosition(next)
	if err != nil {
		return err
	}
	if at.Index < index {
		return disk.Damagef("snapshot", "has entry %d, should have %d", at.Index, index)
	}
	key, err := catalog.MissingRow(now, next, at.Time)
	if key != nil {
		err = errors.Join(journal.Divergedf("the other members' snapshot of entry %d lacks row %q", at.Index, key), err)
	}
	return err
}
