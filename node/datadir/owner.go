package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/vfs"
)

// Owner is the account that runs a node. The zero Owner is root.
type Owner struct{ UID, GID int }

// OwnerOf returns who owns the node in dir, or else the directory. It is root if neither exists.
func OwnerOf(dir string) Owner {
	for _, path := range []string{filepath.Join(dir, IdentityFile), dir} {
		if info, err := os.Stat(path); err == nil {
			if uid, gid := vfs.Owner(info); uid != 0 {
				return Owner{uid, gid}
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
		if err != nil {
			return err
		}
		if uid, _ := vfs.Owner(info); uid != 0 {
			return nil
		}
		return root.Lchown(name, o.UID, o.GID)
	})
	if err != nil {
		err = fmt.Errorf("give the files in %s to user %d: %w", dir, o.UID, err)
	}
	return errors.Join(err, root.Close())
}
