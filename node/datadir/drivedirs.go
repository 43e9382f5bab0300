package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// This file tracks the directories of a node's drives ("stores" in the code).
//
// The setting store_dirs normally lists these directories. An "added" drive is one that an operator added while
// the node was running, so store_dirs does not list it. Its directory is recorded in node.json, the node's
// identity file. In case the data directory is lost, the directory is also recorded in the trace file, a small
// file outside the data directory (see trace.go).
//
// A starting node looks for existing drives both in store_dirs and in the directories of added drives. It creates
// new drives in empty directories of store_dirs, but never in the directory of an added drive.

// DriveDirs returns storeDirs, followed by the directories of the added drives of the node whose data directory is
// dir.
func DriveDirs(dir string, storeDirs []string) []string {
	return withAdded(storeDirs, addedDrives(dir))
}

func addedDrives(dir string) []KnownDrive {
	if dir == "" {
		return nil
	}
	if id, err := read(dir); err == nil {
		return id.AddedDrives()
	}
	t, _, _ := nearestTrace(dir) // ignore the error; it is reported elsewhere if the node needs the trace file
	return t.Added
}

// AddedDrives returns the added drives, whose directories the node uses even if store_dirs does not list them.
func (id Identity) AddedDrives() []KnownDrive {
	return slices.DeleteFunc(slices.Clone(id.Drives), func(k KnownDrive) bool { return !k.Added })
}

// IsDead reports whether id.Stores records the given drive as marked dead.
func (id Identity) IsDead(drive layout.DriveID) bool { return id.Known(drive).Dead }

// Known returns the entry of id.Stores for store, or the zero value if there is no such entry.
func (id Identity) Known(drive layout.DriveID) KnownDrive {
	if i := slices.IndexFunc(id.Drives, func(k KnownDrive) bool { return k.Drive == drive }); i >= 0 {
		return id.Drives[i]
	}
	return KnownDrive{}
}

// Forget clears the Added flag of store, so that later starts no longer search its directory.
func (id *Identity) Forget(drive layout.DriveID) {
	id.edit(drive, func(k KnownDrive) KnownDrive { k.Added = false; return k })
}

func (id *Identity) edit(drive layout.DriveID, change func(KnownDrive) KnownDrive) {
	id.Drives = slices.Clone(id.Drives) // copies of the Identity may share the slice
	for i, k := range id.Drives {
		if k.Drive == drive {
			id.Drives[i] = change(k)
		}
	}
}

func withAdded(dirs []string, known []KnownDrive) []string {
	dirs = slices.Clone(dirs)
	for _, k := range known {
		if k.Added && !containsDir(dirs, k.Dir) {
			dirs = append(dirs, k.Dir)
		}
	}
	return dirs
}

// containsDir reports whether dirs contains dir. It compares only the paths, because a file system call could hang
// on a failing drive.
func containsDir(dirs []string, dir string) bool {
	return slices.ContainsFunc(dirs, func(other string) bool { return SameDir(other, dir) })
}

// SameDir reports whether a and b are the same path after both are made absolute and cleaned. It does not follow
// symbolic links.
func SameDir(a, b string) bool { return a != "" && b != "" && absolute(a) == absolute(b) }

func absolute(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		return abs
	}
	return filepath.Clean(dir)
}

// Directories returns all directories that the node searches for its drives.
func (cfg DrivesConfig) Directories() (dirs []string) {
	if !cfg.NoOwnDrive {
		dirs = append(dirs, filepath.Join(cfg.DataDir, StoreDir))
	}
	for _, dir := range withAdded(cfg.Dirs, cfg.Identity.Drives) {
		dirs = append(dirs, filepath.Clean(dir))
	}
	return dirs
}

func (o *opener) isAdded(dir string) bool { return dir != o.own && !containsDir(o.Dirs, dir) }

// foundIn returns k, updated to record that the drive was found in dir.
func (o *opener) foundIn(k KnownDrive, dir string) KnownDrive {
	k.Dir, k.Added, k.Creating, k.Mount = dir, dir != o.own && (k.Added || o.isAdded(dir)), false, o.separateMount(dir)
	if k.Added {
		k.Dir = absolute(dir)
	}
	return k
}

// separateMount is like mountOf, but returns "" if dir is on the root file system or on the same file system as
// the data directory.
func (o *opener) separateMount(dir string) string {
	if at := mountOf(dir); at != string(filepath.Separator) && OnOtherDrive(dir, o.DataDir) {
		return at
	}
	return ""
}

// mountOf returns the mount point of the file system that dir is on, or "" if dir does not exist.
func mountOf(dir string) string {
	at, err := mountPoint(vfs.Resolve(absolute(dir)))
	if err != nil {
		return ""
	}
	return at
}

// unmountedFrom reports whether dir is at or below the drive's recorded mount point, and nothing is mounted there
// now.
func (k KnownDrive) unmountedFrom(dir string) bool {
	return k.Mount != "" && vfs.Within(vfs.Resolve(absolute(dir)), k.Mount) && !vfs.Within(mountOf(dir), k.Mount)
}

// vacatedBy reports whether no new drive may be created in the empty directory dir, because dir belonged to a
// drive that is now marked dead. `former` is that drive. A new drive is refused in two cases:
//
//   - The dead drive's file system has been unmounted, or dir no longer exists.
//   - Another drive has replaced the dead drive, and dir is on the root file system or on that of the data
//     directory.
//
// In both cases, a new drive in dir could fill the root file system.
func (o *opener) vacatedBy(dir string) (former layout.DriveID, found bool) {
	for _, k := range o.Identity.Drives {
		switch {
		case dir == o.own || !SameDir(k.Dir, dir) || k.Creating:
		case !k.Dead:
			return former, false
		default: // if several dead drives have used dir, the result is based on the last of them in the list
			replaced := slices.ContainsFunc(o.Identity.Drives, func(other KnownDrive) bool { return other.Replaces == k.Drive && !other.Creating })
			former, found = k.Drive, k.unmountedFrom(dir) || mountOf(dir) == "" || replaced && o.separateMount(dir) == ""
		}
	}
	_, elsewhere := o.found[former]
	return former, found && !elsewhere
}

// explainAdded adjusts the entries of `stores` that are for the directories of added drives, and returns the new
// list. It removes an entry that has no drive ID, because no drive of this node is in that directory or is
// expected there. If a drive is expected but the directory has none, it sets the entry's error to
// chunkstore.ErrMissing.
func (o *opener) explainAdded(drives []Drive) []Drive {
	drives = slices.DeleteFunc(drives, func(s Drive) bool { return s.ID.IsZero() && o.isAdded(s.Dir) })
	for i, s := range drives {
		if s.Disk == nil && o.isAdded(s.Dir) && errors.Is(s.Err, fs.ErrNotExist) {
			drives[i].Err = fmt.Errorf("drive %s %w", s.ID, chunkstore.ErrMissing)
		}
	}
	return drives
}
