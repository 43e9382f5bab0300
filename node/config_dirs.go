package node

import (
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/datadir"
)

// driveDirs returns the directories of the drives outside DataDir: those in StoreDirs, and those that an operator
// added with "partctl drive add".
func (c Config) driveDirs() []string { return datadir.DriveDirs(c.DataDir, c.StoreDirs) }

// isStandalone reports whether c configures a single node, with no other nodes to join or wait for.
func (c Config) isStandalone() bool {
	return len(c.Seeds) == 0 && c.BootstrapExpect <= 1 && c.Invitation == nil
}

// backupsOff is the value of Config.BackupDir that disables automatic registry backups.
const backupsOff = "off"

// backupDir returns the configured directory for registry backups. It returns "" if backups are disabled, or if no
// directory is configured, in which case the backups go to a default directory.
func (c Config) backupDir() string {
	if c.BackupDir == backupsOff {
		return ""
	}
	return c.BackupDir
}

// CopySettingFiles reads the node's configuration file (SettingsFile) and the files that it refers to
// (SettingFiles) into SettingCopies. A process calls it before dropping its privileges. Backups of the node can
// then include those files even if the process can no longer read them. uid is the ID of the user that the process
// will run as.
func (c *Config) CopySettingFiles(uid int) {
	b := admin.BackupNode{UID: uid, SettingsFile: c.SettingsFile}
	nodebackup.ReadSettings(&b, c.SettingFiles, nil)
	c.SettingCopies = b.Files
}
