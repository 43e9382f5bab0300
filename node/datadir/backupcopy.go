package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/terminal"
)

// BackupCopyDir is the name of a directory on a drive. It holds a copy of the node's latest automatic registry
// backup, and the small files of the data directory. See "Backups on the drives" in DESIGN.md.
const BackupCopyDir = "registry-backup"

// BackupCopyAdvice says how to restore the lost data directory dir from the newest backup on the given drives. It
// returns "" if they have none.
func BackupCopyAdvice(dir string, driveDirs []string) string {
	file, written := newestBackupCopy(driveDirs)
	if file == "" {
		return ""
	}
	command := []string{"partctl", "registry", "restore", file, "--data-dir", dir, "--store-dirs", strings.Join(driveDirs, ",")}
	return fmt.Sprintf("The drives have a registry backup of %s, with the node's identity and secrets. Later changes are lost, "+
		"so use a newer backup file if you have one. To preview the restore, stop the node and run: %s",
		written.UTC().Format(time.RFC3339), terminal.Command(command))
}

// backupNameEnd is the layout of the time with which the name of an automatic backup ends.
const backupNameEnd = "20060102T150405Z.backup"

func newestBackupCopy(driveDirs []string) (file string, written time.Time) {
	for _, drive := range driveDirs {
		dir := filepath.Join(drive, BackupCopyDir)
		entries, _ := os.ReadDir(dir) // most drives have no copy
		for _, e := range entries {
			end := e.Name()[strings.LastIndex(e.Name(), "-")+1:]
			if made, err := time.Parse(backupNameEnd, end); err == nil && made.After(written) {
				file, written = filepath.Join(dir, e.Name()), made
			}
		}
	}
	return file, written
}

// savedNode is a directory on a drive that holds the files which MirrorFiles copies.
type savedNode struct {
	dir     string
	id      Identity
	written time.Time
}

// readSavedNode fails unless the identity, the secrets and the peers in dir are intact.
func readSavedNode(dir string) (saved savedNode, err error) {
	saved.dir = dir
	if saved.id, err = read(dir); err != nil {
		return saved, err
	}
	if _, err := LoadSecrets(dir); err != nil {
		return saved, err
	}
	for _, name := range copied {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.ModTime().After(saved.written) {
			saved.written = info.ModTime()
		}
	}
	_, err = LoadPeers(dir)
	return saved, err
}

// savedOn returns the intact copies of the files of the node that owns a drive.
func savedOn(drive UsedDrive) (all []savedNode) {
	for _, name := range []string{MirrorDir, BackupCopyDir} {
		if saved, err := readSavedNode(filepath.Join(drive.Dir, name)); err == nil && saved.id.owns(drive.Drive) {
			all = append(all, saved)
		}
	}
	return all
}
