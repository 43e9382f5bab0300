package drives

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/events"
	"github.com/partstore/partstore/node/internal/membership"
	"github.com/partstore/partstore/node/shares"
)

// Config is what a Set needs. The settings are those of node.Config.
type Config struct {
	Self    layout.NodeID
	Dir     *membership.Dir
	Gossip  *cluster.Cluster
	Events  *events.Recorder
	Memory  *shares.Pool
	Started time.Time // when the node started, by Now
	Now     func() time.Time
	Logger  *slog.Logger

	// Observer returns a function that is told the duration of each read and sync of a drive.
	Observer func(id layout.StoreID, dir string) func(do string, took time.Duration)
	// Reopen makes the node shut down with the given reason, so that it is opened again.
	Reopen func(reason error)

	DataDir              string
	StoreDirs            []string
	NoChunksInDataDir    bool
	DriveType            string
	IgnoreSharedHardware bool
	FS                   vfs.FS // nil for the operating system's
}

// Set is the drives of one node. It is empty until OpenAll, and is safe for concurrent use.
type Set struct {
	cfg        Config
	table      table
	mirror     mirror
	dataVolume volumeProbe   // of the data directory
	changed    chan struct{} // has a token after a drive was fenced, opened or closed
}

// NewSet returns an empty Set.
func NewSet(cfg Config) *Set {
	ds := &Set{cfg: cfg, changed: make(chan struct{}, 1)}
	ds.table.init()
	return ds
}

// OpenAll opens the stores of this node. It goes on without those that cannot be opened, and
// Run tries them again.
func (ds *Set) OpenAll(id datadir.Identity) error {
	datadir.RestoreStoreIdentities(ds.cfg.DataDir, ds.cfg.StoreDirs, id, ds.cfg.Logger)
	stores, err := datadir.OpenStores(ds.storesConfig(id))
	if err != nil {
		return fmt.Errorf("open drives: %w", err)
	}
	var drives driveList
	for _, s := range stores {
		if s.Disk != nil {
			drives.open = append(drives.open, ds.newLocalStore(s))
			continue
		}
		drives.closed = append(drives.closed, closedDrive{Store: s, since: ds.cfg.Started})
		if id.IsDead(s.ID) {
			ds.cfg.Logger.Info("not using the directory of a drive that is marked dead", "store", s.ID, "dir", s.Dir, "reason", s.Err)
		} else {
			ds.cfg.Logger.Error("cannot open a drive; continuing without it", "store", s.ID, "dir", s.Dir, "err", s.Err)
			ds.cfg.Events.Record(metadata.EventStoreMissing, s.ID, fmt.Sprintf("%s: %v", s.Dir, s.Err))
		}
	}
	ds.table.begin(drives, ds.storesConfig(ds.cfg.Dir.Identity()).Directories())
	if !slices.Equal(id.AddedStores(), ds.cfg.Dir.Identity().AddedStores()) {
		ds.cfg.Dir.LeaveTrace()
	}
	return nil
}

func (ds *Set) storesConfig(id datadir.Identity) datadir.StoresConfig {
	return datadir.StoresConfig{
		DataDir: ds.cfg.DataDir, Dirs: ds.cfg.StoreDirs, NoOwnStore: ds.cfg.NoChunksInDataDir, Identity: id, Change: ds.cfg.Dir.Update,
		OnFence: func(store layout.StoreID, reason error) {
			ds.cfg.Events.Record(metadata.EventStoreFenced, store, reason.Error())
			tick.Wake(ds.changed)
		},
		OnDamage: func(store layout.StoreID, chunk layout.ChunkID) {
			if s, open := ds.Get(store); open && s.Workers() != nil { // else the scrub finds it
				s.Workers().Healer.Doubt(chunk)
			}
		},
		Observer: ds.observer, Budget: ds.cfg.Memory.Spare(), Type: chunkstore.DriveType(ds.cfg.DriveType), FS: ds.cfg.FS, Logger: ds.cfg.Logger,
	}
}

// observer adds the time of a drive's last sync to what Config.Observer records.
func (ds *Set) observer(id layout.StoreID, dir string) func(do string, took time.Duration) {
	observe := ds.cfg.Observer(id, dir)
	return func(do string, took time.Duration) {
		if do == "sync" {
			if s, ok := ds.Get(id); ok {
				s.probes.synced.Store(new(time.Now()))
			}
		}
		observe(do, took)
	}
}

// Close closes the open drives.
func (ds *Set) Close() error { return ds.table.close() }

// List returns the drives that are open now. The caller must not change the result.
func (ds *Set) List() []*Drive { return ds.table.open() }

// Get finds an open drive.
func (ds *Set) Get(id layout.StoreID) (*Drive, bool) {
	for _, s := range ds.List() {
		if s.ID() == id {
			return s, true
		}
	}
	return nil, false
}

// Served is like Get, but returns the drive as a chunkstore.Store.
func (ds *Set) Served(id layout.StoreID) (chunkstore.Store, bool) {
	if s, ok := ds.Get(id); ok {
		return s, true
	}
	return nil, false
}

// FirstDrive is the store that a new node has created in its data directory, or zero.
func (ds *Set) FirstDrive() layout.StoreID {
	if ds.cfg.NoChunksInDataDir || ds.cfg.Dir.Identity().Registry != 0 {
		return layout.StoreID{}
	}
	return ds.List()[0].ID()
}

// knownStores are all stores that node.json lists, open or not.
func (ds *Set) knownStores() (known []layout.StoreID) {
	id := ds.cfg.Dir.Identity()
	if !id.Store.IsZero() {
		known = append(known, id.Store)
	}
	for _, k := range id.Stores {
		known = append(known, k.Store)
	}
	return known
}
