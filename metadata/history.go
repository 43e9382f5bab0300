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

// ErrOtherHistory reports that the others go on without something that this copy
// of the registry has applied, and that was acknowledged therefore. Raft rules
// that out as long as voters remember what they stored; a directory that was
// taken back to an earlier copy does not.
//
// The copy may be the last to know. So it is no damage: the copy stays as it is,
// answers nothing, and an operator decides which history counts.
var ErrOtherHistory = journal.ErrOtherHistory

// What a sound history never does, and what therefore shows another one:
//
//   - an entry that was applied is removed from the log (journal: keepsApplied)
//   - the read index is below what the asker had applied (checkReadIndex)
//   - a snapshot lacks what the rows have that it replaces (followsRows)
//   - one term has two entries of an index (journal: CheckTwins)
//
// Each is found with what every program writes, so it does not matter what the
// others run.

// catchUp applies what had been applied before a crash took it from the rows.
// Raft would wait for a leader to say that it may; and should that leader send a
// snapshot of another history instead, nobody would miss it.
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

// checkReadIndex compares the read index with what this node had applied before
// it asked. DESIGN.md, "The path of a read", shows that it is no less.
func checkReadIndex(index, had uint64) error {
	if index >= had {
		return nil
	}
	return journal.OtherHistoryf("the other members have committed entries up to %d, but this node had applied entry %d", index, had)
}

// followsRows is what rows must be to take the place of those of now.
func followsRows(now, next pebble.Reader, index uint64) error {
	at, err := txn.ReadPosition(next)
	if err != nil {
		return err
	}
	if at.Index < index {
		return disk.Damagef("snapshot", "has entry %d, should have %d", at.Index, index)
	}
	key, err := catalog.MissingRow(now, next, at.Time)
	if key != nil {
		err = errors.Join(journal.OtherHistoryf("the other members' snapshot of entry %d lacks row %q", at.Index, key), err)
	}
	return err
}
