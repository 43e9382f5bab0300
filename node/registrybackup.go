package node

import (
	"context"
	"errors"
	"io"
	"path/filepath"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/nodebackup"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backups"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/calls"
)

// scheduleBackups returns nil for a node that makes none. By default a node makes them in its
// data directory.
func (c *core) scheduleBackups(cluster layout.ClusterID) *backups.Schedule {
	if c.cfg.BackupDir == backupsOff {
		return nil
	}
	cfg := backups.Config{
		FS: vfs.OS{}, Dir: c.cfg.BackupDir, Node: c.cfg.Name, Cluster: cluster,
		Interval: c.cfg.BackupInterval, Keep: c.cfg.BackupKeep,
		Write: c.writeBackup, Verify: verifyBackup, Now: c.cfg.Now, Logger: c.log,
	}
	if cfg.Dir == "" {
		cfg.Dir, cfg.Shared = filepath.Join(c.cfg.DataDir, datadir.BackupsDir), true
		cfg.Verify = metadata.CheckBackup // the audit compares the rows, and the only copy needs a backup even if they disagree
	} else {
		cfg.Check = func() (bool, error) {
			to, err := nodebackup.CheckDestination(c.cfg.BackupDir, c.cfg.DataDir, c.cfg.driveDirs())
			return to.SharedWith != "", err
		}
	}
	return backups.New(cfg)
}

// writeBackup waits for the cluster to form: a backup without its stores would restore nothing.
func (c *core) writeBackup(ctx context.Context, w io.Writer) error {
	if admin.CountGroups(c.view.Current()).Total == 0 {
		return calls.ErrStarting
	}
	return c.registry.Backup(ctx, w)
}

// verifyBackup also refuses rows that contradict each other, or they would push out the sound backups.
func verifyBackup(r io.Reader) error {
	report, err := metadata.VerifyBackup(r, func(int) {})
	if err == nil && len(report.Problems) > 0 {
		return errors.New("the registry is inconsistent; run partctl registry backup to list the problems")
	}
	return err
}
