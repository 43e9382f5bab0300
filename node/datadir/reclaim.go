package datadir

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// A drive names its cluster but not its node. After the loss of the data directory, the registry
// says which node the drives belong to, and node.json is rebuilt from that.

// UsedDrive is a drive that already has an identity.
type UsedDrive struct {
	Store   layout.StoreID
	Cluster layout.ClusterID
	Dir     string
}

// FindUsedDrives returns the drives in storeDirs and, if there are any, the one in the data
// directory dir. It changes nothing.
func FindUsedDrives(dir string, storeDirs []string) (used []UsedDrive) {
	add := func(dir string) {
		if store, cluster, err := chunkstore.Identify(vfs.OS{}, dir); err == nil {
			used = append(used, UsedDrive{store, cluster, filepath.Clean(dir)})
		}
	}
	for _, d := range storeDirs {
		add(d)
	}
	if len(used) > 0 {
		add(filepath.Join(dir, StoreDir))
	}
	return used
}

// Reclaim lists the drives that the registry has for the node in the data directory dir. Those
// that are not among found are missing. Other drives in found stay unlisted, and so untouched.
func (id *Identity) Reclaim(dir string, registered []KnownStore, found []UsedDrive) {
	added := addedStores(dir)
	for _, k := range registered {
		if i := slices.IndexFunc(added, func(a KnownStore) bool { return a.Store == k.Store }); i >= 0 {
			k.Dir, k.Added, k.Replaces, k.Mount = added[i].Dir, true, added[i].Replaces, added[i].Mount
		}
		if i := slices.IndexFunc(found, func(d UsedDrive) bool { return d.Store == k.Store }); i >= 0 {
			k.Dir = found[i].Dir
			// The new registry may be older than the drive's chunks, as after "registry adopt".
			id.RestoreHold = id.RestoreHold || found[i].Cluster != id.Cluster
		}
		if k.Dir == filepath.Join(dir, StoreDir) {
			id.Store = k.Store
		} else {
			id.Stores = append(id.Stores, k)
		}
	}
}

// CheckMounted returns an error if the empty data directory dir seems to be on a drive that is
// not mounted.
func CheckMounted(dir string) error {
	if at := Unmounted(dir); at != "" {
		return fmt.Errorf("%s is listed in /etc/fstab but is not mounted; mount its drive, or a new one", at)
	}
	dir, err := resolved(dir)
	if err != nil {
		return err
	}
	// A trace above the directory was left beside the mount point of its drive.
	if _, at, _ := nearestTrace(dir); at != "" && at != dir && !isMountPoint(at) && !isMountPoint(dir) {
		return fmt.Errorf("%s was a mount point but is not mounted; mount its drive, or a new one. To use the directory as it is, delete %s", at, traceOf(at, dir))
	}
	return nil
}

// EraseCommand returns a shell command that permanently deletes everything on the drives.
func EraseCommand(drives []UsedDrive) string {
	var dirs []string
	for _, d := range drives {
		dirs = append(dirs, d.Dir)
	}
	return emptyCommand(dirs...)
}
