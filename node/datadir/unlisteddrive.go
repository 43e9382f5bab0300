package datadir

import (
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// UnlistedError reports a drive of the node's cluster, or of a predecessor, that node.json does not list. Only the
// registry can say whether it is another node's, or was added after the backup that the cluster was restored from.
type UnlistedError struct{ UsedDrive }

func (e UnlistedError) Error() string {
	return fmt.Sprintf("cannot use drive %s: %v, or was added after a backup that has been restored; do not erase it", e.Drive, errForeign)
}

// descendsFrom reports whether the node's cluster is c, or has taken over the drives of c.
func (id Identity) descendsFrom(c layout.ClusterID) bool {
	return c == id.Cluster || slices.Contains(id.Predecessors, c) && !slices.Contains(id.LeftBehind, c)
}

// whyUnlisted returns the error for a drive that the node does not own.
func (id Identity) whyUnlisted(drive UsedDrive) error {
	if id.descendsFrom(drive.Cluster) {
		return UnlistedError{drive}
	}
	return fmt.Errorf("cannot use drive %s: %w, in cluster %s. Return it there, or restore a registry backup of that cluster. "+
		"To delete its data permanently and use the drive here, stop the node and run: %s",
		drive.Drive, errForeign, drive.Cluster, emptyCommand(drive.Dir))
}

// addDrives lists those of the drives that the node does not own yet.
func (id *Identity) addDrives(drives ...KnownDrive) {
	for _, k := range drives {
		if !k.Drive.IsZero() && !id.owns(k.Drive) {
			id.Drives = append(slices.Clip(id.Drives), k)
		}
	}
}

// inheritAdded lists the added drives in the trace file of the data directory dir, if this node wrote it. They may
// be newer than the registry, and not be mounted yet.
func (id *Identity) inheritAdded(dir string) {
	if trace, _, _ := nearestTrace(dir); trace.Node == id.Node {
		id.addDrives(trace.Added...)
	}
}

// Accept makes an unlisted drive one of the node's, and returns it as Identify does. It starts the restore hold,
// because the registry may not reference all chunks that are needed from the drive.
func (cfg DrivesConfig) Accept(drive UsedDrive) Drive {
	o := cfg.opener()
	s := Drive{Dir: drive.Dir}
	if s.Err = drive.checkUnused(); s.Err != nil {
		return s
	}
	known := o.foundIn(KnownDrive{Drive: drive.Drive}, drive.Dir)
	s.Err = o.change(func(id *Identity) {
		id.addDrives(known)
		id.RestoreHold = true
	})
	if s.Err == nil {
		o.identify(&s)
	}
	return s
}

// checkUnused returns an error if a running node has the drive open. Other faults show when the drive is opened.
func (d UsedDrive) checkUnused() error {
	if err := chunkstore.Relabel(vfs.OS{}, d.Dir, d.Cluster, d.Cluster); errors.Is(err, vfs.ErrLocked) { // this only locks it
		return fmt.Errorf("%w: a node is using the drive in %s; stop that node, or check the path", ErrRunning, d.Dir)
	}
	return nil
}
