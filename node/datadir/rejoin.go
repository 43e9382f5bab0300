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
// (the metadata store) which node the drives belong to, and rebuilds the node's identity file, node.json, from the
// response.

// UsedDrive is a directory that a node has already initialized as a drive.
type UsedDrive struct {
	Drive   layout.DriveID
	Cluster layout.ClusterID
	Dir     string
}

// FindUsedDrives returns the existing drives in the directories storeDirs. If it finds any, it also returns the
// drive inside the data directory dir, if there is one. It changes nothing.
func FindUsedDrives(dir string, storeDirs []string) (used []UsedDrive) {
	add := func(dir string) {
		if drive, cluster, err := chunkstore.Identify(vfs.OS{}, dir); err == nil {
			used = append(used, UsedDrive{drive, cluster, filepath.Clean(dir)})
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

// Reclaim adds the node's drives to id. The argument `registered` lists the drives that the registry has for the
// node, `found` is the result of FindUsedDrives, and dir is the data directory.
//
// Every registered drive is added. If such a drive was not found, the node will report it as missing. A drive that
// was found but is not registered is not added, unless the node's trace file lists it. The running node may still
// accept it; see UnlistedError.
func (id *Identity) Reclaim(dir string, registered []KnownDrive, found []UsedDrive) {
	added := addedDrives(dir)
	for _, k := range registered {
		if i := slices.IndexFunc(added, func(a KnownDrive) bool { return a.Drive == k.Drive }); i >= 0 {
			k.Dir, k.Added, k.Replaces, k.Mount = added[i].Dir, true, added[i].Replaces, added[i].Mount
		}
		if i := slices.IndexFunc(found, func(d UsedDrive) bool { return d.Drive == k.Drive }); i >= 0 {
			k.Dir = found[i].Dir
			// A cluster gets a new ID when its registry is restored, so a drive with another cluster ID was last
			// used before a restore. The restored registry may be too old to reference all chunks on that drive.
			// RestoreHold keeps the node from deleting chunks until an operator allows it.
			id.RestoreHold = id.RestoreHold || found[i].Cluster != id.Cluster
		}
		if k.Dir == filepath.Join(dir, StoreDir) {
			id.Drive = k.Drive
		} else {
			id.Drives = append(id.Drives, k)
		}
	}
	id.inheritAdded(dir)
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
	// A node whose data directory is on a mounted drive leaves a small marker, the trace file, next to the mount
	// point (see LeaveTrace). If the nearest trace file is next to an ancestor of dir, that ancestor was therefore
	// a mount point when the node last ran.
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
