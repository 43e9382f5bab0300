package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// The drive inside the data directory is called the node's "own store". It is optional, and controlled by the
// setting chunks_in_data_dir. The node's identity file, node.json, records the own store in Identity.Store, and
// all other drives in Identity.Stores.
//
// An operator may turn the setting off only if the own store was moved to another directory, or is retired.
// Retired means marked dead and no longer used by any placement group. A single write of node.json then moves the
// drive's ID from Identity.Store to Identity.Stores. No files are deleted.

// isNew reports whether the node has not finished its first start.
func (id Identity) isNew() bool { return id.Drive.IsZero() && id.Registry == 0 }

// lacksOwnDrive reports whether the node has finished its first start and has drives only outside its data
// directory.
func (id Identity) lacksOwnDrive() bool {
	return id.Drive.IsZero() && len(id.Drives) > 0 && !id.isNew()
}

// isDeadOrRetired reports whether the node no longer needs the given drive. The own store is needed until it is
// retired. Any other drive is needed until it is marked dead.
func (id Identity) isDeadOrRetired(drive layout.DriveID) bool {
	if drive == id.Drive {
		return drive == id.Retired
	}
	return slices.ContainsFunc(id.Drives, func(k KnownDrive) bool { return k.Drive == drive && k.Dead })
}

// CheckNoOwnDrive returns nil if the node in dir can run with chunks_in_data_dir set to false, without losing
// access to chunks that it still needs. storeDirs is the setting store_dirs.
func CheckNoOwnDrive(dir string, storeDirs []string) error {
	if len(DriveDirs(dir, storeDirs)) == 0 {
		return errors.New("chunks_in_data_dir is false, so store_dirs must list at least one drive")
	}
	id, err := read(dir)
	if err != nil {
		return nil // either the node is new, or node.json is unreadable, which Load reports later
	}
	return id.checkNoOwnDrive(filepath.Join(dir, StoreDir), storeDirs)
}

func (id Identity) checkNoOwnDrive(own string, storeDirs []string) error {
	storeDirs = withAdded(storeDirs, id.Drives)
	const advice = `Move that directory to a drive in store_dirs. Or start with chunks_in_data_dir set to true, run "partctl drive drain %[1]s", ` +
		`and when the drive is empty, "partctl drive replace %[1]s". If you have just done that, let the node run for a minute and try again. See docs/reference/hardware.md`
	if drive, _, err := chunkstore.Identify(vfs.OS{}, own); err == nil && !id.isDeadOrRetired(drive) {
		if other := findDrive(drive, storeDirs); other != "" {
			return fmt.Errorf("chunks_in_data_dir is false, but drive %s is in both %s and %s; if the second is complete, rename or unmount the first", drive, own, other)
		}
		return fmt.Errorf("chunks_in_data_dir is false, but drive %s in %s is still in use. "+advice, drive, own)
	}
	if !id.Drive.IsZero() && !id.isDeadOrRetired(id.Drive) && findDrive(id.Drive, storeDirs) == "" {
		return fmt.Errorf("chunks_in_data_dir is false, but drive %s, which was in %s, is still in use and is not in store_dirs. "+advice, id.Drive, own)
	}
	return nil
}

// findDrive returns the directory in dirs that holds store, or "" if none does.
func findDrive(drive layout.DriveID, dirs []string) string {
	for _, dir := range dirs {
		if found, _, err := chunkstore.Identify(vfs.OS{}, dir); err == nil && found == drive {
			return dir
		}
	}
	return ""
}

// dropOwn records in node.json that the node no longer has a drive in its data directory.
func (o *opener) dropOwn() error {
	if err := o.Identity.checkNoOwnDrive(o.own, o.Dirs); err != nil || o.Identity.Drive.IsZero() {
		return err
	}
	former := KnownDrive{Drive: o.Identity.Drive, Dir: o.own, Dead: o.Identity.isDeadOrRetired(o.Identity.Drive)}
	o.Logger.Info("the data directory no longer stores chunks", "store", former.Drive, "dir", o.own)
	return o.change(func(i *Identity) {
		i.Drives, i.Drive, i.Retired = append(slices.Clone(i.Drives), former), layout.DriveID{}, layout.DriveID{}
		// A nonzero Identity.Registry records that the node has created its registry. Early releases did not set
		// that field, and used a nonzero Identity.Store for the same purpose. Store has just been cleared, so make
		// sure that Registry is nonzero.
		i.Registry = max(i.Registry, 1)
	})
}

// prepareOwn creates the directory for the own store, for a node that has been running without an own store.
func (o *opener) prepareOwn() error {
	if err := os.Mkdir(o.own, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDir(o.DataDir)
}

// takeOwn records s as the node's own store, unless s is not open or is marked dead. s is either a new drive, or a
// drive that was moved back into the data directory.
func (o *opener) takeOwn(s Drive) error {
	if s.Disk == nil {
		return nil
	}
	if o.Identity.isDeadOrRetired(s.ID) {
		o.Logger.Warn("the drive in the data directory is marked dead; to store chunks there again, stop the node and move its directory away", "store", s.ID, "dir", s.Dir)
		return nil
	}
	o.Logger.Warn("the data directory now stores chunks, because chunks_in_data_dir is true", "store", s.ID, "dir", s.Dir)
	return o.change(func(i *Identity) {
		i.Drive, i.Drives = s.ID, slices.DeleteFunc(slices.Clone(i.Drives), func(k KnownDrive) bool { return k.Drive == s.ID })
	})
}
