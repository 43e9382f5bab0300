package datadir

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/vfs"
)

// MirrorDir is the directory in a store on another drive than the data directory that has
// what is in there but the store: the mirror of the registry, and the mirrored files.
const MirrorDir = "mirror"

// mirrored are the files that a start needs besides the registry, and those that help it.
var mirrored = []string{SecretsFile, TokenName, peersFile, IdentityFile}

// BackupMountsFile is in the data directory. Each line is a mount point that has taken backups.
const BackupMountsFile = "backup-mounts"

// OnOtherDrive reports whether two directories are there, each on a file system of its own.
func OnOtherDrive(a, b string) bool {
	one, errOne := vfs.Device(a)
	other, errOther := vfs.Device(b)
	return errOne == nil && errOther == nil && one != other
}

// MirrorFiles brings the files in a mirror up to date, durably.
func MirrorFiles(dir, mirror string) error {
	for _, name := range mirrored {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if there, err := os.ReadFile(filepath.Join(mirror, name)); err == nil && bytes.Equal(b, there) {
			continue
		}
		if err := writeFile(mirror, name, b); err != nil {
			return err
		}
	}
	mirrorBackupMounts(dir, mirror)
	return nil
}

// mirrorBackupMounts ignores errors, because neither a mirror nor a recovery may fail for this file.
func mirrorBackupMounts(dir, mirror string) {
	to := filepath.Join(mirror, BackupMountsFile)
	b, err := os.ReadFile(filepath.Join(dir, BackupMountsFile))
	if errors.Is(err, fs.ErrNotExist) {
		_ = os.Remove(to)
	} else if there, _ := os.ReadFile(to); err == nil && !bytes.Equal(b, there) {
		_ = writeFile(mirror, BackupMountsFile, b)
	}
}
