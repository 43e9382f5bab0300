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

// ManagerConfig holds the dependencies of a Manager that exist only once the registry is open.
type ManagerConfig struct {
	Registry *metadata.Raft
	View     *view.Tracker
	Attempts *object.Attempts
	Zone     string
	Workers  WorkerFactory

	// Tallies returns the latest counts of the parts and bytes that the cluster stores.
	Tallies func() []layout.Tally
	// Fail stops the node with the given error. It is called when a worker of a drive fails.
	Fail func(error)
}

// WorkerFactory creates the background workers of a drive.
type WorkerFactory interface {
	// NewWorkers is called when a drive is opened. The Manager runs the workers.
	NewWorkers(*Drive) *Workers
	// Forget is called when a drive is closed while the node keeps running. It releases what NewWorkers set up for
	// the drive.
	Forget(*Drive)
}

// Manager extends a Set with the tasks that need the registry: it registers drives, runs their background workers,
// and opens and closes drives while the node runs. It is safe for concurrent use.
type Manager struct {
	*Set
	open        ManagerConfig
	trialPassed atomic.Bool // true if the last test write of CheckWritable succeeded
}

// NewManager returns a Manager for set, and creates the workers of the open drives. Run starts the workers.
func NewManager(set *Set, cfg ManagerConfig) *Manager {
	for _, s := range set.List() {
		s.workers.Store(cfg.Workers.NewWorkers(s))
	}
	return &Manager{Set: set, open: cfg}
}

// Run runs the workers of the open drives until ctx ends. Every checkInterval, it also closes the drives that are
// gone or no longer needed, and opens the drives that have appeared.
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
	set.workers.Go(func() { // finishDriveChanges can block on the registry, so it has its own goroutine.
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

// startDriveWorkers starts the background workers of a drive. The caller must hold dm.table.mu.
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
	// Run waits for these workers before it returns, but only while the drive is open. The workers of a closed
	// drive may be blocked on it forever, so the stop function releases the WaitGroup without waiting for them.
	dm.table.workers.Add(1)
	done := sync.OnceFunc(dm.table.workers.Done)
	s.stop = func() { cancel(); done() }
	go func() { running.Wait(); done() }()
}

// useDrive adds a newly opened drive to the Set and starts its workers. If opening the drive failed, useDrive
// returns that error.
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

// These errors are the reasons for closing a drive that is still in its directory. The node's status shows them.
var (
	errMarkedDead = errors.New("the drive is marked dead and was closed; you can unmount it")
	errEmptied    = errors.New("its data has been moved and it was closed; you can unmount it")
)

// readersTimeout is the longest time that a drive which is no longer needed stays open for reads in progress.
const readersTimeout = 5 * time.Minute

// whyClose returns the reason why a drive should be closed now, or nil if it should stay open. A drive is closed
// if it has left its directory, or if the cluster no longer needs it and it is marked dead or is fenced (read-only
// after a failed fsync).
func (dm *Manager) whyClose(s *Drive) error {
	if why := s.gone.Load(); why != nil {
		return *why
	}
	fenced := s.Fenced()
	failed := fenced != nil || s.absentFor() > 0
	// The drive in the data directory stays open even if it is not needed. Closing it has no benefit, because the
	// operator cannot unmount that file system while the node runs.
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
		return nil // the drive hangs, so closing would not release its files; it is used again if it responds
	}
	return fmt.Errorf("%w; %w", fenced, errEmptied)
}

// needsDrive reports whether the cluster needs the drive id to be open; see driveNeeded. failed is true if the
// drive is fenced or hangs.
func (dm *Manager) needsDrive(id layout.StoreID, failed bool) bool {
	if !dm.open.Attempts.Begun() { // the node has not registered yet, so its copy of the registry may be out of date
		return true
	}
	t, _ := dm.open.Registry.LocalTopology()
	return driveNeeded(t, id, failed)
}

// driveNeeded reports whether the cluster may still read chunks from the drive id. failed is true if the drive is
// fenced or hangs. A slot is a position in a placement group, and is "leaving" a drive while its chunks are being
// copied from that drive to another.
//
//   - A failed drive that is marked out is needed while it has slots, including leaving ones.
//   - A failed drive that is marked dead is not needed.
//   - A working drive that is marked dead is needed while a slot is leaving it, or while it has a slot that
//     another drive could take over.
//   - Every other drive is needed.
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

// closeDrive moves a drive to the list of closed drives, stops its workers and starts to close its files. It does
// not wait for the files to be closed, because the drive may hang.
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
	go func() { // This goroutine blocks for as long as the drive hangs.
		<-closed
		dm.cfg.Logger.Info("closed a drive", "store", s.ID(), "dir", s.Dir, "reason", why)
	}()
}

// finishDriveChanges performs the remaining steps of "partctl drive add" and "partctl drive replace", even if the
// command was interrupted. It registers open drives that the registry does not list, and marks a replaced drive
// dead once it is empty. When a drive that was added at run time is dead, empty and closed, finishDriveChanges
// removes it from node.json, the node's identity file.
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

// DirsInUse returns the configured directories of the drives outside the data directory. It omits a directory
// whose drive is marked dead and closed, unless another drive is open there.
func (ds *Set) DirsInUse() []string {
	id, drives := ds.cfg.Dir.Identity(), ds.table.list()
	return slices.DeleteFunc(datadir.DriveDirs(ds.cfg.DataDir, ds.cfg.StoreDirs), func(dir string) bool {
		_, open := drives.openIn(dir)
		return !open && slices.ContainsFunc(drives.closed, func(c closedDrive) bool { return id.IsDead(c.ID) && datadir.SameDir(c.Dir, dir) })
	})
}
