package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

// explain says whose the directory is if that is why this process may not use it: in a
// container, and after a first try as root, that is the most common mistake.
func explain(dir string, err error) error {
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
		return fmt.Errorf("%w: if partd or partctl ran as root in this directory, restore the ownership of its files with \"chown -R %d %s\"", err, owner, dir)
	}
	if mayBeShared(dir) {
		return fmt.Errorf("%w: directory %s belongs to user %d, and has files that are not a node's. Use a dedicated directory, such as %s",
			err, dir, owner, terminal.Word(filepath.Join(dir, "partstore")))
	}
	return fmt.Errorf("%w: directory %s belongs to user %d, but this process runs as user %d. Run as its owner, or change the owner with \"chown -R %[4]d:%d %s\". "+
		"For a container's bind mount, run chown on the host directory, or use a named volume", err, dir, owner, os.Geteuid(), os.Getegid(), terminal.Word(dir))
}

// mayBeShared reports whether dir has files but no node, so that its owner must not change.
func mayBeShared(dir string) (shared bool) {
	entries, _ := os.ReadDir(dir) // a node's directory is unreadable for others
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
	err := os.MkdirAll(dir, 0o700)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: create it for this user with \"sudo install -d -o %d -g %d %s\". For a container's bind mount, do that on the host",
			err, os.Geteuid(), os.Getegid(), terminal.Word(dir))
	}
	return err
}
