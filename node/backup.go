package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/nodebackup"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backups"
	"github.com/partstore/partstore/node/datadir"
)

// checkBackups reports what is wrong with the settings of backups.
func (c Config) checkBackups() error {
	switch {
	case c.BackupInterval < backups.MinInterval:
		return fmt.Errorf("backup_interval %s is shorter than %s", c.BackupInterval, backups.MinInterval)
	case c.BackupKeep < 1:
		return fmt.Errorf("backup_keep must be at least 1, not %d", c.BackupKeep)
	}
	return nil
}

// backupsOff is the value of backup_dir that turns the default backups off.
const backupsOff = "off"

// backupDir is the directory that the settings name for backups, or empty.
func (c Config) backupDir() string {
	if c.BackupDir == backupsOff {
		return ""
	}
	return c.BackupDir
}

// scheduleBackups returns nil for a node that makes none. By default a node makes them in its
// data directory.
func (n *Node) scheduleBackups(cluster layout.ClusterID) *backups.Schedule {
	if n.cfg.BackupDir == backupsOff {
		return nil
	}
	cfg := backups.Config{
		FS: vfs.OS{}, Dir: n.cfg.BackupDir, Node: n.cfg.Name, Cluster: cluster,
		Interval: n.cfg.BackupInterval, Keep: n.cfg.BackupKeep,
		Write: n.writeBackup, Verify: verifyBackup, Now: n.cfg.Now, Logger: n.log,
	}
	if cfg.Dir == "" {
		cfg.Dir, cfg.Shared = filepath.Join(n.cfg.DataDir, datadir.BackupsDir), true
		cfg.Verify = metadata.CheckBackup // the audit compares the rows, and the only copy needs a backup even if they disagree
	} else {
		cfg.Check = func() (bool, error) {
			to, err := nodebackup.CheckDestination(n.cfg.BackupDir, n.cfg.DataDir, n.cfg.driveDirs())
			return to.SharedWith != "", err
		}
	}
	return backups.New(cfg)
}

// writeBackup waits for the cluster to form: a backup without its stores would restore nothing.
func (n *Node) writeBackup(ctx context.Context, w io.Writer) error {
	if admin.CountGroups(n.currentView()).Total == 0 {
		return errStarting
	}
	return n.registry.Backup(ctx, w)
}

// verifyBackup also refuses rows that contradict each other, or they would push out the sound backups.
func verifyBackup(r io.Reader) error {
	report, err := metadata.VerifyBackup(r, func(int) {})
	if err == nil && len(report.Problems) > 0 {
		return errors.New("the registry is inconsistent; run partctl registry backup to list the problems")
	}
	return err
}

// backupStatus is nil for a node that makes no backups, or has not opened its registry.
func (n *Node) backupStatus() *admin.Backup {
	if !n.isOpen() || n.backups == nil {
		return nil
	}
	s := n.backups.State()
	b := &admin.Backup{Dir: s.Dir, File: s.File, Made: s.Made, Old: s.Old}
	if s.Fault != nil {
		b.Fault = s.Fault.Error()
	}
	return b
}
