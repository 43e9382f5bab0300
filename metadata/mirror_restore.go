package metadata

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// MirrorInfo describes a mirror: a copy of the registry's Raft log, vote and snapshots on another local drive (see
// Mirrors).
type MirrorInfo struct {
	Cluster    layout.ClusterID
	Node       layout.NodeID
	Generation Generation
	Term       uint64    // the latest term in the mirror
	Last       uint64    // the index of the mirror's last log entry
	Written    time.Time // the time of the last write, by the node's wall clock
}

// LookAtMirror returns the cluster and node that the mirror in dir belongs to, and how far its log reaches. It
// modifies nothing.
func LookAtMirror(dir string) (MirrorInfo, error) {
	fs := Config{}.withDefaults().fs
	seen, err := journal.ReadSummary(fs, dir)
	if err != nil {
		return MirrorInfo{}, fmt.Errorf("mirror in %s: %w", dir, err)
	}
	info, err := fs.Stat(filepath.Join(dir, journal.WitnessName))
	if err != nil {
		return MirrorInfo{}, err
	}
	of := seen.Owner
	return MirrorInfo{of.Cluster, of.Server.Node, of.Server.Generation, seen.Term, seen.Last, info.ModTime()}, nil
}

// RestoreMirror rebuilds the registry in cfg.Dir from the mirror in dir, after the drive with the original
// registry was lost. cfg.Dir must be absent or empty, and neither directory may be in use. The mirror is not
// modified. When RestoreMirror returns, the files in cfg.Dir are durable, but the caller must still sync the
// parent directory of cfg.Dir.
//
// The restored registry is the same Raft server of the same cluster, but starts with a much higher term than the
// original had. If the lost drive is attached again, the original registry on it can be recognized as outdated by
// its lower term.
func RestoreMirror(ctx context.Context, dir string, cfg Config) (report SurvivorReport, err error) {
	cfg = cfg.withDefaults()
	cfg.Mirrors = Mirrors{} // do not write to any mirror during the restore
	if used, err := disk.HasEntries(cfg.fs, cfg.Dir); err != nil {
		return report, err
	} else if used {
		return report, fmt.Errorf("%w: directory %s is not empty", ErrInvalid, cfg.Dir)
	}
	if err := disk.MakeDir(cfg.fs, cfg.Dir); err != nil {
		return report, err
	}
	m, err := newRaft(cfg).openMirror(dir, false)
	if err != nil {
		return report, fmt.Errorf("mirror in %s: %w", dir, err)
	}
	defer func() { err = errors.Join(err, m.close()) }()
	if err := m.restore(ctx, cfg); err != nil {
		return report, err
	}
	s, err := OpenSurvivor(cfg)
	if err != nil {
		return report, err
	}
	if s.r.fsm.machine.Position().Index > s.r.journal.Log.Last() {
		// The restored state machine has applied entries that the mirror's log lacks. That can happen because the
		// data in a snapshot may be newer than the index that Raft recorded for the snapshot. Raft would reuse the
		// indexes of those entries for new entries, and the state machine would skip the new entries as already
		// applied. To prevent that, take a new snapshot at the state machine's applied index, so that Raft
		// continues after that index.
		err = s.r.snapshotRows()
	}
	return s.Report(), errors.Join(err, s.Close())
}

// restore copies the mirror's snapshots, log and vote to cfg.Dir.
func (m *mirror) restore(ctx context.Context, cfg Config) error {
	snapshots, err := snapshot.OpenStore(cfg.snapshots())
	if err == nil {
		err = snapshots.Mirror(ctx, m.snapshots)
	}
	files := cfg.journal()
	if err == nil {
		err = journal.Format(files)
	}
	if err != nil {
		return err
	}
	files.Covered, files.Fail = snapshots.Newest, func(error) {}
	j, err := journal.Open(files)
	if err != nil {
		return err
	}
	return errors.Join(j.Restore(m.journal), j.Close())
}
