package node

import (
	"context"
	"errors"
	"io"
	"path/filepath"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/backup/registrybackup"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/calls"
)

// scheduleBackups returns the schedule for automatic backups of the registry (the metadata store), or nil if they
// are disabled. By default, the backups are written to a directory in the data directory.
func (c *core) scheduleBackups(cluster layout.ClusterID) *registrybackup.Schedule {
	if c.cfg.BackupDir == backupsOff {
		return nil
	}
	cfg := registrybackup.Config{
		FS: vfs.OS{}, Dir: c.cfg.BackupDir, Node: c.cfg.Name, Cluster: cluster,
		LiveInterval: c.pace.backupInterval, LiveKeep: c.pace.backupKeep,
		Write: c.writeBackup, Verify: verifyBackup, Now: c.cfg.Now, Logger: c.log,
	}
	if cfg.Dir == "" {
		cfg.Dir, cfg.Shared = filepath.Join(c.cfg.DataDir, datadir.BackupsDir), true
		cfg.Verify = metadata.CheckBackup // verify only the checksums, so that inconsistent backups are kept; see verifyBackup for the reason
	} else {
		cfg.Check = func() (bool, error) {
			to, err := nodebackup.CheckDestination(c.cfg.BackupDir, c.cfg.DataDir, c.cfg.driveDirs())
			return to.SharedWith != "", err
		}
	}
	return registrybackup.New(cfg)
}

// writeBackup writes a backup of the registry to w. It fails while a new cluster has no placement groups yet,
// because such an early backup might not list the cluster's drives, and would be useless for a restore. The backup
// schedule tries again later.
func (c *core) writeBackup(ctx context.Context, w io.Writer) error {
	if admin.CountGroups(c.view.Current()).Total == 0 {
		return calls.ErrStarting
	}
	return c.registry.Backup(ctx, w)
}

// verifyBackup verifies the checksums of a new backup, and also that the metadata in it is consistent. The backup
// schedule rejects a backup that fails verification. It keeps only the newest backups, so without the consistency
// check, backups of an inconsistent registry would eventually replace all good backups.
//
// verifyBackup is used only if Config.BackupDir is set. Otherwise the backups go to the default directory, where
// even inconsistent backups are kept: the operator may have no other backups, and an inconsistent backup is better
// than none. In both cases, the operator learns of inconsistent metadata from the registry's own periodic check.
func verifyBackup(r io.Reader) error {
	report, err := metadata.VerifyBackup(r, func(int) {})
	if err == nil && len(report.Problems) > 0 {
		return errors.New("the registry is inconsistent; run partctl registry backup to list the problems")
	}
	return err
}
