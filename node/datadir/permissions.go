package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

// OwnershipError is a permission error that already says how to change the owner.
type OwnershipError struct{ error }

// Unwrap returns the permission error with its advice.
func (e OwnershipError) Unwrap() error { return e.error }

// explainPermission adds advice about the ownership of dir to err, if err is a permission error. It returns other
// errors unchanged. Wrong ownership is the most common mistake in containers, and after a first start as root.
func explainPermission(dir string, err error) error {
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	info, errStat := os.Stat(dir)
	if errStat != nil {
		return err
	}
	owner, _ := vfs.Owner(info)
	if owner < 0 {
		return err
	}
	if owner == os.Geteuid() {
		return OwnershipError{fmt.Errorf("%w: if partd or partctl ran as root in this directory, "+
			"restore the ownership of its files with \"chown -R %d %s\"", err, owner, dir)}
	}
	if mayBeShared(dir) {
		return fmt.Errorf("%w: directory %s belongs to user %d, and has files that are not a node's. Use a dedicated directory, such as %s",
			err, dir, owner, terminal.Word(filepath.Join(dir, "partstore")))
	}
	if TracePath(dir) != "" && LacksIdentity(dir) && isMountPoint(dir) {
		err = fmt.Errorf("%w (if this is a new disk, run as root: partd replace-drive %s)", err, terminal.Word(dir))
	}
	return OwnershipError{fmt.Errorf("%w: directory %s belongs to user %d, but this process runs as user %d. "+
		"Run as its owner, or change the owner with \"chown -R %[4]d:%d %s\". "+
		"For a container's bind mount, run chown on the host directory, or use a named volume",
		err, dir, owner, os.Geteuid(), os.Getegid(), terminal.Word(dir))}
}

// mayBeShared reports whether dir contains files but is not a node's data directory. Other programs may use such a
// directory, so the operator must not be advised to change its owner.
func mayBeShared(dir string) (shared bool) {
	// If dir is unreadable, assume that it is a data directory. A data directory has mode 0700, so only its owner
	// can read it.
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if slices.Contains([]string{IdentityFile, SecretsFile, lockFile}, e.Name()) {
			return false
		}
		shared = shared || e.Name() != "lost+found"
	}
	return shared
}

// Make creates a data directory if it is missing.
func Make(dir string) error {
	if _, err := os.Stat(dir); errors.Is(err, syscall.EIO) { // MkdirAll would report that its parent exists
		return fmt.Errorf("the disk of the data directory has failed; check the kernel log: %w", err)
	}
	err := os.MkdirAll(dir, 0o700)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: create it for this user with \"sudo install -d -o %d -g %d %s\". For a container's bind mount, do that on the host",
			err, os.Geteuid(), os.Getegid(), terminal.Word(dir))
	}
	return err
}
