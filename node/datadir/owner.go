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

// OwnerOf returns the owner of the identity file, node.json, in the data directory dir. If that file is missing or
// belongs to root, OwnerOf returns the owner of dir itself. It returns root if dir does not exist.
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

// Take makes o the owner of the files in and below dir that belong to root, so that the node can open the files
// that a command run as root has written. It skips system directories such as lost+found. Take does nothing unless
// this process runs as root. It never follows a symbolic link out of dir.
func (o Owner) Take(dir string) error {
	return o.take(dir, func(_ string, info fs.FileInfo) (bool, error) { return uidOf(info) == 0, nil })
}

// TakeFrom is like Take, but changes the owner of files that belong to any user. The callback `own` selects what
// to change. TakeFrom calls it with "." for dir itself, and with the name of each top-level entry of dir. If the
// callback returns true for an entry, TakeFrom changes that entry and the entries below it. It does not change
// symbolic links, or system entries such as lost+found.
//
// TakeFrom follows a symbolic link only if the link is a selected top-level entry, belongs to root, and has the
// name of a folder that a node creates (see IsOwnFolder). It then treats the linked directory like dir, but
// prefixes the names that it passes to the callback. For a link named "store", it passes "store/." for the linked
// directory, and "store/NAME" for each entry NAME in that directory.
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

// take makes o the owner of each file in and below dir for which the callback `choose` returns true. The callback
// can return fs.SkipDir to skip a directory. System directories such as lost+found are always skipped.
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
