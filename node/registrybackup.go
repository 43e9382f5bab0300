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

// scheduleBackups returns the schedule for automatic backups of the registry (the metadata store), or nil if they
// are disabled. By default, the backups are written to a directory in the data directory.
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
		cfg.Verify = metadata.CheckBackup // verifies only the checksums; see verifyBackup
	} else {
		cfg.Check = func() (bool, error) {
			to, err := nodebackup.CheckDestination(c.cfg.BackupDir, c.cfg.DataDir, c.cfg.driveDirs())
			return to.SharedWith != "", err
		}
	}
	return backups.New(cfg)
}

// writeBackup writes a backup of the registry to w. It fails until the cluster has placement groups, and the
// schedule then retries. An earlier backup might not list the cluster's drives, and would be useless for a
// restore.
func (c *core) writeBackup(ctx context.Context, w io.Writer) error {
	if admin.CountGroups(c.view.Current()).Total == 0 {
		return calls.ErrStarting
	}
	return c.registry.Backup(ctx, w)
}

// verifyBackup verifies the checksums of a backup, and also that its rows are consistent with each other.
// Otherwise inconsistent backups would in time replace all good ones.
//
// It is used only for a configured backup directory. The default directory may hold the only backups of the
// registry, so an inconsistent backup there is better than none. The registry's periodic audit reports
// inconsistent rows in either case.
func verifyBackup(r io.Reader) error {
	report, err := metadata.VerifyBackup(r, func(int) {})
	if err == nil && len(report.Problems) > 0 {
		return errors.New("the registry is inconsistent; run partctl registry backup to list the problems")
	}
	return err
}
