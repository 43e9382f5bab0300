package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

// A node usually has a store in its data directory, and others in directories of their
// own, one for each further drive. Which store a directory holds is written in
// it, so drives may change places. Which stores the node has made is written in
// node.json: one that is not found is missing, and one that the node did not
// make is not touched.
//
// An empty directory may be where a missing store would be mounted. So it
// becomes a new store only while none is missing. One that was declared lost for
// good is not missed, but stays the node's: if it is there, it may still be needed,
// or be taken back.

// KnownStore is a store that the node made.
type KnownStore struct {
	Store layout.StoreID `json:"store"`
	Dir   string         `json:"dir"`            // where it was seen last, for people
	Dead  bool           `json:"dead,omitempty"` // declared lost for good: another may take its place

	// Added says that Dir is used although the settings do not list it; see drivedirs.go.
	Added bool `json:"added,omitempty"`
	// Creating is true until an added store exists. It is not missed meanwhile.
	Creating bool `json:"creating,omitempty"`
	// Replaces is the store that this one was added to replace.
	Replaces layout.StoreID `json:"replaces,omitzero"`
	// Mount is where the file system of Dir was mounted, unless it is that of / or of the data directory.
	Mount string `json:"mount,omitempty"`
}

// Remember notes that a store is one of the node's, and whether it was declared lost
// for good. It reports whether that is news. The store in the data directory is
// always missed.
func (id *Identity) Remember(store layout.StoreID, dead bool) bool {
	i := slices.IndexFunc(id.Stores, func(k KnownStore) bool { return k.Store == store })
	if store == id.Store || i >= 0 && id.Stores[i].Dead == dead {
		return false
	}
	id.Stores = slices.Clone(id.Stores) // others may hold it
	if i < 0 {
		i, id.Stores = len(id.Stores), append(id.Stores, KnownStore{Store: store})
	}
	id.Stores[i].Dead = dead
	return true
}

// Why a directory has no store that could be opened.
var (
	errForeign = errors.New("it belongs to another node")
	errTwice   = errors.New("check that it is not listed twice in store_dirs, or mounted twice")
)

// Store is a directory for a store of the node, or a store of the node that is
// in none of them.
type Store struct {
	ID   layout.StoreID   // zero if no store of the node is known to belong here
	Dir  string           // where it is, or was seen last
	Disk *chunkstore.Disk // nil if it is not open
	Err  error            // why it is not
}

// StoresConfig says which stores to open. All fields but Dirs, NoOwnStore, Observer and FS are required.
type StoresConfig struct {
	DataDir  string
	Dirs     []string // of the stores besides the one in the data directory
	Identity Identity // of a node that has a cluster
	// NoOwnStore opens only Dirs; see CheckNoOwnStore.
	NoOwnStore bool
	// Change makes a change of the identity durable.
	Change func(func(*Identity)) error
	// OnFence hears of stores that fence themselves; it must not block.
	OnFence func(layout.StoreID, error)
	// OnDamage, if set, is called with the damaged chunks that compaction finds; it must not block.
	OnDamage func(layout.StoreID, layout.ChunkID)
	// Observer, if set, returns the chunkstore.DiskConfig.Observe of a store.
	Observer func(id layout.StoreID, dir string) func(do string, took time.Duration)
	// Budget, if set, is the chunkstore.DiskConfig.Budget of every store.
	Budget chunkstore.Budget
	// Type is the chunkstore.DiskConfig.Type of every store.
	Type chunkstore.DriveType
	// FS holds the chunks. Default: vfs.OS.
	FS     vfs.FS
	Logger *slog.Logger
}

// OpenStores opens the stores of a node, and makes those that are new. A store
// that cannot be opened leaves the others alone: it comes back without a Disk. It
// is an error if no store is left, or if the data directory fails. It also updates
// the copies that Repair uses.
func OpenStores(cfg StoresConfig) (stores []Store, err error) {
	o := cfg.opener()
	defer func() {
		for _, s := range stores {
			if err != nil && s.Disk != nil {
				err = errors.Join(err, s.Disk.Close())
			}
		}
	}()
	if err := keepCopies(cfg.DataDir); err != nil { // the node can run without them, for example on a full drive
		cfg.Logger.Warn("cannot copy node.json and secrets.json; the next start tries again", "err", err)
	}
	if stores, err = o.directories(); err != nil {
		return nil, err
	}
	for i := range stores {
		o.identify(&stores[i])
	}
	if !cfg.NoOwnStore && cfg.Identity.isNew() {
		if err := o.openFirst(&stores[0]); err != nil {
			return stores, err
		}
	}
	o.openFound(stores)
	missing := o.missing()
	for i := range stores {
		if errors.Is(stores[i].Err, fs.ErrNotExist) && !o.isAdded(stores[i].Dir) {
			if err := o.openEmpty(&stores[i], missing); err != nil {
				return stores, err
			}
		}
	}
	if err := o.remember(); err != nil {
		return stores, err
	}
	if !cfg.NoOwnStore && cfg.Identity.lacksOwnStore() {
		if err := o.takeOwn(stores[0]); err != nil {
			return stores, err
		}
	}
	for _, k := range missing {
		stores = addMissing(stores, k)
	}
	stores = o.explainAdded(stores)
	return stores, o.checkAnyOpen(stores)
}

// directories applies NoOwnStore, and returns where to look for stores.
func (o *opener) directories() (stores []Store, err error) {
	for _, dir := range withAdded(o.Dirs, o.Identity.Stores) {
		stores = append(stores, Store{Dir: filepath.Clean(dir)})
	}
	if o.NoOwnStore {
		return stores, o.dropOwn()
	}
	if o.Identity.lacksOwnStore() {
		err = o.prepareOwn()
	}
	return append([]Store{{Dir: o.own}}, stores...), err
}

func (o *opener) checkAnyOpen(stores []Store) error {
	var errs []error
	for _, s := range stores {
		if s.Disk != nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("drive %s: %w", s.Dir, s.Err))
	}
	if o.Identity.lacksOwnStore() && len(o.found) == 0 {
		errs = append(errs, fmt.Errorf("check store_dirs and mount the drives; if all are lost permanently, mount an empty one and run: %s --store-dirs %s --new-drive",
			repairCommand(o.DataDir), terminal.Word(cmp.Or(strings.Join(o.Dirs, ","), "DIR"))))
	}
	return errors.Join(errs...)
}

// opener opens the stores of a node once.
type opener struct {
	StoresConfig
	own   string                    // directory of the store in the data directory
	found map[layout.StoreID]string // where each store of the node is
}

// identify finds out which store of the node is in a directory; none at all is
// fs.ErrNotExist.
func (o *opener) identify(s *Store) {
	id, cluster, err := chunkstore.Identify(vfs.OS{}, s.Dir)
	there, twice := o.found[id]
	switch {
	case err != nil:
		s.Err = o.explainIdentity(s.Dir, err)
		return
	case twice:
		s.Err = fmt.Errorf("drive %s is also in %s; %w", id, there, errTwice)
		return
	case !o.Identity.owns(id) && !(s.Dir == o.own && o.Identity.isNew()):
		s.Err = fmt.Errorf("cannot use drive %s: %w", id, errForeign)
		if cluster != o.Identity.Cluster && !slices.Contains(o.Identity.Predecessors, cluster) {
			s.Err = fmt.Errorf("%w, in cluster %s. To delete its data permanently and use the drive here, stop the node and run: %s", s.Err, cluster, emptyCommand(s.Dir))
		}
		return
	}
	o.found[id], s.ID, s.Err = s.Dir, id, nil
	if slices.Contains(o.Identity.Predecessors, cluster) { // it was away when the node went into the successor
		s.Err = chunkstore.Relabel(vfs.OS{}, s.Dir, cluster, o.Identity.Cluster)
	}
	if chunkstore.LostSegments(vfs.OS{}, s.Dir) {
		s.Err = o.advise(s.Dir, fmt.Errorf("%w: its segment directory is missing", chunkstore.ErrBadStore))
	}
}

// explainIdentity adds advice to the error of an identity file that Repair can restore.
func (o *opener) explainIdentity(dir string, err error) error {
	if store, _ := chunkstore.LostIdentity(vfs.OS{}, dir); !o.Identity.owns(store) {
		return err
	}
	if errors.Is(err, fs.ErrNotExist) { // the directory must not be taken for an empty one
		err = fmt.Errorf("%w: the identity file is missing", chunkstore.ErrBadStore)
	}
	return o.advise(dir, err)
}

// advise adds the command that repairs the store in dir to its error.
func (o *opener) advise(dir string, err error) error {
	command := repairCommand(o.DataDir)
	if dir != o.own {
		command += " --store-dirs " + terminal.Word(dir)
	}
	return fmt.Errorf("%w; to repair it, stop the node and run: %s", err, command)
}

// owns reports whether the node made a store.
func (id Identity) owns(store layout.StoreID) bool {
	return !store.IsZero() && (store == id.Store || store == id.NewStore ||
		slices.ContainsFunc(id.Stores, func(k KnownStore) bool { return k.Store == store }))
}

// missing are the stores of the node that were not found and are not lost for good.
func (o *opener) missing() (missing []KnownStore) {
	for _, k := range append([]KnownStore{{Store: o.Identity.Store, Dir: o.own}}, o.Identity.Stores...) {
		if _, found := o.found[k.Store]; !found && !k.Dead && !k.Creating && !k.Store.IsZero() {
			missing = append(missing, k)
		}
	}
	return missing
}

// openFirst opens the store in the data directory of a new node. If there is one
// already, a first start was cut short.
func (o *opener) openFirst(s *Store) error {
	if s.ID.IsZero() {
		s.ID = layout.NewStoreID()
	}
	s.Disk, s.Err = o.disk(s.Dir, s.ID, true)
	return s.Err
}

// openFound opens the stores that were identified. All at once: one that was not
// closed is read through.
func (o *opener) openFound(stores []Store) {
	var wg sync.WaitGroup
	for i := range stores {
		if s := &stores[i]; s.Err == nil && s.Disk == nil {
			wg.Go(func() { s.Disk, s.Err = o.disk(s.Dir, s.ID, false) })
		}
	}
	wg.Wait()
}

// openEmpty makes a store in a directory that has none, unless one is missing.
// The error is one of the data directory.
func (o *opener) openEmpty(s *Store, missing []KnownStore) error {
	if former, found := o.vacatedBy(s.Dir); found {
		s.ID, s.Err = former, fmt.Errorf("drive %s was removed; to use another drive here, run: partctl drive add %s", former, terminal.Word(s.Dir))
		return nil
	}
	if len(missing) > 0 {
		s.Err = fmt.Errorf("the directory is empty, and is not used as a new drive while drive %s %w", missing[0].Store, chunkstore.ErrMissing)
		if s.Dir != o.own {
			s.Err = fmt.Errorf(`%w; to use it, run "partctl drive add" or "partctl drive replace --with"`, s.Err)
		} else if missing[0].Store == o.Identity.Store {
			s.Err = fmt.Errorf("%w; if it is lost permanently, stop the node and run: %s --new-store", s.Err, repairCommand(o.DataDir))
		}
		return nil
	}
	if _, err := os.Stat(s.Dir); err != nil {
		s.Err = fmt.Errorf("%w (is its drive mounted?); mount the drive or create the directory, then run: partctl drive add %s", err, terminal.Word(s.Dir))
		return nil
	}
	if o.identify(s); !errors.Is(s.Err, fs.ErrNotExist) {
		return nil // the directory was named before, and has got its store
	}
	id := layout.NewStoreID()
	if err := o.change(func(i *Identity) { i.NewStore = id }); err != nil {
		return err
	}
	if s.Disk, s.Err = o.disk(s.Dir, id, true); s.Err == nil {
		s.ID, o.found[id] = id, s.Dir
		return o.remember()
	}
	return nil
}

// remember keeps which stores the node has and where they are.
func (o *opener) remember() error {
	known, adopt := slices.Clone(o.Identity.Stores), o.Identity.NewStore
	for i, k := range known {
		if dir, found := o.found[k.Store]; found {
			known[i] = o.foundIn(k, dir)
		}
	}
	if dir, found := o.found[adopt]; found {
		known, adopt = append(known, o.foundIn(KnownStore{Store: adopt}, dir)), layout.StoreID{}
	}
	if slices.Equal(known, o.Identity.Stores) {
		return nil
	}
	return o.change(func(i *Identity) { i.Stores, i.NewStore = known, adopt })
}

func (o *opener) change(change func(*Identity)) error {
	change(&o.Identity)
	return o.Change(change)
}

// Limits of the segment files that stay open, so that many drives need no more file descriptors than 12.
const (
	openSegmentsPerDrive = 1024
	openSegmentsPerNode  = 12 * openSegmentsPerDrive
)

func (o *opener) disk(dir string, id layout.StoreID, makeIt bool) (*chunkstore.Disk, error) {
	cfg := chunkstore.DiskConfig{
		Dir: dir, ID: id, Make: makeIt, Cluster: o.Identity.Cluster, FS: o.FS, Logger: o.Logger,
		ReserveBytes: reserve(dir),
		Budget:       o.Budget,
		Type:         o.Type,
		OpenSegments: min(openSegmentsPerDrive, openSegmentsPerNode/(1+len(withAdded(o.Dirs, o.Identity.Stores)))),
		OnFence:      func(err error) { o.OnFence(id, err) },
	}
	if o.OnDamage != nil {
		cfg.OnDamage = func(chunk layout.ChunkID) { o.OnDamage(id, chunk) }
	}
	if o.Observer != nil {
		cfg.Observe = o.Observer(id, dir)
	}
	d, err := chunkstore.OpenDisk(cfg)
	if err != nil {
		return nil, err // without the half-open Disk
	}
	return d, nil
}

// reserve is the room on the drive of dir that chunks never take, in bytes. The
// registry may be on the same drive: a drive full of chunks leaves it more than what it
// takes for little (LowSpace in metadata).
func reserve(dir string) int64 {
	space, err := vfs.OS{}.Space(dir)
	for up := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && up != dir; up = filepath.Dir(dir) {
		dir = up
		space, err = vfs.OS{}.Space(dir)
	}
	return layout.FixedReserve(space.Capacity) // zero if nobody says; then opening the store will
}

// addMissing adds a store that was not found, to the directory it was in if that
// is still named.
func addMissing(stores []Store, k KnownStore) []Store {
	i := slices.IndexFunc(stores, func(s Store) bool { return s.Disk == nil && s.ID.IsZero() && s.Dir == k.Dir })
	if i < 0 {
		return append(stores, Store{ID: k.Store, Dir: k.Dir, Err: fmt.Errorf("drive %s %w", k.Store, chunkstore.ErrMissing)})
	}
	stores[i].ID = k.Store
	return stores
}
