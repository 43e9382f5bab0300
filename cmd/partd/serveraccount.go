package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/backup/registrybackup"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/minio/miniocompat"
)

// fullAccess is what a node needs in a directory.
const fullAccess = unix.R_OK | unix.W_OK | unix.X_OK

// planSwitch checks that a node could run as the user in MINIO_USERNAME, before anything changes
// its owner. It returns that user, or the zero account if the process stays who it is. It loads
// a certificate that only root can read into cfg, and the files that backups need.
func planSwitch(wanted *miniocompat.Account, cfg *node.Config) (a account, err error) {
	if wanted == nil || wanted.UID == os.Geteuid() {
		return a, nil
	}
	if os.Geteuid() != 0 {
		cfg.Logger.Warn("MINIO_USERNAME is ignored because the server was not started as root")
		return a, nil
	}
	a = account{name: wanted.Name, uid: wanted.UID, gid: wanted.GID, groups: []int{wanted.GID}}
	if err := a.do(func() error { return nil }); err != nil {
		return a, fmt.Errorf("MINIO_USERNAME: %w; allow the capabilities SETUID, SETGID and CHOWN, or remove the variable", err)
	}
	if cfg.BackupDir != "" && cfg.BackupDir != "off" {
		_ = os.MkdirAll(cfg.BackupDir, 0o700) // the node reports a directory that it cannot use
	}
	for _, dir := range writtenDirs(*cfg) {
		if err := a.openPathTo(dir, cfg.Logger); err != nil {
			return a, fmt.Errorf("MINIO_USERNAME: %w; change its permissions, or remove the variable", err)
		}
	}
	if path := cfg.AdminTokensFile; a.isDenied(path, unix.R_OK) {
		return a, fmt.Errorf("MINIO_USERNAME: user %d cannot read admin_tokens_file %s; change its permissions, or remove the variable", a.uid, path)
	}
	if file := cfg.AdminTokenFile; file != nil && a.isDenied(file.Path(), unix.R_OK) {
		cfg.Logger.Warn("the user in MINIO_USERNAME cannot read admin_token_file, so a new token takes effect only after a restart", "uid", a.uid)
		cfg.AdminTokenFile = nil
	}
	cfg.CopySettingFiles(a.uid)
	if a.isDenied(cfg.ClientTLSCert, unix.R_OK) || a.isDenied(cfg.ClientTLSKey, unix.R_OK) {
		cfg.Logger.Warn("the user in MINIO_USERNAME cannot read the TLS certificate or its key, so a renewed one takes effect only after a restart", "uid", a.uid)
		cfg.ClientCertificate, err = front.LoadCertificate(cfg.ClientTLSCert, cfg.ClientTLSKey)
	}
	return a, err
}

// openPathTo lets the account pass through the directories above path. It changes only those that
// hold nothing but the way to path: the node makes such directories, for root alone.
func (a account) openPathTo(path string, log *slog.Logger) error {
	above := filepath.Dir(path)
	if above == path || !a.isDenied(above, unix.X_OK) {
		return nil
	}
	if err := a.openPathTo(above, log); err != nil || !a.isDenied(above, unix.X_OK) {
		return err
	}
	entries, err := os.ReadDir(above)
	info, errStat := os.Stat(above)
	hasOthers := slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return e.Name() != filepath.Base(path) && !datadir.IsTracePath(filepath.Join(above, e.Name()), path)
	})
	if err != nil || errStat != nil || hasOthers {
		return fmt.Errorf("user %d cannot enter %s", a.uid, above)
	}
	mode := info.Mode() | 0o011
	if err := os.Chmod(above, mode); err != nil {
		return err
	}
	log.Warn("changed the mode of a parent directory so that the user in MINIO_USERNAME can pass through it", "dir", above, "from", info.Mode().String(), "to", mode.String())
	return nil
}

// isDenied reports whether permissions keep the account from using a path.
func (a account) isDenied(path string, mode uint32) bool {
	return errors.Is(a.do(func() error { return unix.Faccessat(unix.AT_FDCWD, path, mode, unix.AT_EACCESS) }), fs.ErrPermission)
}

// writtenDirs returns the directories that hold the node's data, the data directory first.
func writtenDirs(c node.Config) []string {
	if c.BackupDir == "" || c.BackupDir == "off" {
		return nodeDirs(c)
	}
	return append(nodeDirs(c), fullPath(c.BackupDir))
}

// takeOver gives the account the files of a node that is open but not running, and gives up root.
// Other files in its directories keep their owner.
func (a account) takeOver(c node.Config) error {
	if a.uid == 0 || os.Geteuid() != 0 {
		return nil
	}
	for i, dir := range writtenDirs(c) {
		takes := a.takesInDataDir
		if i >= len(nodeDirs(c)) {
			takes = a.takesInBackupDir
		} else if i > 0 {
			takes = a.takesOnDrive
		}
		err := datadir.Owner{UID: a.uid, GID: a.gid}.TakeFrom(dir, func(name string) bool { return takes(dir, name) })
		// Some file systems have no owners, and let any user write.
		if err != nil && (a.isDenied(dir, fullAccess) || a.isDenied(filepath.Join(dir, datadir.IdentityFile), unix.R_OK)) {
			return fmt.Errorf("MINIO_USERNAME: %w; change their owner yourself, or remove the variable", err)
		}
	}
	if dir := cmp.Or(c.BackupDir, filepath.Join(c.DataDir, datadir.BackupsDir)); dir != "off" && a.isDenied(dir, fullAccess) {
		c.Logger.Warn("registry backups will fail, because the user in MINIO_USERNAME cannot write to their directory. "+
			"A directory with other files keeps its owner; change its permissions, or set backup_dir to a directory of its own", "dir", dir, "uid", a.uid)
	}
	if err := a.takeAccessLog(c.AccessLogPath); err != nil {
		return fmt.Errorf("MINIO_USERNAME: %w", err)
	}
	c.Logger.Info("switching from root to the user in MINIO_USERNAME", "uid", a.uid, "gid", a.gid)
	return a.become()
}

// takesInDataDir reports whether an entry changes its owner. name is as in datadir.Owner.TakeFrom.
func (a account) takesInDataDir(dir, name string) bool {
	switch folder, entry, linked := strings.Cut(name, "/"); {
	case !linked:
		return miniocompat.IsOwnEntry(name) || name == "." && a.isDenied(dir, fullAccess)
	case folder == datadir.BackupsDir:
		return a.takesInBackupDir(filepath.Join(dir, folder), entry)
	case folder == datadir.StoreDir:
		return a.takesOnDrive(filepath.Join(dir, folder), entry)
	}
	return true
}

func (a account) takesOnDrive(dir, name string) bool {
	return datadir.IsOwnDriveEntry(name) || name == "." && a.isDenied(dir, fullAccess)
}

// takesInBackupDir leaves the directory itself alone if it has other files, which its owner could delete.
func (a account) takesInBackupDir(dir, name string) bool {
	if name != "." {
		return registrybackup.IsOwnFile(name)
	}
	entries, err := os.ReadDir(dir)
	shared := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !registrybackup.IsOwnFile(e.Name()) && !vfs.IsSystemEntry(e.Name()) })
	return err == nil && !shared && a.isDenied(dir, fullAccess)
}

func (a account) takeAccessLog(path string) error {
	if path == "" || path == "-" {
		return nil
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0o600)
	if err != nil {
		return nil //nolint:nilerr // the node reports a log that it cannot write
	}
	info, err := f.Stat()
	if err == nil && info.Mode().IsRegular() {
		err = f.Chown(a.uid, a.gid)
	}
	return errors.Join(err, f.Close())
}
