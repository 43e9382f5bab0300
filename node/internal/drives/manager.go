package drives

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/plan"
	"github.com/partstore/partstore/node/internal/view"
	"github.com/partstore/partstore/node/object"
)

// ManagerConfig is what a Manager needs in addition to its Set.
type ManagerConfig struct {
	Registry *metadata.Raft
	View     *view.Tracker
	Attempts *object.Attempts
	Zone     string
	Workers  WorkerFactory

	// Tallies returns the latest count of the cluster's parts.
	Tallies func() []layout.Tally
	// Fail ends the node because a worker has failed.
	Fail func(error)
}

// WorkerFactory creates the background workers of a drive.
type WorkerFactory interface {
	// NewWorkers is called when a drive is opened. The Manager runs the workers.
	NewWorkers(*Drive) *Workers
	// Forget is called when a drive is closed while the node keeps running.
	Forget(*Drive)
}

// Manager does the work on a Set that needs the registry. It is safe for concurrent use.
type Manager struct {
	*Set
	open        ManagerConfig
	trialPassed atomic.Bool // the last trial write of CheckWritable succeeded
}

// NewManager creates the workers of the open drives. Run starts them.
func NewManager(set *Set, cfg ManagerConfig) *Manager {
	for _, s := range set.List() {
		s.workers.Store(cfg.Workers.NewWorkers(s))
	}
	return &Manager{Set: set, open: cfg}
}

// Run runs the workers of the open drives, and opens and closes drives, until ctx ends.
func (dm *Manager) Run(ctx context.Context) error {
	set := &dm.table
	set.mu.Lock()
	set.working = ctx
	for _, s := range set.open() {
		dm.startDriveWorkers(ctx, s)
	}
	set.mu.Unlock()
	defer set.workers.Wait()
	defer set.end()
	set.workers.Go(func() { // apart, because it waits for the registry
		_ = tick.Every(ctx, storeInterval, func() error { dm.finishDriveChanges(ctx); return nil })
	})
	return tick.Every(ctx, storeInterval, func() error {
		for _, s := range set.open() {
			if why := dm.whyClose(s); why != nil {
				dm.closeDrive(s, why)
			}
		}
		t, _ := dm.open.Registry.LocalTopology()
		set.explain(func(c closedDrive) error {
			if c.fenced() && t.Duty(c.ID).State == metadata.DutyDead {
				return errMarkedDead
			}
			return nil
		})
		dm.scanDirs()
		return nil
	})
}

// startDriveWorkers is called with dm.table.mu held.
func (dm *Manager) startDriveWorkers(ctx context.Context, s *Drive) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for what, run := range map[string]func(context.Context) error{"orphans": s.Workers().Orphans.Run, "heal": s.Workers().Healer.Run, "reencode": s.Workers().Reencoder.Run, "scrub": s.Workers().Scrub.Run} {
		running.Go(func() {
			if err := run(ctx); err != nil && ctx.Err() == nil {
				dm.open.Fail(fmt.Errorf("%s: %w", what, err))
			}
		})
	}
	// The node waits for the workers of a drive that is open. Those of one that was closed may hang.
	dm.table.workers.Add(1)
	done := sync.OnceFunc(dm.table.workers.Done)
	s.stop = func() { cancel(); done() }
	go func() { running.Wait(); done() }()
}

// useDrive puts a store that has just been opened into service, or returns why it could not be opened.
func (dm *Manager) useDrive(opened datadir.Store) error {
	if opened.Err != nil {
		return opened.Err
	}
	s := dm.newLocalStore(opened)
	err := dm.table.insert(s, func(ctx context.Context) {
		s.workers.Store(dm.open.Workers.NewWorkers(s))
		dm.startDriveWorkers(ctx, s)
	})
	if err != nil {
		return errors.Join(err, s.Close())
	}
	dm.cfg.Logger.Info("opened a drive", "store", s.ID(), "dir", s.Dir)
	if dm.cfg.Dir.Identity().Known(s.ID()).Added {
		dm.cfg.Dir.LeaveTrace()
	}
	dm.open.Registry.PlaceMirror()
	tick.Wake(dm.changed)
	return nil
}

// Why a drive that is still in its directory was closed.
var (
	errMarkedDead = errors.New("the drive is marked dead and was closed; you can unmount it")
	errEmptied    = errors.New("its data has been moved and it was closed; you can unmount it")
)

// readersTimeout is how long a drive that is no longer needed stays open for downloads that began earlier.
const readersTimeout = 5 * time.Minute

// whyClose returns nil if a drive is to stay open.
func (dm *Manager) whyClose(s *Drive) error {
	if why := s.gone.Load(); why != nil {
		return *why
	}
	fenced := s.Fenced()
	failed := fenced != nil || s.absentFor() > 0
	// The data directory cannot be unmounted, and a drive that stays open costs nothing.
	if dm.needsDrive(s.ID(), failed) || !s.separate && s.ID() == dm.cfg.Dir.Identity().Store {
		s.unneeded = time.Time{}
		return nil
	}
	if s.unneeded.IsZero() {
		s.unneeded = time.Now()
	}
	if s.absentFor() == 0 && time.Since(s.unneeded) < readersTimeout && s.Reading() {
		return nil
	}
	if t, _ := dm.open.Registry.LocalTopology(); t.Duty(s.ID()).State == metadata.DutyDead {
		return errMarkedDead
	}
	if fenced == nil {
		return nil // it hangs, so closing it would not free it; it is used again if it responds
	}
	return fmt.Errorf("%w; %w", fenced, errEmptied)
}

// needsDrive reports whether a drive should be open. failed says that it is fenced or hangs.
func (dm *Manager) needsDrive(id layout.StoreID, failed bool) bool {
	if !dm.open.Attempts.Begun() { // the local registry may be far behind
		return true
	}
	t, _ := dm.open.Registry.LocalTopology()
	return driveNeeded(t, id, failed)
}

// driveNeeded keeps a drive open for as long as it may supply chunks. Only an operator who marks it
// dead gives that up, and only for a drive that has failed or whose data has nowhere to go.
func driveNeeded(t metadata.Topology, id layout.StoreID, failed bool) bool {
	switch state := t.Duty(id).State; {
	case state == metadata.DutyOut && failed:
		slots := plan.CountSlots(t)[id]
		return slots.Held+slots.Leaving > 0
	case state != metadata.DutyDead:
		return true
	case failed:
		return false
	}
	takers := plan.Candidates(t)
	return plan.CountSlots(t)[id].Leaving > 0 || slices.ContainsFunc(plan.NeededGroups(t), func(g layout.Group) bool {
		return slices.Contains(g.Slots, id) && slices.ContainsFunc(takers, func(c layout.Candidate) bool { return !slices.Contains(g.Slots, c.Store) })
	})
}

// closeDrive takes a drive out of service and closes its files, without waiting for it.
func (dm *Manager) closeDrive(s *Drive, why error) {
	failed := errors.Is(s.Fenced(), chunkstore.ErrFenced) || s.gone.Load() == nil && s.absentFor() > 0
	if !dm.table.remove(s, closedDrive{Store: datadir.Store{ID: s.ID(), Dir: s.Dir, Err: why}, since: dm.cfg.Now().Add(-s.absentFor()), failed: failed}) {
		return
	}
	if s.gone.Load() != nil {
		dm.reportMissing(s)
	}
	s.reportedMissing.Store(true)
	closed := s.Detach()
	dm.open.Workers.Forget(s)
	dm.open.Registry.CloseMirror(s.MirrorDir())
	tick.Wake(dm.changed)
	go func() { // ends with the drive's response
		<-closed
		dm.cfg.Logger.Info("closed a drive", "store", s.ID(), "dir", s.Dir, "reason", why)
	}()
}

// finishDriveChanges does what is left of "drive add" and "drive replace", also if they were interrupted.
func (dm *Manager) finishDriveChanges(ctx context.Context) {
	if !dm.open.Attempts.Begun() || !dm.open.Registry.Knows(metadata.Version9) {
		return
	}
	t, _ := dm.open.Registry.LocalTopology()
	var err error
	for _, s := range dm.List() {
		if _, registered := t.Store(s.ID()); !registered && !s.heldBack.Load() {
			err = errors.Join(err, dm.registerDrive(ctx, s))
		}
	}
	id := dm.cfg.Dir.Identity()
	for _, store := range dm.knownStores() {
		duty := t.Duty(store)
		if !plan.AwaitsRetirement(duty) && (duty.State != metadata.DutyDead || !id.Known(store).Added) {
			continue
		}
		_, open := dm.Get(store)
		switch slots := plan.CountSlots(t)[store]; {
		case slots.Held+slots.Leaving > 0:
		case duty.State != metadata.DutyDead:
			duty.State = metadata.DutyDead
			err = errors.Join(err, dm.open.Registry.SetDuty(ctx, duty))
		case !open:
			err = errors.Join(err, dm.cfg.Dir.Update(func(id *datadir.Identity) { id.Forget(store) }))
			dm.cfg.Dir.LeaveTrace()
		}
	}
	if err != nil && ctx.Err() == nil {
		dm.cfg.Logger.Info("cannot finish a change of drives; will retry", "err", err)
	}
}

func (dm *Manager) registerDrive(ctx context.Context, s *Drive) error {
	space, err := s.LastSpace()
	if err != nil {
		return err
	}
	return dm.open.Registry.AddStore(ctx, metadata.Store{ID: s.ID(), Node: dm.cfg.Self, CapacityBytes: space.CapacityBytes})
}

// DirsInUse returns the directories of the additional drives, without those of drives that were removed.
func (ds *Set) DirsInUse() []string {
	id, drives := ds.cfg.Dir.Identity(), ds.table.list()
	return slices.DeleteFunc(datadir.DriveDirs(ds.cfg.DataDir, ds.cfg.StoreDirs), func(dir string) bool {
		_, open := drives.openIn(dir)
		return !open && slices.ContainsFunc(drives.closed, func(c closedDrive) bool { return id.IsDead(c.ID) && datadir.SameDir(c.Dir, dir) })
	})
}
