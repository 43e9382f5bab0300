package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

// The functions in this file open or create a single drive (a "store" in the code) while the node runs. They block
// if that drive hangs, but they do not access any other drive. The node lists its drives and their directories in
// node.json, the identity file in its data directory.

func (cfg DrivesConfig) opener() *opener {
	return &opener{DrivesConfig: cfg, own: filepath.Join(cfg.DataDir, StoreDir), found: map[layout.DriveID]string{}}
}

// Identify returns which of the node's drives is in dir, without opening the drive. If dir holds no drive at all,
// the Err field of the result matches fs.ErrNotExist.
func (cfg DrivesConfig) Identify(dir string) Drive {
	s := Drive{Dir: dir}
	cfg.opener().identify(&s)
	return s
}

// Open opens a drive that Identify has found, and records the drive's directory in node.json.
func (cfg DrivesConfig) Open(s Drive) Drive { return cfg.opener().openOne(s, false) }

func (o *opener) openOne(s Drive, makeIt bool) Drive {
	if s.Disk, s.Err = o.disk(s.Dir, s.ID, makeIt); s.Err != nil || s.ID == o.Identity.Drive {
		return s
	}
	known := o.Identity.Known(s.ID)
	now := o.foundIn(known, s.Dir)
	if now == known {
		return s
	}
	err := o.Change(func(id *Identity) {
		if id.NewDrive == s.ID {
			id.Remember(s.ID, false)
			id.NewDrive = layout.DriveID{}
		}
		id.edit(s.ID, func(k KnownDrive) KnownDrive { now.Drive, now.Dead = k.Drive, k.Dead; return now })
	})
	// treat the drive as not opened, because the next start might not find it without the record in node.json
	if err != nil {
		s.Disk, s.Err = nil, errors.Join(err, s.Disk.Close())
	}
	return s
}

// Create creates and opens a drive in a directory that CheckNew has accepted. It first records the drive's ID and
// directory in node.json, so that a crash leaves either no drive, or a drive that the next start opens.
func (cfg DrivesConfig) Create(dir string, replaces layout.DriveID) Drive {
	o, s := cfg.opener(), Drive{ID: layout.NewDriveID(), Dir: dir}
	s.Err = o.change(func(id *Identity) {
		id.Drives = slices.DeleteFunc(slices.Clone(id.Drives), func(k KnownDrive) bool { return k.Creating && k.Dir == dir })
		id.Drives = append(id.Drives, KnownDrive{Drive: s.ID, Dir: dir, Added: true, Creating: true, Replaces: replaces})
	})
	if s.Err != nil {
		return s
	}
	return o.openOne(s, true)
}

// NewDrive describes a directory that an operator wants to add as a drive.
type NewDrive struct {
	Dir      string         // an absolute, clean path
	Replaces layout.DriveID // the drive that the new drive replaces, or zero
	Others   []string       // the paths of the node's open drives, with symbolic links resolved
	// AllowUnmounted accepts a directory that looks like a mount point on which nothing is mounted.
	AllowUnmounted bool
}

// CheckNew returns an error if no drive should be created in d.Dir. It changes nothing.
func (cfg DrivesConfig) CheckNew(d NewDrive) error {
	resolved := vfs.Resolve(d.Dir)
	if err := cfg.checkNoOverlap(d, resolved); err != nil {
		return err
	}
	if err := cfg.checkMounted(d, resolved); err != nil {
		return err
	}
	if err := vfs.Writable(d.Dir); err != nil {
		return ExplainAccess(d.Dir, err)
	}
	return chunkstore.CheckEmpty(vfs.OS{}, d.Dir)
}

// HoldsEmptyDrive reports whether dir, where a drive is missing, is empty and does not look like a mount point
// without its drive. It writes nothing.
func (cfg DrivesConfig) HoldsEmptyDrive(dir string) bool {
	d := NewDrive{Dir: dir}
	for _, k := range cfg.Identity.Drives {
		if SameDir(k.Dir, dir) && !k.Dead {
			d.Replaces = k.Drive
		}
	}
	return chunkstore.CheckEmpty(vfs.OS{}, dir) == nil && cfg.checkMounted(d, vfs.Resolve(dir)) == nil
}

// checkNoOverlap rejects a directory that is inside a drive or data directory of any node, or that contains a
// drive or the data directory of this node. The argument `resolved` is d.Dir with symbolic links resolved.
func (cfg DrivesConfig) checkNoOverlap(d NewDrive, resolved string) error {
	for at := resolved; ; at = filepath.Dir(at) {
		if holdsNode(at) {
			return fmt.Errorf("it is inside the data directory %s; mount the drive elsewhere, for example below /mnt", at)
		}
		if _, _, err := chunkstore.Identify(vfs.OS{}, at); err == nil || slices.Contains(d.Others, at) {
			return fmt.Errorf("it is inside the drive at %s; mount the new drive elsewhere", at)
		}
		if at == filepath.Dir(at) {
			break
		}
	}
	for _, other := range append([]string{vfs.Resolve(absolute(cfg.DataDir))}, d.Others...) {
		if vfs.Within(other, resolved) {
			return fmt.Errorf("it contains %s, which this node already uses", other)
		}
	}
	return nil
}

// mountAreas are the directories below which drives are usually mounted.
var mountAreas = []string{"/mnt", "/srv", "/media"}

// checkMounted rejects a directory that may be a mount point on which nothing is mounted. Chunks written there
// would fill the parent file system, usually the root file system, instead of the intended drive.
func (cfg DrivesConfig) checkMounted(d NewDrive, resolved string) error {
	if at := Unmounted(d.Dir); at != "" {
		return fmt.Errorf("%s is listed in /etc/fstab but is not mounted; mount the drive first", at)
	}
	const advice = "; mount the drive first, or add --allow-unmounted to use the directory as it is"
	for _, k := range cfg.Identity.Drives {
		if SameDir(k.Dir, d.Dir) && !k.Dead && !k.Creating && k.Drive != d.Replaces {
			return fmt.Errorf("drive %s was there, and %w. Mount it again, or if it is lost, run: partctl drive replace %[1]s --with %[3]s",
				k.Drive, chunkstore.ErrMissing, terminal.Word(d.Dir))
		}
		if !d.AllowUnmounted && k.unmountedFrom(d.Dir) {
			return fmt.Errorf("a drive was mounted at %s, but none is now"+advice, k.Mount)
		}
	}
	usual := slices.ContainsFunc(mountAreas, func(area string) bool { return vfs.Within(resolved, area) })
	if !d.AllowUnmounted && usual && !OnOtherDrive(resolved, "/") && !isMountPoint(resolved) {
		return errors.New("it is on the root file system" + advice)
	}
	return nil
}

// ExplainAccess adds advice to err if err says that the directory of a drive is read-only, or that the node lacks
// permission to use it. It returns other errors unchanged.
func ExplainAccess(dir string, err error) error {
	switch {
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf(`%w; mount the drive read-write. The systemd service can write only below /mnt and /srv: mount the drive there, `+
			`or add it to ReadWritePaths= with "systemctl edit partstore" and restart the service`, err)
	case errors.Is(err, fs.ErrPermission):
		owner := strconv.Itoa(os.Geteuid())
		if account, unknown := user.LookupId(owner); unknown == nil {
			owner = account.Username + ":"
		}
		return OwnershipError{fmt.Errorf("%w; the node must own the directory, and be able to enter those above it. Run as root: chown %s %s",
			err, owner, terminal.Word(dir))}
	}
	return err
}
