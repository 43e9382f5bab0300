package metadata

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/catalog"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// RestoreBackup creates a registry in cfg.Dir from a backup, with cfg.Node as its only voter. cfg.Dir must be
// absent or empty. Changes that were acknowledged after the backup was made are lost.
//
// The old cluster may have written log entries after the backup, and the restored registry assigns the same
// indexes to different entries. cfg.Cluster must therefore differ from the cluster ID of the backup, so that no
// node can take part with a log or directory of the old cluster.
//
// A backup consists of rows, the state machine's key-value pairs. Primary rows hold the metadata itself, such as
// objects and parts. The secondary index and various counters are derived from them. RestoreBackup verifies the
// whole backup, and creates no registry if the backup is damaged or its primary rows contradict each other. It
// repairs problems in derived data instead:
//
//   - If the secondary index is inconsistent, RestoreBackup deletes it, and the leader later builds it again.
//   - Wrong counters and other derived values are recomputed. The report lists them in DerivedProblems.
//
// The registry is durable on return.
//
// The keys and users in amended replace those of the backup.
func RestoreBackup(r io.Reader, cfg Config, amended Credentials, progress func(rows int)) (BackupReport, error) {
	return restore(r, cfg, progress, func(s *snapshot.State) error {
		if err := catalog.ForgetBackups(s.DB()); err != nil {
			return err
		}
		return amended.store(s)
	})
}

// RestoreBackupElsewhere is like RestoreBackup, for machines that have none of the old drives. The registry has no
// nodes, drives or scheme, and every part awaits its data (see layout.AwaitsData) until RestorePart records it. The
// cluster version is at least 10. The report describes the backup, including its nodes and drives.
func RestoreBackupElsewhere(r io.Reader, cfg Config, amended Credentials, progress func(rows int)) (BackupReport, error) {
	return restore(r, cfg, progress, func(s *snapshot.State) error {
		if err := catalog.LeaveMachines(s.DB()); err != nil {
			return err
		}
		return amended.store(s)
	})
}

// restore is like RestoreBackup, but passes the loaded rows to the callback `then`, which can apply further log
// entries to them.
func restore(r io.Reader, cfg Config, progress func(rows int), then func(*snapshot.State) error) (report BackupReport, err error) {
	cfg = cfg.withDefaults()
	if cfg.Dir == "" || cfg.Node.IsZero() || cfg.Cluster.IsZero() {
		return report, fmt.Errorf("%w: a restore needs directory, node and cluster", ErrInvalid)
	}
	fs := cfg.fs
	if used, err := disk.HasEntries(fs, cfg.Dir); err != nil {
		return report, err
	} else if used {
		return report, fmt.Errorf("%w: directory %s is not empty", ErrInvalid, cfg.Dir)
	}
	if report.BackupInfo, err = verify.ReadBackupHeader(r); err != nil {
		return report, err
	}
	if report.Cluster == cfg.Cluster {
		return report, fmt.Errorf("%w: a restored registry needs a new cluster ID", ErrInvalid)
	}
	if err := disk.MakeDir(fs, cfg.Dir); err != nil {
		return report, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, fs.RemoveAll(cfg.Dir))
		}
	}()
	rows := cfg.rows(fs, func(error) {})
	rows.FailIfFull = true // an operator is waiting
	err = restoreRows(r, rows, &report, progress, func(s *snapshot.State) error {
		if len(report.IndexProblems) > 0 {
			if err := objects.DropIndex(s.DB()); err != nil {
				return err
			}
		}
		if err := then(s); err != nil {
			return err
		}
		// Recompute the derived values only after the callback `then` has run. The log entries that the callback
		// applies must see the same rows as they did in the old cluster, including any wrong values, or their
		// results could differ.
		if len(report.DerivedProblems) > 0 {
			if err := verify.Recompute(s.DB()); err != nil {
				return err
			}
		}
		self := cfg.owner().Server
		servers := raft.Configuration{Servers: []raft.Server{{ID: self.ID(), Address: self.Address()}}}
		began, err := catalog.BeginHistory(s.DB(), raft.EncodeConfiguration(servers))
		if err != nil {
			return err
		}
		report.Index, report.Time = began.Index, began.Time
		return makeSnapshot(cfg, s, began, servers)
	})
	if errors.Is(err, ErrDiskFault) {
		return report, fmt.Errorf("cannot write to %s; check its drive and free space, and try again: %w", cfg.Dir, err)
	}
	if err != nil {
		return report, err
	}
	// Create the journal (the Raft log, term and vote) last. A directory without the journal's vote file does not
	// count as a registry, so an interrupted restore is never used.
	return report, journal.Format(cfg.journal())
}

// restoreRows loads and verifies the rows of a backup, and passes them to the callback `then`.
func restoreRows(r io.Reader, to snapshot.StateConfig, report *BackupReport, progress func(int), then func(*snapshot.State) error) error {
	return snapshot.Build(to, func(s *snapshot.State) error {
		if _, _, err := verify.VerifyRows(r, report, progress, s.DB()); err != nil {
			return err
		}
		if err := verify.Contradiction(report.Problems); err != nil {
			return err
		}
		return then(s)
	})
}

// makeSnapshot creates a snapshot of the restored rows, from which Raft starts.
func makeSnapshot(cfg Config, s *snapshot.State, rows txn.Position, servers raft.Configuration) error {
	snapshots, err := snapshot.OpenStore(cfg.snapshots())
	if err != nil {
		return err
	}
	return snapshots.Make(context.Background(), s, rows.Index, rows.Term, servers)
}

// Backup writes all rows to w, as they were at one instant during the call. It may be called on any node. Writes
// to the registry continue meanwhile, but the disk space of rows that they replace is not freed until the backup
// ends. Errors from w are returned unchanged.
func (r *Raft) Backup(ctx context.Context, w io.Writer) error {
	if err := (replica{r}).Sync(ctx); err != nil {
		return err
	}
	_, err := r.backUpRows(ctx, w)
	return err
}

// backUpRows writes a backup of this node's rows, and returns the position of the last log entry that they
// include.
func (r *Raft) backUpRows(ctx context.Context, w io.Writer) (at txn.Position, err error) {
	defer r.state.HoldCache()()
	err = r.view(func(rows pebble.Reader) (err error) {
		if at, err = txn.ReadPosition(rows); err != nil {
			return err
		}
		if at.Index == 0 {
			return ErrUnavailable
		}
		return verify.WriteBackup(&untilDone{ctx, r.ctx, w}, rows, BackupInfo{Cluster: r.cfg.Cluster, Index: at.Index, Created: time.Now()})
	})
	return at, err
}

// untilDone is a writer that fails once the caller's context or the registry's context has ended.
type untilDone struct {
	ctx, registry context.Context //nolint:containedctx // the writer lives for only one call
	w             io.Writer
}

func (u *untilDone) Write(p []byte) (int, error) {
	if u.registry.Err() != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, context.Cause(u.registry))
	}
	if u.ctx.Err() != nil {
		return 0, u.ctx.Err()
	}
	return u.w.Write(p)
}
