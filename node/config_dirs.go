package node

import (
	"github.com/partstore/partstore/internal/nodebackup"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// driveDirs are StoreDirs and the directories of the drives that were added to the running node.
func (c Config) driveDirs() []string { return datadir.DriveDirs(c.DataDir, c.StoreDirs) }

// namesNoOthers reports whether the settings are those of a single node.
func (c Config) namesNoOthers() bool {
	return len(c.Seeds) == 0 && c.BootstrapExpect <= 1 && c.Invitation == nil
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

// CopySettingFiles sets SettingCopies, for a process that will continue as the user with this ID.
func (c *Config) CopySettingFiles(uid int) {
	b := admin.BackupNode{UID: uid, SettingsFile: c.SettingsFile}
	nodebackup.ReadSettings(&b, c.SettingFiles, nil)
	c.SettingCopies = b.Files
}
