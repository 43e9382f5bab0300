package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/internal/probe"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/repair"
)

// storeInterval is how often the node looks at its own stores.
const storeInterval = time.Second

// localStore is a store of this node that is open, and the work on it.
type localStore struct {
	*chunkstore.Disk
	dir       string
	probes    driveProbes
	orphans   *repair.Orphans
	healer    *repair.Healer
	reencoder *repair.Reencoder
	scrub     *repair.Scrub
	freed     freedCounts
	room      roomLevel   // of the last look
	heldBack  atomic.Bool // not registered, because the cluster version allows too few drives

	realDir   string      // dir without links
	separate  bool        // it is not on the file system of the data directory
	mirroring atomic.Bool // files are being copied to its mirror
	stop      func()      // ends its workers; of driveSet.mu

	absentSince  atomic.Pointer[time.Time] // nil while the drive is there
	identityFile fs.FileInfo               // belongs to checkPresence
	gone         atomic.Pointer[error]     // why the directory no longer holds what was opened
	toldMissing  atomic.Bool
	unneeded     time.Time // since when it has waited for its readers; belongs to runDrives
}

func (n *Node) newLocalStore(s datadir.Store) *localStore {
	info, _ := chunkstore.StatIdentity(s.Dir) // if this fails, checkPresence finds out why
	abs, _ := filepath.Abs(s.Dir)             // it has just been opened
	return &localStore{Disk: s.Disk, dir: s.Dir, realDir: vfs.Resolve(abs), identityFile: info, separate: datadir.OnOtherDrive(s.Dir, n.cfg.DataDir), stop: func() {}}
}

func (n *Node) storesConfig(id datadir.Identity) datadir.StoresConfig {
	return datadir.StoresConfig{
		DataDir: n.cfg.DataDir, Dirs: n.cfg.StoreDirs, NoOwnStore: n.cfg.NoChunksInDataDir, Identity: id, Change: n.formation.update,
		OnFence: func(store layout.StoreID, reason error) {
			n.tell(metadata.EventStoreFenced, store, reason.Error())
			tick.Wake(n.fenced)
		},
		OnDamage: func(store layout.StoreID, chunk layout.ChunkID) {
			if s, open := n.localStore(store); open && n.isOpen() { // else the scrub finds it
				s.healer.Doubt(chunk)
			}
		},
		Observer: n.storeObserver, Budget: n.memory.Spare(), Type: chunkstore.DriveType(n.cfg.DriveType), FS: n.cfg.StoreFS, Logger: n.log,
	}
}

// openStores opens the stores of this node. It goes on without those that cannot be opened, and
// runDrives tries them again.
func (n *Node) openStores(id datadir.Identity) error {
	datadir.RestoreStoreIdentities(n.cfg.DataDir, n.cfg.StoreDirs, id, n.log)
	stores, err := datadir.OpenStores(n.storesConfig(id))
	if err != nil {
		return fmt.Errorf("open drives: %w", err)
	}
	var drives driveList
	for _, s := range stores {
		if s.Disk != nil {
			drives.open = append(drives.open, n.newLocalStore(s))
			continue
		}
		drives.closed = append(drives.closed, closedDrive{Store: s, since: n.started})
		if id.IsDead(s.ID) {
			n.log.Info("not using the directory of a drive that is marked dead", "store", s.ID, "dir", s.Dir, "reason", s.Err)
		} else {
			n.log.Error("cannot open a drive; continuing without it", "store", s.ID, "dir", s.Dir, "err", s.Err)
			n.tell(metadata.EventStoreMissing, s.ID, fmt.Sprintf("%s: %v", s.Dir, s.Err))
		}
	}
	n.stores.begin(drives, n.storesConfig(n.formation.identity()).Directories())
	n.onClose(closeData, n.stores.close)
	if !slices.Equal(id.AddedStores(), n.formation.identity().AddedStores()) {
		n.leaveTrace()
	}
	return nil
}

// firstStore is the store that a new node has created in its data directory, or zero.
func (n *Node) firstStore() layout.StoreID {
	if n.cfg.NoChunksInDataDir || n.formation.identity().Registry != 0 {
		return layout.StoreID{}
	}
	return n.stores.open()[0].ID()
}

// watchStores announces the states of this node's stores until ctx ends.
func (n *Node) watchStores(ctx context.Context) error {
	var last, announced []cluster.StoreInfo
	for {
		n.keepFree()
		drives := n.stores.list()
		var infos []cluster.StoreInfo
		for _, s := range drives.open {
			before := s.room
			info := cluster.StoreInfo{ID: s.ID(), State: s.state()}
			if infos = append(infos, info); info.State == cluster.StoreMissing {
				n.reportMissing(s)
			} else {
				s.toldMissing.Store(false)
			}
			if !slices.Contains(last, info) {
				n.log.Info("drive status", "store", s.ID(), "dir", s.dir, "state", info.State)
			}
			if s.room > before {
				n.log.Warn("drive is filling up", "store", s.ID(), "dir", s.dir, "taken", s.room)
			}
		}
		for _, c := range drives.closed {
			if c.fenced() {
				infos = append(infos, cluster.StoreInfo{ID: c.ID, State: cluster.StoreFenced})
			}
		}
		last = infos
		if now := n.announcement(infos); !slices.Equal(now, announced) {
			announced = now
			if err := n.gossip.Update(func(self *cluster.Member) { self.Stores = now }); err != nil {
				n.log.Warn("cannot announce drive states to other nodes", "err", err)
			}
		}
		n.rememberStores()
		n.reopenForFullStores()
		select {
		case <-ctx.Done():
			n.rememberStores() // operators stop the node right after they mark a drive dead
			return nil
		case <-n.fenced:
		case <-tick.EndOf(storeInterval):
		}
	}
}

// reportMissing tells the operator once that a drive has gone.
func (n *Node) reportMissing(s *localStore) {
	why := chunkstore.ErrMissing
	if gone := s.gone.Load(); gone != nil {
		why = *gone
	}
	if !s.toldMissing.Swap(true) {
		n.log.Error("drive is missing; check that it is mounted", "store", s.ID(), "dir", s.dir, "err", why)
		n.tell(metadata.EventStoreMissing, s.ID(), fmt.Sprintf("%s: %v", s.dir, why))
	}
}

// state is what others hear of the store. One that is missing is the same to them as if
// the node had started without it, until it is back.
func (s *localStore) state() cluster.StoreState {
	if s.absence() != nil {
		return cluster.StoreMissing
	}
	if err := s.Fenced(); errors.Is(err, chunkstore.ErrFenced) {
		return cluster.StoreFenced
	} else if err != nil { // it has just been closed
		return cluster.StoreMissing
	}
	if space, err := s.lastSpace(); err == nil {
		space.FreeBytes -= s.KeptFree()
		s.room = s.room.next(space)
	}
	if s.room == roomNone {
		return cluster.StoreFull
	}
	return cluster.StoreWritable
}

// rememberStores brings node.json up to date with what the registry says of this
// node's stores, for the next start: it opens them all, and makes others only in the
// place of those that were declared lost for good.
func (n *Node) rememberStores() {
	if !n.isOpen() {
		return
	}
	topology, _ := n.registry.LocalTopology()
	n.rememberRetired(topology)
	for _, s := range topology.Stores {
		if s.Node != n.id {
			continue
		}
		dead := topology.Duty(s.ID).State == metadata.DutyDead
		if known := n.formation.identity(); !known.Remember(s.ID, dead) {
			continue
		}
		if err := n.formation.update(func(id *datadir.Identity) { id.Remember(s.ID, dead) }); err != nil {
			n.log.Warn("cannot save a drive's state in node.json", "store", s.ID, "err", err)
			return
		}
		if dead {
			n.log.Info("drive is marked dead; a new drive can replace it", "store", s.ID)
		} else {
			n.log.Info("drive is no longer marked dead", "store", s.ID)
		}
	}
}

// rememberRetired records whether the next start can do without the store in the data directory.
func (n *Node) rememberRetired(t metadata.Topology) {
	id := n.formation.identity()
	var retired layout.StoreID
	if t.Duty(id.Store).State == metadata.DutyDead {
		if slots := plan.CountSlots(t)[id.Store]; slots.Held+slots.Leaving == 0 {
			retired = id.Store
		}
	}
	if retired == id.Retired {
		return
	}
	if err := n.formation.update(func(id *datadir.Identity) { id.Retired = retired }); err != nil {
		n.log.Warn("cannot save a drive's state in node.json", "store", id.Store, "err", err)
	}
}

// knownStores are all stores that node.json lists, open or not.
func (n *Node) knownStores() (known []layout.StoreID) {
	id := n.formation.identity()
	if !id.Store.IsZero() {
		known = append(known, id.Store)
	}
	for _, k := range id.Stores {
		known = append(known, k.Store)
	}
	return known
}

// missingStores are the node's stores that are not open, whatever the reason.
func (n *Node) missingStores() (missing []layout.StoreID) {
	for _, id := range n.knownStores() {
		if _, open := n.localStore(id); !open {
			missing = append(missing, id)
		}
	}
	return missing
}

// missedStores counts what could not be opened, but for stores that others have
// replaced since.
func (n *Node) missedStores() (missed int) {
	if !n.isOpen() {
		return 0
	}
	topology, _ := n.registry.LocalTopology()
	slots := plan.CountSlots(topology)
	for _, s := range n.stores.closed() {
		known, _ := topology.Store(s.ID)
		if known.ID.IsZero() || !describeStore(topology, known, slots[s.ID], admin.StoreDown).Retired() {
			missed++
		}
	}
	return missed
}

// ownStores are the stores of this node that are open now; none before the node is.
func (n *Node) ownStores() []*localStore {
	if !n.isOpen() {
		return nil
	}
	return n.stores.open()
}

// localStore finds a store of this node that is open.
func (n *Node) localStore(id layout.StoreID) (*localStore, bool) {
	for _, s := range n.ownStores() {
		if s.ID() == id {
			return s, true
		}
	}
	return nil, false
}

// servedStore is localStore for peers, who need no registry here.
func (n *Node) servedStore(id layout.StoreID) (chunkstore.Store, bool) {
	select {
	case <-n.stored:
	default:
		return nil, false
	}
	for _, s := range n.stores.open() {
		if s.ID() == id {
			return s, true
		}
	}
	return nil, false
}

// tryStores returns nil if a store of this node makes things durable, or would if it
// had room: clients can still read and delete, and other nodes may have some.
func (n *Node) tryStores(ctx context.Context) error {
	open := n.stores.open()
	if len(open) == 0 {
		return errors.New(`no drive is open; "partctl node list" shows why`)
	}
	trials := make([]*probe.Call[struct{}], len(open))
	for {
		var errs error
		for i, s := range open {
			if trials[i] == nil { // other callers may share it
				trials[i] = s.probes.trial.Start(func() (struct{}, error) { return struct{}{}, n.trialWrite(context.WithoutCancel(ctx), s) })
			}
			_, err := trials[i].Result()
			if err == nil || errors.Is(err, chunkstore.ErrFull) {
				return nil
			}
			errs = errors.Join(errs, fmt.Errorf("drive at %s: %w", s.dir, err))
		}
		if !errors.Is(errs, probe.ErrPending) || tick.Sleep(ctx, trialPoll) != nil {
			return errs
		}
	}
}

// trialPoll is how often tryStores checks on slow drives.
const trialPoll = 50 * time.Millisecond

func (n *Node) trialWrite(ctx context.Context, s *localStore) error {
	if err := s.Fenced(); err != nil {
		return err
	}
	id, err := n.attempts.Next()
	if err != nil {
		return err
	}
	return object.TrialWrite(ctx, s, id)
}

// tryStore returns a trial of stores that are being avoided.
func (n *Node) tryStore(trial func(context.Context, chunkstore.Store, layout.AttemptID) error) func(context.Context, layout.StoreID) error {
	return func(ctx context.Context, id layout.StoreID) error {
		store, err := n.storeByID(id)
		if err != nil {
			return err
		}
		attempt, err := n.attempts.Next()
		if err != nil {
			return err
		}
		return trial(ctx, store, attempt)
	}
}

// refreshTimeout bounds how long a write waits for nodes that seem offline.
const refreshTimeout = 500 * time.Millisecond

// recheckStores brings the View up to date: it asks the nodes whose drives seem offline, and
// tries the avoided stores. In a rolling restart, the next node can stop before gossip has
// told this node that the previous one is back.
func (n *Node) recheckStores(ctx context.Context) {
	var offline []layout.NodeID
	for _, s := range n.currentView().Stores {
		if !s.Alive {
			offline = append(offline, s.Node)
		}
	}
	asking, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	n.gossip.Refresh(asking, offline)
	n.avoid.Recheck(ctx)
	n.refreshView()
}

// resolvePeer finds the address of a node. One that gossip takes for dead may be
// needed and alive: it is asked where it was last.
func (n *Node) resolvePeer(id layout.NodeID) (string, bool) {
	m, ok := n.gossip.LastSeen(id)
	return m.PeerAddr(), ok
}
