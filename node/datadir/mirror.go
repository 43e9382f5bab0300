package datadir

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/vfs"
)

// MirrorDir is the name of the directory that holds a node's mirror. A mirror is a copy of the registry (the
// metadata store) and of the small files in the data directory, kept on another drive of the same node in case the
// data directory is lost. Package metadata mirrors the registry, and MirrorFiles mirrors the small files.
const MirrorDir = "mirror"

// mirrored lists the files that a node reads when it starts, apart from the registry and the secrets.
var mirrored = []string{peersFile, IdentityFile}

// BackupMountsFile is the name of a file in the data directory. Each of its lines is a mount point to which
// backups have been written. It is mirrored too, but a node can start without it.
const BackupMountsFile = "backup-mounts"

// OnOtherDrive reports whether the directories a and b both exist and are on different file systems.
func OnOtherDrive(a, b string) bool {
	one, errOne := vfs.Device(a)
	other, errOther := vfs.Device(b)
	return errOne == nil && errOther == nil && one != other
}

// MirrorFiles durably copies the secrets and the mirrored files from the directory `dir` to the directory `mirror`.
// It skips files that are absent from dir or unchanged.
func MirrorFiles(dir, mirror string) error {
	secrets, err := ReadSecretFiles(dir)
	if err == nil {
		err = secrets.CopyTo(mirror)
	}
	// The mirror keeps its copy of a secrets.json that is damaged or missing.
	if err != nil && !errors.Is(err, errDamaged) && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return MirrorFilesWithoutSecrets(dir, mirror)
}

// MirrorFilesWithoutSecrets is like MirrorFiles, for a node whose secrets are split among its drives.
func MirrorFilesWithoutSecrets(dir, mirror string) error {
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

// mirrorBackupMounts copies BackupMountsFile from dir to mirror. If dir has no such file, it removes the file from
// mirror. It ignores errors, because the file is not important enough to make MirrorFiles fail.
func mirrorBackupMounts(dir, mirror string) {
	to := filepath.Join(mirror, BackupMountsFile)
	b, err := os.ReadFile(filepath.Join(dir, BackupMountsFile))
	if errors.Is(err, fs.ErrNotExist) {
		_ = os.Remove(to)
	} else if there, _ := os.ReadFile(to); err == nil && !bytes.Equal(b, there) {
		_ = writeFile(mirror, BackupMountsFile, b)
	}
}
