package nodebackup

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// NewCluster describes the first node of a cluster that gets the registry and the secrets of a backup, but none of
// its nodes or drives. A repair stores the object data once the other nodes have joined.
type NewCluster struct {
	// The node uses Target.Drives in addition to those in its settings.
	Target
	Name string // "" lets the node take its name from its settings or its host
	// StoreDirs are the drives in the node's settings, if those are known.
	StoreDirs []string
}

// PlanNewCluster is like PlanRestore, but for the first node of a new cluster. It accepts any backup.
func (d *Dir) PlanNewCluster(ctx context.Context, m *Manifest, to NewCluster, progress Progress) (_ *Restore, err error) {
	if m.OfLaterVersion() {
		return nil, m.errLaterVersion()
	}
	r := d.newRestore(m, to.Target, progress)
	r.newNode = new(datadir.IdentityFromBackup(m.identity, to.Name))
	swapped, err := r.swappedDrives()
	if err != nil {
		return nil, err
	}
	r.placeNewDrives(swapped, to.StoreDirs)
	if err := cmp.Or(r.checkDirs(), r.findOld()); err != nil {
		return nil, err
	}
	if r.Report, err = d.VerifyRegistry(ctx, m, progress); err != nil {
		return nil, err
	}
	if m.OfCluster() {
		r.AwaitedBytes = m.Bytes
		return r, nil
	}
	return r, d.scan(ctx, m, metadata.BackupVisitor{Part: func(_ layout.UploadID, l layout.Layout, _ layout.Group) error {
		r.AwaitedBytes += l.Size
		return nil
	}})
}

// RestoredIn reports whether dataDir has a node that has run in a cluster restored from that of the backup.
func (m *Manifest) RestoredIn(dataDir string) bool {
	id, _ := datadir.Load(dataDir, "") // a damaged node must be replaceable
	return len(id.Predecessors) > 0 && id.Predecessor() == m.identity.Cluster &&
		!datadir.AwaitsFirstStart(dataDir) && !Interrupted(dataDir)
}

// Interrupted reports whether a restore is known to have begun to replace the contents of dataDir. Unlike
// datadir.Swapping, it returns false after an I/O error, so callers may skip a check because of it.
func Interrupted(dataDir string) bool {
	_, err := os.Stat(filepath.Join(dataDir, datadir.RestoringDir, datadir.SwapMarker))
	return err == nil
}

// placeNewDrives lists the drives whose contents move aside: those of the target, and those of an earlier node,
// which the new node would refuse. A drive gets an ID only if the restore creates it because no setting may list it.
func (r *Restore) placeNewDrives(swapped []admin.BackupDrive, storeDirs []string) {
	for _, dir := range r.Drives {
		r.drives = append(r.drives, admin.BackupDrive{ID: layout.NewDriveID(), Dir: dir})
	}
	for _, d := range append(swapped, r.usedDrives(storeDirs)...) {
		same := func(other admin.BackupDrive) bool { return vfs.Resolve(other.Dir) == vfs.Resolve(d.Dir) }
		if !slices.ContainsFunc(r.drives, same) {
			r.drives = append(r.drives, d)
		}
	}
	r.Drives = []string{}
	for _, d := range r.drives {
		if !d.ID.IsZero() {
			r.Drives = append(r.Drives, d.Dir)
			r.newNode.Drives = append(r.newNode.Drives, datadir.KnownDrive{Drive: d.ID, Dir: d.Dir, Added: true})
		}
	}
}

// usedDrives returns the drives of the node in the data directory, and any others in storeDirs.
func (r *Restore) usedDrives(storeDirs []string) (used []admin.BackupDrive) {
	own := filepath.Join(r.DataDir, datadir.StoreDir)
	if _, err := os.Stat(own); err == nil { // it may be a mount point, which cannot be moved
		used = append(used, admin.BackupDrive{Dir: own})
	}
	old, _ := datadir.Load(r.DataDir, "") // a damaged node must be replaceable
	for _, k := range old.Drives {
		drive, cluster, _ := chunkstore.Identify(vfs.OS{}, k.Dir)
		dir, err := filepath.Abs(k.Dir)
		if err != nil || drive != k.Drive || cluster != old.Cluster || k.Dead {
			continue
		}
		d := admin.BackupDrive{Dir: dir}
		if k.Added {
			d.ID = layout.NewDriveID()
		}
		used = append(used, d)
	}
	for _, d := range datadir.FindUsedDrives(r.DataDir, storeDirs) {
		used = append(used, admin.BackupDrive{Dir: d.Dir})
	}
	return used
}

// swappedDrives returns the drives of an interrupted swap, which may have moved the file that listed them.
func (r *Restore) swappedDrives() (drives []admin.BackupDrive, _ error) {
	b, err := os.ReadFile(r.swapMarker())
	if vfs.Inconclusive(err) {
		return nil, err
	}
	if err != nil || json.Unmarshal(b, &drives) != nil {
		return nil, nil
	}
	return drives, nil
}

// buildNewNode writes the first node of a new cluster into the staging directories.
func (r *Restore) buildNewNode(ctx context.Context) error {
	for _, k := range r.newNode.Drives {
		disk, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: staged(k.Dir), ID: k.Drive, Make: true, Cluster: r.newNode.Cluster})
		if err != nil {
			return fmt.Errorf("create a drive in %s: %w", k.Dir, err)
		}
		if err := closeNewDrive(disk); err != nil {
			return err
		}
	}
	if err := r.writeSecrets(); err != nil {
		return err
	}
	return r.from.readRegistry(ctx, r.manifest, func(backup io.Reader) error {
		return datadir.CreateFromBackup(staged(r.DataDir), *r.newNode, r.Report.BackupInfo, backup, r.revoked.Amended)
	})
}

// replacesObjects reports whether the restore moves any chunks aside. Only then is it worth reading the whole backup first.
func (r *Restore) replacesObjects() bool {
	return slices.ContainsFunc(r.Occupied, func(dir string) bool {
		segments, err := os.ReadDir(filepath.Join(dir, "segments")) // only a drive has them
		return len(segments) > 0 || vfs.Inconclusive(err)
	})
}
