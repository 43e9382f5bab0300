package drives

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/datadir"
)

// This file decides when a running node closes one of its drives, and closes it.

// These errors are the reasons for closing a drive that is still mounted but no longer needed. The node's status
// shows them.
var (
	errMarkedDead = errors.New("the drive is marked dead and was closed; you can unmount it")
	errEmptied    = errors.New("its data has been moved and it was closed; you can unmount it")
)

// readersTimeout is the longest time that a drive which is no longer needed stays open for reads in progress.
const readersTimeout = 5 * time.Minute

// whyClose returns the reason why a drive should be closed now, or nil if it should stay open. A drive is closed
// in these cases:
//
//   - Its files are no longer found at d.Dir, for example because it was unmounted.
//   - It is marked dead, and the cluster no longer needs it (see driveNeeded).
//   - It is fenced (read-only after a failed fsync), and the cluster no longer needs it.
//
// In the last two cases, whyClose first erases the secrets from the drive.
func (dm *Manager) whyClose(d *Drive) error {
	if why := d.gone.Load(); why != nil {
		return *why
	}
	fenced := d.Fenced()
	failed := fenced != nil || d.absentFor() > 0
	// The drive in the data directory stays open even if it is not needed. Closing it has no benefit, because the
	// operator cannot unmount that file system while the node runs.
	if dm.unfencing.running(d.ID()) || dm.needsDrive(d.ID(), failed) || !d.separate && d.ID() == dm.cfg.Dir.Identity().Drive {
		d.unneededSince = time.Time{}
		return nil
	}
	if d.unneededSince.IsZero() {
		d.unneededSince = time.Now()
	}
	if d.absentFor() == 0 && time.Since(d.unneededSince) < readersTimeout && d.Reading() {
		return nil
	}
	t, _ := dm.open.Registry.LocalTopology()
	dead := t.DriveState(d.ID()).State == metadata.DriveDead
	if !dead && fenced == nil {
		// The drive is neither dead nor fenced, so it must be a hung drive that is marked out and has no slots
		// left. Its files cannot be closed while it hangs, so keep it open in case it responds again.
		return nil
	}
	switch {
	case !dm.eraseBeforeClose(d):
		return nil
	case dead:
		return errMarkedDead
	}
	return fmt.Errorf("%w; %w", fenced, errEmptied)
}

// needsDrive reports whether the cluster needs the drive id to be open; see driveNeeded. `failed` is true if the
// drive is fenced or hangs.
func (dm *Manager) needsDrive(id layout.DriveID, failed bool) bool {
	if !dm.open.Attempts.Begun() { // the node has not registered itself yet, so its copy of the registry may be out of date
		return true
	}
	t, _ := dm.open.Registry.LocalTopology()
	return driveNeeded(t, id, failed)
}

// driveNeeded reports whether the cluster may still read chunks from the drive id. `failed` is true if the drive
// is fenced or hangs. A slot is a position in a placement group. After a slot has been assigned to another drive,
// it is "leaving" its old drive until its chunks have been copied.
//
//   - A failed drive that is marked out is needed while it has slots, including leaving ones.
//   - A failed drive that is marked dead is not needed.
//   - A working drive that is marked dead is needed while a slot is leaving it. It is also needed while it has a
//     slot that another drive could take over, because the new holder would copy the slot's chunks from the dead
//     drive.
//   - Every other drive is needed.
func driveNeeded(t metadata.Topology, id layout.DriveID, failed bool) bool {
	switch state := t.DriveState(id).State; {
	case state == metadata.DriveOut && failed:
		slots := plan.CountSlots(t)[id]
		return slots.Held+slots.Leaving > 0
	case state != metadata.DriveDead:
		return true
	case failed:
		return false
	}
	candidates := plan.Candidates(t)
	return plan.CountSlots(t)[id].Leaving > 0 || slices.ContainsFunc(plan.NeededGroups(t), func(g layout.Group) bool {
		return slices.Contains(g.Slots, id) && slices.ContainsFunc(candidates, func(c layout.Candidate) bool { return !slices.Contains(g.Slots, c.Drive) })
	})
}

// closeDrive moves a drive to the list of closed drives, stops its workers and starts to close its files. It does
// not wait for the files to be closed, because the drive may hang.
func (dm *Manager) closeDrive(d *Drive, why error) {
	var fence error
	if err := d.Fenced(); errors.Is(err, chunkstore.ErrFenced) {
		fence = err
	}
	failed := fence != nil || d.gone.Load() == nil && d.absentFor() > 0
	if !dm.table.remove(d, closedDrive{Drive: datadir.Drive{ID: d.ID(), Dir: d.Dir, Err: why}, since: dm.cfg.Now().Add(-d.absentFor()), failed: failed, fence: fence}) {
		return
	}
	if d.gone.Load() != nil {
		dm.reportMissing(d)
		dm.confined.Delete(d.Dir) // the sandbox does not cover what is mounted there next
	}
	d.reportedMissing.Store(true)
	if d.absentFor() == 0 {
		dm.closing.Store(d.ID(), true)
	}
	closed := d.Detach()
	dm.open.Workers.Forget(d)
	dm.open.Registry.CloseMirror(d.MirrorDir())
	tick.Wake(dm.changed)
	go func() { // This goroutine blocks for as long as the drive hangs.
		<-closed
		dm.closing.Delete(d.ID())
		dm.cfg.Logger.Info("closed a drive", "store", d.ID(), "dir", d.Dir, "reason", why)
	}()
}

// closeUnlessHung closes a drive at shutdown. If the drive hangs, it is left as after a crash, so that the node
// still releases its data directory and can be started again.
func (t *table) closeUnlessHung(d *Drive) error {
	p, closed := d.pace(), make(chan error, 1)
	if !p.stalledAwake() {
		go func() { // This goroutine blocks for as long as the drive hangs.
			d.probes.trial.Wait()
			d.probes.paceTrial.Wait()
			d.probes.mirrorRemoval.Wait()
			d.erasure.Wait()
			closed <- d.Close()
		}()
	}
	for !p.stalledAwake() {
		select {
		case err := <-closed:
			return err
		case <-time.After(checkInterval):
			p.update(d.TakeActivity(), false)
		}
	}
	d.Detach()
	t.mu.Lock()
	defer t.mu.Unlock()
	d.stop()
	return nil
}
