package datadir

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// The functions in this file let a node that has lost its data directory rejoin its cluster with its remaining
// drives. A drive records its cluster ID but not its node ID. The caller therefore asks the cluster's registry
// (the metadata store) which node the drives belong to, and rebuilds node.json from the response.

// UsedDrive is a directory that a node has already initialized as a drive.
type UsedDrive struct {
	Store   layout.StoreID
	Cluster layout.ClusterID
	Dir     string
}

// FindUsedDrives returns the drives in storeDirs. If there are any, it also returns the drive in the data
// directory dir, if that exists. It changes nothing.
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

// Reclaim records in id the drives in registered, which are the drives that the registry lists for the node. found
// is the result of FindUsedDrives, and dir is the data directory. A registered drive that is not in found will
// count as missing. A drive in found that is not registered is not recorded, so the node will leave it untouched.
func (id *Identity) Reclaim(dir string, registered []KnownStore, found []UsedDrive) {
	added := addedStores(dir)
	for _, k := range registered {
		if i := slices.IndexFunc(added, func(a KnownStore) bool { return a.Store == k.Store }); i >= 0 {
			k.Dir, k.Added, k.Replaces, k.Mount = added[i].Dir, true, added[i].Replaces, added[i].Mount
		}
		if i := slices.IndexFunc(found, func(d UsedDrive) bool { return d.Store == k.Store }); i >= 0 {
			k.Dir = found[i].Dir
			// A drive with another cluster ID dates from before the cluster was restored. The restored registry
			// may be older than the drive's chunks, so the node must free no chunks until an operator releases the
			// hold.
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
	// A node leaves a trace file next to the mount point of its data directory (see LeaveTrace). A trace file next
	// to an ancestor of dir therefore shows that this ancestor was a mount point.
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
