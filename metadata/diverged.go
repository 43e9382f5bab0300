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

// ErrOtherHistory reports diverged metadata: this copy of the registry has applied an entry that the other members
// lack, and they have gone on to commit other entries. A client may have been told that the entry was committed.
// Raft rules this out as long as voters keep what they have stored. It can happen if a voter's directory was
// rolled back, for example to a VM snapshot.
//
// This copy may be the only one that still has the entry, so it does not count as damaged. It goes out of service
// and is not modified, and an operator decides whether to keep this copy or that of the other members.
var ErrOtherHistory = journal.ErrOtherHistory

// Divergence is detected through events that never happen in a correct Raft cluster:
//
//   - The leader overwrites an entry that this node has applied (detected in internal/journal).
//   - The leader sends a read index (its commit index, for a linearizable read) that is lower than the index that
//     this node had applied when it asked (checkReadIndex).
//   - A snapshot from the leader lacks rows (the state machine's key-value pairs) that this node has, and that
//     cannot have been deleted yet (checkSnapshotRows).
//   - Two different entries have the same index and term (Raft.checkConflictingEntries).
//
// These checks use only data that every release writes, so they work whichever releases the other members run. See
// DESIGN.md, "Diverged metadata".

// catchUp runs at startup. It applies again the log entries that this node had applied before a crash, but whose
// changes to the rows had not reached the disk.
//
// Raft itself would apply those entries only after a leader confirmed that they are committed. A leader whose log
// has diverged might send a snapshot before that. checkSnapshotRows detects the divergence by finding local rows
// that the snapshot lacks, so the changes of those entries must be in the local rows before any snapshot arrives.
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

// checkReadIndex returns ErrOtherHistory if the read index is lower than the index that this node had already
// applied when it made the request (the parameter `had`). DESIGN.md, "Why reads are linearizable", shows that this
// cannot happen in a correct cluster.
func checkReadIndex(index, had uint64) error {
	if index >= had {
		return nil
	}
	return journal.Divergedf("the other members have committed entries up to %d, but this node had applied entry %d", index, had)
}

// checkSnapshotRows checks that a snapshot may replace the local rows. `now` holds the local rows, `next` holds
// the snapshot's rows, and `index` is the log index that the snapshot claims to cover. It makes two checks:
//
//   - The snapshot's rows must include the entries up to that index. Otherwise the snapshot is damaged.
//   - Commands leave temporary rows, such as their stored results, which are deleted only when they expire. The
//     snapshot must contain the local temporary rows that have not expired by the snapshot's registry time.
//     Otherwise it comes from a log that has diverged from this node's.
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
