package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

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
	return o.take(dir, func(_ string, info fs.FileInfo) (bool, error) { return uidOf(info) == 0, nil })
}

// TakeFrom is Take for the files of any user. It changes only the entries of dir that own accepts,
// with all that they contain; "." is dir itself. It follows such an entry if it is a link that root made,
// and then asks own about ENTRY/. and each ENTRY/NAME.
func (o Owner) TakeFrom(dir string, own func(name string) bool) error {
	return o.take(dir, func(name string, info fs.FileInfo) (bool, error) {
		topLevel := !strings.Contains(name, "/")
		switch {
		case topLevel && !own(name):
			if info.IsDir() && name != "." {
				return false, fs.SkipDir
			}
			return false, nil
		case info.Mode()&fs.ModeSymlink == 0:
			return uidOf(info) != o.UID && !vfs.IsSystemEntry(info.Name()), nil
		case topLevel && uidOf(info) == 0 && IsOwnFolder(name):
			return false, o.TakeFrom(filepath.Join(dir, name), func(inner string) bool { return own(name + "/" + inner) })
		}
		return false, nil
	})
}

func uidOf(info fs.FileInfo) int {
	uid, _ := vfs.Owner(info)
	return uid
}

// take gives o the files in dir that choose accepts. choose can return fs.SkipDir.
func (o Owner) take(dir string, choose func(name string, info fs.FileInfo) (bool, error)) error {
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
		if chosen, err := choose(name, info); !chosen {
			return err
		}
		return root.Lchown(name, o.UID, o.GID)
	})
	if err != nil {
		err = fmt.Errorf("give the files in %s to user %d: %w", dir, o.UID, err)
	}
	return errors.Join(err, root.Close())
}
