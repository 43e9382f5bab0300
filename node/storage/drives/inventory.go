package drives

import (
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/storage/statefile"
)

// This file tells an operator which disk to pull. A disk that has failed no longer gives its model and serial
// number, and its path then leads to the disk of the mount point. So the node reads them only when it opens a
// drive, and keeps them in labelsFile.

const labelsFile = "disks.json"

type labelsByDrive map[layout.DriveID]vfs.DiskLabel

// diskLabels is the content of labelsFile.
type diskLabels struct {
	saving  sync.Mutex // readers do not take it, because the data directory may hang
	current atomic.Pointer[labelsByDrive]
}

func (l *diskLabels) all() labelsByDrive {
	if labels := l.current.Load(); labels != nil {
		return *labels
	}
	return nil
}

func (ds *Set) loadLabels() {
	labels := statefile.Load[labelsByDrive](ds.cfg.Logger, filepath.Join(ds.cfg.DataDir, labelsFile))
	ds.labels.current.Store(&labels)
}

// recordLabel saves the label of the disk of a drive that has just been opened.
func (ds *Set) recordLabel(opened datadir.Drive) {
	volume, err := vfs.VolumeOf(opened.Dir)
	if err != nil {
		return
	}
	label := volume.Label()
	if _, err := chunkstore.StatIdentity(opened.Dir); err != nil { // unmounted meanwhile
		return
	}
	ds.labels.saving.Lock()
	defer ds.labels.saving.Unlock()
	if ds.labels.all()[opened.ID] == label {
		return
	}
	labels := labelsByDrive{}
	maps.Copy(labels, ds.labels.all())
	labels[opened.ID] = label
	ds.labels.current.Store(&labels)
	if err := statefile.SaveDurably(filepath.Join(ds.cfg.DataDir, labelsFile), labels); err != nil {
		ds.cfg.Logger.Warn("cannot save a drive's serial number; the next start tries again", "store", opened.ID, "err", err)
	}
}

// KnownDrive describes a drive that the node has or had, whether or not it is there.
type KnownDrive struct {
	ID  layout.DriveID `json:"id"`
	Dir string         `json:"dir"`
	vfs.DiskLabel

	// These are the same as in admin.Store.
	Replaces layout.DriveID     `json:"replaces,omitzero"`
	Setting  admin.DriveSetting `json:"setting,omitempty"`
	Closing  bool               `json:"closing,omitempty"`
}

// inventory describes all drives that node.json lists. It does not access them.
func (ds *Set) inventory() (drives []KnownDrive) {
	identity := ds.cfg.Dir.Identity()
	for _, id := range ds.knownDrives() {
		known := identity.Known(id)
		d := KnownDrive{ID: id, Dir: known.Dir, DiskLabel: ds.labels.all()[id], Replaces: known.Replaces}
		_, d.Closing = ds.closing.Load(id)
		switch {
		case id == identity.Drive:
			d.Dir = filepath.Join(ds.cfg.DataDir, datadir.StoreDir)
			d.Setting = admin.DriveInDataDir
		case slices.ContainsFunc(ds.cfg.StoreDirs, func(dir string) bool { return datadir.SameDir(dir, d.Dir) }):
			d.Setting = admin.DriveInStoreDirs
		}
		drives = append(drives, d)
	}
	return drives
}
