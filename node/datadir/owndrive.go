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
func (id Identity) isNew() bool { return id.Store.IsZero() && id.Registry == 0 }

// lacksOwnStore reports whether the node has finished its first start and has drives only outside its data
// directory.
func (id Identity) lacksOwnStore() bool {
	return id.Store.IsZero() && len(id.Stores) > 0 && !id.isNew()
}

// isDeadOrRetired reports whether the node no longer needs the given drive. The own store is needed until it is
// retired. Any other drive is needed until it is marked dead.
func (id Identity) isDeadOrRetired(store layout.StoreID) bool {
	if store == id.Store {
		return store == id.Retired
	}
	return slices.ContainsFunc(id.Stores, func(k KnownStore) bool { return k.Store == store && k.Dead })
}

// CheckNoOwnStore returns nil if the node in dir can run with chunks_in_data_dir set to false, without losing
// access to chunks that it still needs. storeDirs is the setting store_dirs.
func CheckNoOwnStore(dir string, storeDirs []string) error {
	if len(DriveDirs(dir, storeDirs)) == 0 {
		return errors.New("chunks_in_data_dir is false, so store_dirs must list at least one drive")
	}
	id, err := read(dir)
	if err != nil {
		return nil // either the node is new, or node.json is unreadable, which Load reports later
	}
	return id.checkNoOwnStore(filepath.Join(dir, StoreDir), storeDirs)
}

func (id Identity) checkNoOwnStore(own string, storeDirs []string) error {
	storeDirs = withAdded(storeDirs, id.Stores)
	const advice = `Move that directory to a drive in store_dirs. Or start with chunks_in_data_dir set to true, run "partctl drive drain %[1]s", ` +
		`and when the drive is empty, "partctl drive replace %[1]s". If you have just done that, let the node run for a minute and try again. See docs/reference/hardware.md`
	if store, _, err := chunkstore.Identify(vfs.OS{}, own); err == nil && !id.isDeadOrRetired(store) {
		if other := findStore(store, storeDirs); other != "" {
			return fmt.Errorf("chunks_in_data_dir is false, but drive %s is in both %s and %s; if the second is complete, rename or unmount the first", store, own, other)
		}
		return fmt.Errorf("chunks_in_data_dir is false, but drive %s in %s is still in use. "+advice, store, own)
	}
	if !id.Store.IsZero() && !id.isDeadOrRetired(id.Store) && findStore(id.Store, storeDirs) == "" {
		return fmt.Errorf("chunks_in_data_dir is false, but drive %s, which was in %s, is still in use and is not in store_dirs. "+advice, id.Store, own)
	}
	return nil
}

// findStore returns the directory in dirs that holds store, or "" if none does.
func findStore(store layout.StoreID, dirs []string) string {
	for _, dir := range dirs {
		if found, _, err := chunkstore.Identify(vfs.OS{}, dir); err == nil && found == store {
			return dir
		}
	}
	return ""
}

// dropOwn records in node.json that the node no longer has a drive in its data directory.
func (o *opener) dropOwn() error {
	if err := o.Identity.checkNoOwnStore(o.own, o.Dirs); err != nil || o.Identity.Store.IsZero() {
		return err
	}
	former := KnownStore{Store: o.Identity.Store, Dir: o.own, Dead: o.Identity.isDeadOrRetired(o.Identity.Store)}
	o.Logger.Info("the data directory no longer stores chunks", "store", former.Store, "dir", o.own)
	return o.change(func(i *Identity) {
		i.Stores, i.Store, i.Retired = append(slices.Clone(i.Stores), former), layout.StoreID{}, layout.StoreID{}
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
func (o *opener) takeOwn(s Store) error {
	if s.Disk == nil {
		return nil
	}
	if o.Identity.isDeadOrRetired(s.ID) {
		o.Logger.Warn("the drive in the data directory is marked dead; to store chunks there again, stop the node and move its directory away", "store", s.ID, "dir", s.Dir)
		return nil
	}
	o.Logger.Warn("the data directory now stores chunks, because chunks_in_data_dir is true", "store", s.ID, "dir", s.Dir)
	return o.change(func(i *Identity) {
		i.Store, i.Stores = s.ID, slices.DeleteFunc(slices.Clone(i.Stores), func(k KnownStore) bool { return k.Store == s.ID })
	})
}
