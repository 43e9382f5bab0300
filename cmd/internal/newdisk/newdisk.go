// Package newdisk lets a command that runs as root give a new disk to the node's user. A new file system belongs to root, and the
// service has no privilege to change that.
//
// Invariant: an owner changes only on a mounted file system that is empty, and only from its mount point down to the node's
// directory. A mistyped path therefore gives away no existing file.
package newdisk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// Disk is a file system that may be new.
type Disk struct {
	Mount string // the mount point
	Dir   string // the node's directory, at or below Mount; it need not exist

	// Expected, if not nil, accepts an entry that an interrupted attempt has left, with all that it contains.
	Expected func(path string, e fs.DirEntry) bool
}

// User is the account that runs the node.
type User struct {
	Name     string
	UID, GID int
}

// At returns the disk that is mounted at dir, if it is new, belongs to root, and this process can give it to user.
func At(dir string, user User) (d Disk, ok bool) {
	if os.Geteuid() != 0 || user.UID == 0 || !filepath.IsAbs(dir) {
		return d, false
	}
	d.Mount, d.Dir = filepath.Clean(dir), filepath.Clean(dir)
	info, err := os.Lstat(d.Mount)
	if err != nil || !info.IsDir() || info.Mode()&fs.ModeSticky != 0 { // like /tmp, a sticky directory is meant for all users
		return d, false
	}
	owner, _ := vfs.Owner(info)
	mountinfo, err := os.ReadFile("/proc/self/mountinfo")
	return d, err == nil && owner == 0 && isOwnFileSystem(string(mountinfo), d.Mount) && d.check() == nil
}

// isOwnFileSystem reports whether all that is mounted at dir is a whole file system or btrfs subvolume, and not on the device of the
// root file system. Disk.check does not ask for that, because the volumes of a pod are bind mounts of directories.
func isOwnFileSystem(mountinfo, dir string) (own bool) {
	mounts := vfs.ParseMounts(mountinfo)
	for _, m := range mounts {
		if m.Mountpoint != dir {
			continue
		}
		isSubvolume := m.FSType == "btrfs" && slices.Contains(strings.Split(m.VFSOptions, ","), "subvol="+m.Root)
		if m.Root != "/" && !isSubvolume {
			return false
		}
		for _, root := range mounts {
			if root.Mountpoint == "/" && root.Major == m.Major && root.Minor == m.Minor {
				return false
			}
		}
		own = true
	}
	return own
}

// Stray returns an entry of the file system that neither mkfs nor an interrupted attempt has made, or "".
func (d Disk) Stray() (stray string, _ error) {
	dir := vfs.Resolve(d.Dir)
	err := filepath.WalkDir(vfs.Resolve(d.Mount), func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.Expected != nil && d.Expected(path, e):
		case e.IsDir() && vfs.Within(dir, path):
			return nil
		case !vfs.IsSystemEntry(e.Name()):
			stray = path
			return fs.SkipAll
		}
		if e.IsDir() {
			return fs.SkipDir
		}
		return nil
	})
	return stray, err
}

// NotMounted returns the error for a path at which no disk is mounted.
func NotMounted(path string) error {
	return fmt.Errorf("%s is not the mount point of a disk; mount the new disk first, and give its mount point", terminal.Word(path))
}

// NotEmpty returns the error for a file system with a stray entry.
func NotEmpty(mount, stray string) error {
	return fmt.Errorf("the file system at %s is not empty: it contains %s; mount an empty one", terminal.Word(mount), terminal.Word(stray))
}

func (d Disk) check() error {
	if d.Mount == "/" || vfs.Resolve(d.Mount) != d.Mount || !datadir.IsMountPoint(d.Mount) {
		return NotMounted(d.Mount)
	}
	stray, err := d.Stray()
	if stray != "" {
		return errors.Join(NotEmpty(d.Mount, stray), err)
	}
	return err
}

// Describe returns the object of a sentence that begins with "give".
func (d Disk) Describe(user User) string {
	return fmt.Sprintf("the empty file system at %s to user %s", terminal.Word(d.Mount), user.Name)
}

// Give creates d.Dir, and gives it and the directories up to the mount point to user. It checks the disk again, because the
// operator may have taken long to answer. If write is not nil, it creates a file in d.Dir before the user can, and returns its name.
func (d Disk) Give(user User, write func() (name string, _ error)) error {
	root, err := os.OpenRoot(d.Mount)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // nothing is buffered

	if err := d.check(); err != nil {
		return err
	}
	below, err := filepath.Rel(d.Mount, vfs.Resolve(d.Dir))
	if err != nil {
		return err
	}
	if err := root.MkdirAll(below, 0o700); err != nil {
		return err
	}
	var paths []string
	for at := below; at != "."; at = filepath.Dir(at) {
		paths = append(paths, at)
	}
	paths = append(paths, ".")
	if write != nil {
		name, err := write()
		if err != nil {
			return err
		}
		paths = append(paths, filepath.Join(below, name))
	}
	for _, path := range slices.Backward(paths) { // d.Dir is last, because its owner shows that this step is done
		if err := root.Lchown(path, user.UID, user.GID); err != nil {
			return fmt.Errorf("give %s to user %s, which needs root: %w", terminal.Word(d.Mount), user.Name, err)
		}
	}
	return nil
}
