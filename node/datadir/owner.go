package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/partstore/partstore/internal/vfs"
)

// Owner is the account that runs a node. The zero Owner is root.
type Owner struct{ UID, GID int }

// OwnerOf returns who owns the node in dir, or else the directory. It is root if neither exists.
func OwnerOf(dir string) Owner {
	for _, path := range []string{filepath.Join(dir, IdentityFile), dir} {
		if info, err := os.Stat(path); err == nil {
			if stat := info.Sys().(*syscall.Stat_t); stat.Uid != 0 {
				return Owner{int(stat.Uid), int(stat.Gid)}
			}
		}
	}
	return Owner{}
}

// Take gives o the files that root owns in dir, so that the node can open what a command has
// written there. It does nothing unless this process is root, and never leaves dir through a link.
func (o Owner) Take(dir string) error {
	if o.UID == 0 || os.Geteuid() != 0 {
		return nil
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	err = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && vfs.IsSystemEntry(entry.Name()):
			return fs.SkipDir
		}
		info, err := entry.Info()
		if err != nil || info.Sys().(*syscall.Stat_t).Uid != 0 {
			return err
		}
		return root.Lchown(name, o.UID, o.GID)
	})
	if err != nil {
		err = fmt.Errorf("give the files in %s to user %d: %w", dir, o.UID, err)
	}
	return errors.Join(err, root.Close())
}
