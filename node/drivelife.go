package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/plan"
)

// runDrives runs the workers of the open drives, and opens and closes drives, until ctx ends.
func (n *Node) runDrives(ctx context.Context) error {
	set := &n.stores
	set.mu.Lock()
	set.working = ctx
	for _, s := range set.open() {
		n.startDriveWorkers(ctx, s)
	}
	set.mu.Unlock()
	defer set.workers.Wait()
	defer set.end()
	set.workers.Go(func() { // apart, because it waits for the registry
		_ = every(ctx, storeInterval, func() error { n.finishDriveChanges(ctx); return nil })
	})
	return every(ctx, storeInterval, func() error {
		for _, s := range set.open() {
			if why := n.whyClose(s); why != nil {
				n.closeDrive(s, why)
			}
		}
		t, _ := n.registry.LocalTopology()
		set.explain(func(c closedDrive) error {
			if c.fenced() && t.Duty(c.ID).State == metadata.DutyDead {
				return errMarkedDead
			}
			return nil
		})
		n.lookForDrives()
		return nil
	})
}

// startDriveWorkers is called with n.stores.mu held.
func (n *Node) startDriveWorkers(ctx context.Context, s *localStore) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for what, run := range map[string]func(context.Context) error{"orphans": s.orphans.Run, "heal": s.healer.Run, "reencode": s.reencoder.Run, "scrub": s.scrub.Run} {
		running.Go(func() {
			if err := run(ctx); err != nil && ctx.Err() == nil {
				n.fail(fmt.Errorf("%s: %w", what, err))
			}
		})
	}
	// The node waits for the workers of a drive that is open. Those of one that was closed may hang.
	n.stores.workers.Add(1)
	done := sync.OnceFunc(n.stores.workers.Done)
	s.stop = func() { cancel(); done() }
	go func() { running.Wait(); done() }()
}

// useDrive puts a store that has just been opened into service, or returns why it could not be opened.
func (n *Node) useDrive(opened datadir.Store) error {
	if opened.Err != nil {
		return opened.Err
	}
	s := n.newLocalStore(opened)
	err := n.stores.insert(s, func(ctx context.Context) {
		n.prepareWorkers(s)
		n.startDriveWorkers(ctx, s)
	})
	if err != nil {
		return errors.Join(err, s.Close())
	}
	n.log.Info("opened a drive", "store", s.ID(), "dir", s.dir)
	if n.formation.identity().Known(s.ID()).Added {
		n.leaveTrace()
	}
	n.registry.PlaceMirror()
	tick.Wake(n.fenced)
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
func (n *Node) whyClose(s *localStore) error {
	if why := s.gone.Load(); why != nil {
		return *why
	}
	fenced := s.Fenced()
	failed := fenced != nil || s.absentFor() > 0
	// The data directory cannot be unmounted, and a drive that stays open costs nothing.
	if n.needsDrive(s.ID(), failed) || !s.separate && s.ID() == n.formation.identity().Store {
		s.unneeded = time.Time{}
		return nil
	}
	if s.unneeded.IsZero() {
		s.unneeded = time.Now()
	}
	if s.absentFor() == 0 && time.Since(s.unneeded) < readersTimeout && s.Reading() {
		return nil
	}
	if t, _ := n.registry.LocalTopology(); t.Duty(s.ID()).State == metadata.DutyDead {
		return errMarkedDead
	}
	if fenced == nil {
		return nil // it hangs, so closing it would not free it; it is used again if it responds
	}
	return fmt.Errorf("%w; %w", fenced, errEmptied)
}

// needsDrive reports whether a drive should be open. failed says that it is fenced or hangs.
func (n *Node) needsDrive(id layout.StoreID, failed bool) bool {
	if !n.attempts.Begun() { // the local registry may be far behind
		return true
	}
	t, _ := n.registry.LocalTopology()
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
	takers := candidates(t)
	return plan.CountSlots(t)[id].Leaving > 0 || slices.ContainsFunc(plan.NeededGroups(t), func(g layout.Group) bool {
		return slices.Contains(g.Slots, id) && slices.ContainsFunc(takers, func(c layout.Candidate) bool { return !slices.Contains(g.Slots, c.Store) })
	})
}

// closeDrive takes a drive out of service and closes its files, without waiting for it.
func (n *Node) closeDrive(s *localStore, why error) {
	failed := errors.Is(s.Fenced(), chunkstore.ErrFenced) || s.gone.Load() == nil && s.absentFor() > 0
	if !n.stores.remove(s, closedDrive{Store: datadir.Store{ID: s.ID(), Dir: s.dir, Err: why}, since: n.cfg.Now().Add(-s.absentFor()), failed: failed}) {
		return
	}
	if s.gone.Load() != nil {
		n.reportMissing(s)
	}
	s.toldMissing.Store(true)
	closed := s.Detach()
	n.walker.Remove(s.healer)
	n.orphanTask(s).Skip()
	n.registry.CloseMirror(s.mirrorDir())
	tick.Wake(n.fenced)
	go func() { // ends with the drive's response
		<-closed
		n.log.Info("closed a drive", "store", s.ID(), "dir", s.dir, "reason", why)
	}()
}

// finishDriveChanges does what is left of "drive add" and "drive replace", also if they were interrupted.
func (n *Node) finishDriveChanges(ctx context.Context) {
	if !n.attempts.Begun() || !n.registry.Knows(metadata.Version9) {
		return
	}
	t, _ := n.registry.LocalTopology()
	var err error
	for _, s := range n.stores.open() {
		if _, registered := t.Store(s.ID()); !registered && !s.heldBack.Load() {
			err = errors.Join(err, n.registerDrive(ctx, s))
		}
	}
	id := n.formation.identity()
	for _, store := range n.knownStores() {
		duty := t.Duty(store)
		if !plan.AwaitsRetirement(duty) && (duty.State != metadata.DutyDead || !id.Known(store).Added) {
			continue
		}
		_, open := n.localStore(store)
		switch slots := plan.CountSlots(t)[store]; {
		case slots.Held+slots.Leaving > 0:
		case duty.State != metadata.DutyDead:
			duty.State = metadata.DutyDead
			err = errors.Join(err, n.registry.SetDuty(ctx, duty))
		case !open:
			err = errors.Join(err, n.formation.update(func(id *datadir.Identity) { id.Forget(store) }))
			n.leaveTrace()
		}
	}
	if err != nil && ctx.Err() == nil {
		n.log.Info("cannot finish a change of drives; will retry", "err", err)
	}
}

func (n *Node) registerDrive(ctx context.Context, s *localStore) error {
	space, err := s.lastSpace()
	if err != nil {
		return err
	}
	return n.registry.AddStore(ctx, metadata.Store{ID: s.ID(), Node: n.id, CapacityBytes: space.CapacityBytes})
}

// dirsInUse returns the directories of the additional drives, without those of drives that were removed.
func (n *Node) dirsInUse() []string {
	id, drives := n.formation.identity(), n.stores.list()
	return slices.DeleteFunc(n.cfg.driveDirs(), func(dir string) bool {
		_, open := drives.openIn(dir)
		return !open && slices.ContainsFunc(drives.closed, func(c closedDrive) bool { return id.IsDead(c.ID) && datadir.SameDir(c.Dir, dir) })
	})
}
