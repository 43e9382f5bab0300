package drives

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/peer/calls"
)

// ManagerConfig holds the dependencies of a Manager that exist only once the registry is open.
type ManagerConfig struct {
	Registry *metadata.Raft
	View     *view.Tracker
	Calls    *calls.Client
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
	open        ManagerConfig // the dependencies that need an open registry
	trialPassed atomic.Bool   // true if the last test write of CheckWritable succeeded
	unfencing   unfenceAttempts

	copiesComplete atomic.Bool // true if enough open drives have the registry backup; see backupcopies.go
	// the last goal for which the copies of the backup and of the secrets were complete
	reached atomic.Pointer[copyGoal]
}

// NewManager returns a Manager for set, and creates the workers of the open drives. Run starts the workers.
func NewManager(set *Set, cfg ManagerConfig) *Manager {
	for _, d := range set.List() {
		d.workers.Store(cfg.Workers.NewWorkers(d))
	}
	return &Manager{Set: set, open: cfg}
}

// Run runs the workers of the open drives until ctx ends. Every checkInterval, it also closes the drives that are
// gone or no longer needed, and opens the drives that have appeared.
func (dm *Manager) Run(ctx context.Context) error {
	set := &dm.table
	set.mu.Lock()
	set.workerCtx = ctx
	for _, d := range set.open() {
		dm.startDriveWorkers(ctx, d)
	}
	set.mu.Unlock()
	defer set.workers.Wait()
	defer set.end()
	set.workers.Go(func() { // finishDriveChanges can block on the registry, so it has its own goroutine.
		_ = tick.Every(ctx, checkInterval, func() error { dm.finishDriveChanges(ctx); return nil })
	})
	return tick.Every(ctx, checkInterval, func() error {
		for _, d := range set.open() {
			if why := dm.whyClose(d); why != nil {
				dm.closeDrive(d, why)
			}
		}
		t, _ := dm.open.Registry.LocalTopology()
		dm.unfencing.cancelOverruled(t)
		set.updateReasons(func(c closedDrive) error {
			if c.fenced() && t.DriveState(c.ID).State == metadata.DriveDead {
				return errMarkedDead
			}
			return nil
		})
		dm.scanDirs()
		return nil
	})
}

// startDriveWorkers starts the background workers of a drive. The caller must hold dm.table.mu.
func (dm *Manager) startDriveWorkers(ctx context.Context, d *Drive) {
	go dm.rereadLater(ctx, d) // It outlives the workers when it reopens the drive, and blocks for as long as the drive hangs.
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	w := d.Workers()
	for what, run := range map[string]func(context.Context) error{
		"orphans": w.Orphans.Run, "heal": w.Healer.Run, "reencode": w.Reencoder.Run, "scrub": w.Scrub.Run, "unread files": w.Discard,
	} {
		running.Go(func() {
			if err := run(ctx); err != nil && ctx.Err() == nil {
				dm.open.Fail(fmt.Errorf("%s: %w", what, err))
			}
		})
	}
	// Run waits for dm.table.workers before it returns. It must not wait for the workers of a drive that has been
	// closed, because they may be blocked on that drive forever. d.stop, which is called when the drive is closed,
	// therefore releases dm.table.workers without waiting for the workers.
	dm.table.workers.Add(1)
	done := sync.OnceFunc(dm.table.workers.Done)
	d.stop = func() { cancel(); done() }
	go func() { running.Wait(); done() }()
}

// useDrive adds a newly opened drive to the Set and starts its workers. If opening the drive failed, useDrive
// returns that error.
func (dm *Manager) useDrive(opened datadir.Drive) error {
	if opened.Err != nil {
		return opened.Err
	}
	return dm.insertDrive(dm.newDrive(opened))
}

// insertDrive adds d to the Set and starts its workers. If that fails, it closes d.
func (dm *Manager) insertDrive(d *Drive) error {
	err := dm.table.insert(d, func(ctx context.Context) {
		d.workers.Store(dm.open.Workers.NewWorkers(d))
		dm.startDriveWorkers(ctx, d)
	})
	if err != nil {
		return errors.Join(err, d.Close())
	}
	dm.cfg.Logger.Info("opened a drive", "store", d.ID(), "dir", d.Dir)
	if dm.cfg.Dir.Identity().Known(d.ID()).Added {
		dm.cfg.Dir.LeaveTrace()
	}
	dm.open.Registry.PlaceMirror()
	tick.Wake(dm.changed)
	return nil
}

// finishDriveChanges performs the remaining steps of "partctl drive add" and "partctl drive replace", even if the
// command was interrupted. A drive is empty here if it holds no slot and no slot is still moving away from it.
//
//   - It registers the open drives that the registry does not list, except those over the limit of drivelimit.go.
//   - It marks a replaced drive dead once the drive is empty.
//   - It removes a drive from node.json, the node's identity file, once the drive is dead, empty and closed. This
//     applies only to drives that were added while the node was running.
func (dm *Manager) finishDriveChanges(ctx context.Context) {
	if !dm.open.Attempts.Begun() || !dm.open.Registry.Knows(metadata.Version9) {
		return
	}
	t, _ := dm.open.Registry.LocalTopology()
	err := dm.registerMissing(ctx, t)
	for _, d := range dm.List() {
		if _, registered := t.Store(d.ID()); !registered && !d.heldBack.Load() {
			err = errors.Join(err, dm.registerDrive(ctx, d))
		}
	}
	id := dm.cfg.Dir.Identity()
	for _, drive := range dm.knownDrives() {
		state := t.DriveState(drive)
		if !state.AwaitsRetirement() && (state.State != metadata.DriveDead || !id.Known(drive).Added) {
			continue
		}
		_, open := dm.Get(drive)
		switch slots := plan.CountSlots(t)[drive]; {
		case slots.Held+slots.Leaving > 0:
		case state.State != metadata.DriveDead:
			state.State = metadata.DriveDead
			err = errors.Join(err, dm.open.Registry.SetDriveState(ctx, state))
		case !open:
			err = errors.Join(err, dm.cfg.Dir.Update(func(id *datadir.Identity) { id.Forget(drive) }))
			dm.cfg.Dir.LeaveTrace()
		}
	}
	if err != nil && ctx.Err() == nil {
		dm.cfg.Logger.Info("cannot finish a change of drives; will retry", "err", err)
	}
}

func (dm *Manager) registerDrive(ctx context.Context, d *Drive) error {
	space, err := d.LastSpace()
	if err != nil {
		return err
	}
	return dm.open.Registry.AddDrive(ctx, metadata.Drive{ID: d.ID(), Node: dm.cfg.Self, CapacityBytes: space.CapacityBytes})
}

// DirsInUse returns the configured directories of the drives outside the data directory. It omits a directory
// whose drive is marked dead and has been closed, unless another drive has since been opened in that directory.
func (ds *Set) DirsInUse() []string {
	id, drives := ds.cfg.Dir.Identity(), ds.table.list()
	return slices.DeleteFunc(datadir.DriveDirs(ds.cfg.DataDir, ds.cfg.StoreDirs), func(dir string) bool {
		_, open := drives.openIn(dir)
		return !open && slices.ContainsFunc(drives.closed, func(c closedDrive) bool { return id.IsDead(c.ID) && datadir.SameDir(c.Dir, dir) })
	})
}
