package drives

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/events"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

// Config holds the dependencies and settings of a Set. The settings, from DataDir on, are copied from node.Config,
// which documents them.
type Config struct {
	Self    layout.NodeID
	Dir     *membership.Dir
	Gossip  *gossip.Cluster
	Events  *events.Recorder
	Memory  *shares.Pool
	Started time.Time // when the node started, according to Now
	Now     func() time.Time
	Logger  *slog.Logger

	// Observer returns the function that records how long each read and sync of a drive takes. The argument `do`
	// is the name of the operation, "read" or "sync".
	Observer func(id layout.DriveID, dir string) func(do string, took time.Duration)
	// Reopen shuts the node down with the given reason. The node is then started again in the same process.
	Reopen func(reason error)
	// Service is the systemd service that runs the node, if any.
	Service nextboot.Service

	DataDir              string
	StoreDirs            []string
	NoChunksInDataDir    bool
	DriveType            string
	IgnoreSharedHardware bool
	FS                   vfs.FS // the file system of the drives; nil means vfs.OS
}

// Set holds the drives of one node. It is empty until OpenAll is called, and is safe for concurrent use.
type Set struct {
	cfg        Config
	table      table
	mirror     mirror
	labels     diskLabels
	closing    sync.Map    // the IDs of the working drives whose files are being closed
	dataVolume volumeProbe // identifies the file system and disk of the data directory
	// signaled when a drive is opened, closed or fenced; a fenced drive is read-only because an fsync failed
	changed chan struct{}
	// maps the ID of a drive that is being reopened to a channel that is closed when requests should stop waiting for it
	reopening sync.Map
	// maps a directory to its nextboot.Confinement, if the service's sandbox did not allow it at the start
	confined sync.Map

	secretsSplit atomic.Bool // the drives have shares of the secrets, and get no copies; see secretshares.go
	unerased     sync.Map    // the directories of the retired drives whose secrets could not be erased
}

// NewSet returns an empty Set.
func NewSet(cfg Config) *Set {
	ds := &Set{cfg: cfg, changed: make(chan struct{}, 1)}
	ds.table.init()
	return ds
}

// OpenAll opens the drives of this node, and creates the new ones. id is the content of node.json, the node's
// identity file. A drive that cannot be opened is recorded as closed, and Manager.Run tries to open it again
// later.
func (ds *Set) OpenAll(id datadir.Identity) error {
	datadir.RestoreDriveIdentities(ds.cfg.DataDir, ds.cfg.StoreDirs, id, ds.cfg.Logger)
	stores, err := datadir.OpenDrives(ds.drivesConfig(id))
	ds.noteConfined(stores)
	if err != nil {
		return fmt.Errorf("open drives: %w", err)
	}
	ds.loadLabels()
	var drives driveList
	for _, s := range stores {
		if s.Disk != nil {
			drives.open = append(drives.open, ds.newDrive(s))
			continue
		}
		drives.closed = append(drives.closed, closedDrive{Drive: s, since: ds.cfg.Started})
		if id.IsDead(s.ID) {
			ds.cfg.Logger.Info("not using the directory of a drive that is marked dead", "store", s.ID, "dir", s.Dir, "reason", s.Err)
		} else if id.RestoreHold && errors.As(s.Err, &datadir.UnlistedError{}) && s.ID.IsZero() {
			ds.cfg.Logger.Info("found a drive that node.json does not list; using it unless another node has registered it", "dir", s.Dir)
		} else {
			ds.cfg.Logger.Error("cannot open a drive; continuing without it", "store", s.ID, "dir", s.Dir, "err", s.Err)
			ds.cfg.Events.RecordMissing(s.ID, s.Dir, s.Err)
		}
	}
	ds.secretsSplit.Store(id.Version >= metadata.Version12 && hasShares(drives.open))
	ds.table.begin(drives, ds.drivesConfig(ds.cfg.Dir.Identity()).Directories())
	if !slices.Equal(id.Drives, ds.cfg.Dir.Identity().Drives) {
		ds.cfg.Dir.LeaveTrace()
	}
	return nil
}

func (ds *Set) drivesConfig(id datadir.Identity) datadir.DrivesConfig {
	return datadir.DrivesConfig{
		DataDir: ds.cfg.DataDir, Dirs: ds.cfg.StoreDirs, NoOwnDrive: ds.cfg.NoChunksInDataDir, Identity: id, Change: ds.cfg.Dir.Update,
		OnFence: func(drive layout.DriveID, reason error) {
			ds.cfg.Events.Record(metadata.EventDriveFenced, drive, reason.Error())
			tick.Wake(ds.changed)
		},
		OnDamage: func(drive layout.DriveID, chunk layout.ChunkID) {
			if d, open := ds.Get(drive); open && d.Workers() != nil { // If the drive's workers have not been created yet, the periodic scrub finds the damaged chunk later.
				d.Workers().Healer.Doubt(chunk)
			}
		},
		Observer: ds.cfg.Observer, Budget: ds.cfg.Memory.Spare(), Type: chunkstore.DriveType(ds.cfg.DriveType), FS: ds.cfg.FS, Logger: ds.cfg.Logger,
	}
}

// Close closes the open drives.
func (ds *Set) Close() error { return ds.table.close() }

// List returns the drives that are open now. The caller must not change the result.
func (ds *Set) List() []*Drive { return ds.table.open() }

// Get returns the open drive with the given ID, and reports whether there is one.
func (ds *Set) Get(id layout.DriveID) (*Drive, bool) {
	for _, d := range ds.List() {
		if d.ID() == id {
			return d, true
		}
	}
	return nil, false
}

// Served is like Get, but returns the drive as a chunkstore.Store. It does not return a hung drive that reads
// and healing can do without, so that they do not wait for it. One that is needed may still serve reads, as a
// frozen file system does.
func (ds *Set) Served(id layout.DriveID) (chunkstore.Store, bool) {
	if d, ok := ds.getAfterReopen(id); ok && !d.watch.bypassed.Load() {
		return d.forRequests(), true
	}
	return nil, false
}

// Direct is like Served, but returns no hung drive at all. The node then reaches the drive as other nodes do,
// through its peer server, because a direct call could not time out.
func (ds *Set) Direct(id layout.DriveID) (chunkstore.Store, bool) {
	if d, ok := ds.getAfterReopen(id); ok && !d.pace().hung() {
		return d.forRequests(), true
	}
	return nil, false
}

// FirstDrive returns the ID of the drive that a new node has created inside its data directory. A node is new
// until it has created its copy of the registry. FirstDrive returns the zero ID if the node is not new, or if it
// stores no chunks in the data directory.
func (ds *Set) FirstDrive() layout.DriveID {
	if ds.cfg.NoChunksInDataDir || ds.cfg.Dir.Identity().Registry != 0 {
		return layout.DriveID{}
	}
	return ds.List()[0].ID()
}

// knownDrives returns the IDs of all drives that node.json lists, whether or not they are open.
func (ds *Set) knownDrives() (known []layout.DriveID) {
	id := ds.cfg.Dir.Identity()
	if !id.Drive.IsZero() {
		known = append(known, id.Drive)
	}
	for _, k := range id.Drives {
		known = append(known, k.Drive)
	}
	return known
}
