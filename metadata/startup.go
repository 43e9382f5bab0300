package metadata

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// reconcileCopy makes the log, the snapshots and the rows (the state machine's database) consistent before Raft
// starts. Raft starts from the newest snapshot and continues with the log entries after it. The rows must
// therefore be at least as recent as that snapshot. If a crash has left them behind it, they are restored from the
// snapshot. There must also be no gap between the snapshot and the log.
//
// If the newest snapshot is damaged, an older one is used, provided that the log has all entries after the older
// snapshot. If no snapshot is usable, a new one is made from the rows, provided that the log has all entries that
// the rows do not include.
//
// In every case, the log or the rows must reach the highest index of any snapshot, even a damaged one, because the
// node has acknowledged the entries up to that index to the leader. If neither does, the copy counts as damaged.
func (r *Raft) reconcileCopy() error {
	for {
		list, err := r.snapshots.List()
		if err != nil {
			return err
		}
		if len(list) == 0 {
			break
		}
		err = r.startFrom(list[0])
		if err == nil {
			r.snapshots.ReuseChecksums(list[0].ID, r.state)
		}
		if !errors.Is(err, ErrDamaged) {
			return err
		}
		r.snapshots.Dismiss(list[0].ID, err)
	}
	rows, claim := r.fsm.machine.Position().Index, r.snapshots.HighestIndex()
	if r.journal.Log.Last() >= claim && r.logFollows(0) == nil {
		return nil // the registry is new, or the log still has every entry
	}
	if err := r.logFollows(rows); err != nil {
		return err
	}
	return r.snapshotRows()
}

// startFrom restores the rows from a snapshot if they are behind it, and checks that the log continues from that
// snapshot.
func (r *Raft) startFrom(meta *raft.SnapshotMeta) error {
	if meta.Index > r.fsm.machine.Position().Index {
		_, reader, err := r.snapshots.Open(meta.ID)
		if err != nil {
			return err
		}
		if err := r.fsm.Restore(reader); err != nil {
			return err
		}
	}
	return r.logFollows(meta.Index)
}

// logFollows checks that the log continues from the given index. It returns ErrDamaged if entries between index
// and the start of the log are missing, or if both the log and the rows end before the highest index of any
// snapshot.
func (r *Raft) logFollows(index uint64) error {
	log := r.journal.Log
	first, last, removed := log.First(), log.Last(), log.Removed()
	if index < removed || last > index && first > index+1 {
		return disk.Damagef("snapshot", "no snapshot covers the gap between entry %d and the start of the log at %d; the entries up to %d were removed", index, first, removed)
	}
	if claim := r.snapshots.HighestIndex(); max(last, r.fsm.machine.Position().Index) < claim {
		return disk.Damagef("snapshot", "it had entry %d, but the log and the rows end earlier", claim)
	}
	return nil
}

// checkLogEnd returns ErrDamaged if this node is the only voter and its rows are ahead of both the log and the
// snapshots. That happens if the directory is a copy whose files were copied at different times. No other server
// can become the leader and send the missing entries. Raft would assign their indexes to new entries, which the
// state machine would skip as already applied.
func (r *Raft) checkLogEnd() error {
	rows, last := r.fsm.machine.Position().Index, max(r.journal.Log.Last(), r.snapshots.Newest())
	if rows <= last {
		return nil
	}
	c, err := readServers(r.state.DB())
	if err != nil || !onlyVoter(c.Servers, r.self) {
		return err
	}
	return disk.Damagef("log", "ends at entry %d, but the rows have entry %d", last, rows)
}

// snapshotRows makes a snapshot of the current rows, from which Raft can start.
func (r *Raft) snapshotRows() error {
	servers, err := readServers(r.state.DB())
	if err != nil {
		return err
	}
	if len(servers.Servers) == 0 {
		return disk.Damagef("rows", "the Raft configuration is missing")
	}
	rows := r.fsm.machine.Position()
	return r.snapshots.Make(r.ctx, r.state, rows.Index, rows.Term, servers)
}

// replaceDamagedSnapshots takes a new snapshot whenever one is found to be damaged. Without that, a follower that
// needs a snapshot would have to wait for the next regular one.
func (r *Raft) replaceDamagedSnapshots() {
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.snapshots.Damaged():
		}
		// retry, because Raft refuses to take a snapshot until it has applied at least one entry since it started
		for r.await(r.ctx, func() raft.Future { return r.raft.Snapshot() }) != nil {
			if tick.Sleep(r.ctx, r.cfg.HeartbeatTimeout) != nil {
				return
			}
		}
	}
}
