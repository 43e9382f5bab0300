package metadata

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// settle makes log, snapshots and rows fit each other before Raft sees them.
// Raft starts from the newest snapshot and goes on with the log behind it. So
// the rows must have that snapshot, and are restored from it if they are behind
// after a crash; and the log must not begin later.
//
// If the newest snapshot is damaged, an older one will do if the log reaches
// back to it, or a fresh one of the rows if it reaches back to them. But no
// less than any snapshot claims: this node told the leader that it has that
// much, and others rely on it. A node that cannot must not go on as itself.
func (r *Raft) settle() error {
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
			r.snapshots.KnowTables(list[0].ID, r.state)
		}
		if !errors.Is(err, ErrDamaged) {
			return err
		}
		r.snapshots.Dismiss(list[0].ID, err)
	}
	rows, claim := r.fsm.machine.Position().Index, r.snapshots.Claim()
	if r.journal.Log.Last() >= claim && r.logFollows(0) == nil {
		return nil // new, or all of it is in the log
	}
	if err := r.logFollows(rows); err != nil {
		return err
	}
	return r.snapshotRows()
}

// startFrom makes sure that this node can go on from a snapshot.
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

// logFollows reports as damage a log, which has no gaps, that does not begin
// right after index or before, or that ends, as the rows do, before what a
// snapshot claims.
func (r *Raft) logFollows(index uint64) error {
	log := r.journal.Log
	first, last, removed := log.First(), log.Last(), log.Removed()
	if index < removed || last > index && first > index+1 {
		return disk.Damagef("snapshot", "no snapshot covers the gap between entry %d and the start of the log at %d; %d snapshots were removed", index, first, removed)
	}
	if claim := r.snapshots.Claim(); max(last, r.fsm.machine.Position().Index) < claim {
		return disk.Damagef("snapshot", "it had entry %d, but the log and the rows end earlier", claim)
	}
	return nil
}

// checkLogEnd reports as damage rows that are ahead of both log and snapshots on the only voter.
// That happens when files are copied at different times. No leader would send the missing
// entries, so new ones would get their indexes and be skipped as already applied.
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

// snapshotRows makes a snapshot of the rows as they are, for Raft to start from.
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

// replaceDamagedSnapshots has a fresh snapshot made whenever one turned out to
// be damaged: a follower that needs one must not wait for the next by chance.
func (r *Raft) replaceDamagedSnapshots() {
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.snapshots.Damaged():
		}
		for r.await(r.ctx, func() raft.Future { return r.raft.Snapshot() }) != nil { // nothing may have been applied yet
			if tick.Sleep(r.ctx, r.cfg.HeartbeatTimeout) != nil {
				return
			}
		}
	}
}
