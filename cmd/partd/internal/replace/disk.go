package replace

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/cmd/internal/newdisk"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// disk describes the new disk.
type disk struct {
	mount string // the mount point
	dir   string // the node's directory at or below mount, as the node spells it
	data  bool   // dir is the data directory

	mounted bool
	target  string         // where mount leads, if it has a symbolic link
	owned   bool           // dir exists, and the node's user can write to it
	holds   layout.DriveID // the drive in dir, unless that is the data directory
	stray   string         // an entry that keeps the file system from being empty
	vacant  bool           // dir has at most what an interrupted attempt leaves
}

// locate finds the directory that the node has, or will have, on the disk at path.
func locate(path, dataDir string, driveDirs []string, known []datadir.KnownDrive) (d disk, err error) {
	for _, k := range known {
		if datadir.SameDir(k.Dir, path) && k.Mount != "" && vfs.Within(path, k.Mount) && !datadir.IsMountPoint(path) {
			path = k.Mount // health names a drive by its directory
		}
	}
	info, err := os.Stat(path)
	if err != nil {
		return d, fmt.Errorf("%w; mount the new disk there first", err)
	}
	if !info.IsDir() {
		return d, fmt.Errorf("%s is not a directory; create a file system on the disk, mount it, and give the mount point", terminal.Word(path))
	}
	resolved := vfs.Resolve(path)
	d = disk{mount: path, dir: path, mounted: resolved != "/" && datadir.IsMountPoint(resolved)}
	if resolved != path {
		d.target = resolved
	}
	dirs := slices.DeleteFunc(slices.Clone(driveDirs), func(dir string) bool { return !d.contains(dir) })
	switch {
	case d.contains(dataDir):
		d.dir, d.data = dataDir, true
	case len(dirs) > 1:
		return d, fmt.Errorf("%s holds the directories of several drives; give the mount point of one disk", terminal.Word(path))
	case len(dirs) == 1:
		d.dir = dirs[0]
	}
	if at := datadir.Unmounted(d.dir); at != "" {
		return d, fmt.Errorf("%s is listed in /etc/fstab but is not mounted; mount the new disk first", terminal.Word(at))
	}
	return d, nil
}

// contains reports whether dir is on this disk, and not on another one that is mounted below it.
func (d disk) contains(dir string) bool {
	mount := vfs.Resolve(d.mount)
	for at := vfs.Resolve(dir); at != mount; at = filepath.Dir(at) {
		if !vfs.Within(at, mount) || datadir.IsMountPoint(at) {
			return false
		}
	}
	return true
}

// examine reads what is on the disk.
func (d *disk) examine(user User) (err error) {
	d.owned = user.canWrite(d.dir)
	if d.data {
		d.vacant, err = datadir.AwaitsNode(d.dir)
	} else {
		d.vacant = chunkstore.CheckEmpty(vfs.OS{}, d.dir) == nil
		d.holds, _, err = chunkstore.Identify(vfs.OS{}, d.dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; check that the new disk is mounted, and not the old one", err)
	}
	d.stray, err = d.fileSystem().Stray()
	return err
}

// fileSystem returns the disk, with what an interrupted attempt may have left on it.
func (d disk) fileSystem() newdisk.Disk {
	dir := vfs.Resolve(d.dir)
	return newdisk.Disk{Mount: d.mount, Dir: d.dir, Expected: func(path string, e fs.DirEntry) bool {
		return path == dir && d.owned && d.vacant || d.data && e.Type().IsRegular() && isMarker(path, dir)
	}}
}

func isMarker(path, dataDir string) bool {
	note := filepath.Join(dataDir, datadir.ReplacementFile)
	return strings.TrimSuffix(path, vfs.TempSuffix) == note || datadir.IsTracePath(path, dataDir)
}

// checkNew returns an error unless the disk is an empty, mounted file system that the node has or may be given.
func (d disk) checkNew() error {
	mount := terminal.Word(d.mount)
	switch {
	case d.target != "" && !d.owned:
		return fmt.Errorf("%s leads through a symbolic link; if the new disk is mounted at %s, give that path", mount, terminal.Word(d.target))
	case !d.mounted:
		return newdisk.NotMounted(d.mount)
	case d.stray != "":
		return newdisk.NotEmpty(d.mount, d.stray)
	}
	return nil
}

// handOver gives the directories from the mount point down to d.dir to the user. It first writes the note, if there is
// one, so that the node can never start there without it.
func (d disk) handOver(user User, note *datadir.Replacement) error {
	if note == nil {
		return d.fileSystem().Give(user.User, nil)
	}
	return d.fileSystem().Give(user.User, func() (string, error) { return datadir.ReplacementFile, datadir.SaveReplacement(d.dir, *note) })
}
