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

// A drive that was added to a running node is not in the settings. node.json has its directory,
// and so has the trace, for the day that the data directory is lost. Such a directory is searched
// for the node's stores like one in store_dirs, but a start never makes a new store in it.

// DriveDirs returns storeDirs, and then the directories of the drives that were added to the node of
// the data directory dir.
func DriveDirs(dir string, storeDirs []string) []string {
	return withAdded(storeDirs, addedStores(dir))
}

func addedStores(dir string) []KnownStore {
	if dir == "" {
		return nil
	}
	if id, err := read(dir); err == nil {
		return id.AddedStores()
	}
	t, _, _ := nearestTrace(dir) // whoever needs a trace reports one that cannot be read
	return t.Added
}

// AddedStores returns the stores whose directories are used although the settings do not list them.
func (id Identity) AddedStores() []KnownStore {
	return slices.DeleteFunc(slices.Clone(id.Stores), func(k KnownStore) bool { return !k.Added })
}

// IsDead reports whether the node has learned that one of its additional stores was marked dead.
func (id Identity) IsDead(store layout.StoreID) bool { return id.Known(store).Dead }

// Known returns what the node knows of one of its additional stores, or the zero value.
func (id Identity) Known(store layout.StoreID) KnownStore {
	if i := slices.IndexFunc(id.Stores, func(k KnownStore) bool { return k.Store == store }); i >= 0 {
		return id.Stores[i]
	}
	return KnownStore{}
}

// Forget keeps later starts from looking for an added store.
func (id *Identity) Forget(store layout.StoreID) {
	id.edit(store, func(k KnownStore) KnownStore { k.Added = false; return k })
}

func (id *Identity) edit(store layout.StoreID, change func(KnownStore) KnownStore) {
	id.Stores = slices.Clone(id.Stores) // others may hold it
	for i, k := range id.Stores {
		if k.Store == store {
			id.Stores[i] = change(k)
		}
	}
}

func withAdded(dirs []string, known []KnownStore) []string {
	dirs = slices.Clone(dirs)
	for _, k := range known {
		if k.Added && !lists(dirs, k.Dir) {
			dirs = append(dirs, k.Dir)
		}
	}
	return dirs
}

// lists compares the names only, because a drive may hang.
func lists(dirs []string, dir string) bool {
	return slices.ContainsFunc(dirs, func(other string) bool { return SameDir(other, dir) })
}

// SameDir reports whether two paths are the same, apart from their spelling. It does not follow links.
func SameDir(a, b string) bool { return a != "" && b != "" && absolute(a) == absolute(b) }

func absolute(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		return abs
	}
	return filepath.Clean(dir)
}

// Directories returns all directories in which the node looks for its stores.
func (cfg StoresConfig) Directories() (dirs []string) {
	if !cfg.NoOwnStore {
		dirs = append(dirs, filepath.Join(cfg.DataDir, StoreDir))
	}
	for _, dir := range withAdded(cfg.Dirs, cfg.Identity.Stores) {
		dirs = append(dirs, filepath.Clean(dir))
	}
	return dirs
}

func (o *opener) isAdded(dir string) bool { return dir != o.own && !lists(o.Dirs, dir) }

// foundIn returns k for a store that is in dir.
func (o *opener) foundIn(k KnownStore, dir string) KnownStore {
	k.Dir, k.Added, k.Creating, k.Mount = dir, dir != o.own && (k.Added || o.isAdded(dir)), false, o.separateMount(dir)
	if k.Added {
		k.Dir = absolute(dir)
	}
	return k
}

// separateMount is mountOf, but "" for the file systems of / and of the data directory.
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

// unmountedFrom reports whether dir is where the store's file system was mounted, and none is now.
func (k KnownStore) unmountedFrom(dir string) bool {
	return k.Mount != "" && vfs.Within(vfs.Resolve(absolute(dir)), k.Mount) && !vfs.Within(mountOf(dir), k.Mount)
}

// vacatedBy returns the store that has left a listed directory empty because it was replaced
// elsewhere, or was removed and unmounted. A new store there could fill the root file system.
func (o *opener) vacatedBy(dir string) (former layout.StoreID, found bool) {
	for _, k := range o.Identity.Stores {
		switch {
		case dir == o.own || !SameDir(k.Dir, dir) || k.Creating:
		case !k.Dead:
			return former, false
		default: // the last one counts
			replaced := slices.ContainsFunc(o.Identity.Stores, func(other KnownStore) bool { return other.Replaces == k.Store && !other.Creating })
			former, found = k.Store, k.unmountedFrom(dir) || replaced && o.separateMount(dir) == ""
		}
	}
	_, elsewhere := o.found[former]
	return former, found && !elsewhere
}

// explainAdded drops the added directories that hold none of the node's stores, unless one is missing there.
func (o *opener) explainAdded(stores []Store) []Store {
	stores = slices.DeleteFunc(stores, func(s Store) bool { return s.ID.IsZero() && o.isAdded(s.Dir) })
	for i, s := range stores {
		if s.Disk == nil && o.isAdded(s.Dir) && errors.Is(s.Err, fs.ErrNotExist) {
			stores[i].Err = fmt.Errorf("drive %s %w", s.ID, chunkstore.ErrMissing)
		}
	}
	return stores
}
