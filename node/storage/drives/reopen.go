package drives

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/datadir"
)

var errReopening = errors.New("it is being reopened to lift its fence")

const (
	// lullTimeout is how long reopen waits for a moment in which nobody reads the drive.
	lullTimeout = 15 * time.Second
	// reopenDelay is how long requests wait for a drive that is being reopened. After that they do without it.
	reopenDelay = 3 * time.Second
)

// reopenFenced replaces a fenced drive with one that accepts writes, but still counts as fenced.
func (dm *Manager) reopenFenced(ctx context.Context, old *Drive, fence error) (*Drive, error) {
	return dm.reopen(ctx, old, errReopening, func() (*Drive, error) {
		disk, err := old.Reopen(ctx)
		if err != nil {
			return nil, err
		}
		d := dm.newDrive(datadir.Drive{ID: old.ID(), Dir: old.Dir, Disk: disk})
		d.formerFence.Store(&fence)
		return d, nil
	})
}

// reopen closes a drive for the reason `why`, and replaces it with the result of `open`.
func (dm *Manager) reopen(ctx context.Context, old *Drive, why error, open func() (*Drive, error)) (*Drive, error) {
	release, err := dm.awaitClaim(ctx, old.Dir)
	if err != nil {
		return nil, err
	}
	defer release()
	old.awaitReaders(ctx, lullTimeout)
	delay, admit := context.WithTimeout(ctx, reopenDelay)
	defer admit()
	dm.reopening.Store(old.ID(), delay.Done())
	defer dm.reopening.Delete(old.ID())
	old.awaitReaders(ctx, reopenDelay/3)
	if err := cmp.Or(ctx.Err(), old.absence()); err != nil {
		return nil, err
	}
	dm.closeDrive(old, why)
	select {
	case <-old.Detach():
	case <-ctx.Done():
	}
	d, err := open()
	if err != nil {
		dm.table.updateReasons(func(c closedDrive) error {
			if c.ID == old.ID() {
				return fmt.Errorf("%w, which failed: %w", why, err)
			}
			return nil
		})
		return nil, err
	}
	return d, dm.insertDrive(d)
}

// awaitReaders waits until nobody reads the drive, but not beyond the timeout.
func (d *Drive) awaitReaders(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for tick.Sleep(ctx, PollInterval) == nil {
		if !d.Reading() {
			return
		}
	}
}

// awaitClaim waits for exclusive use of a directory; see table.claim.
func (dm *Manager) awaitClaim(ctx context.Context, dir string) (release func(), err error) {
	for {
		if state := dm.table.claim(dir, true); state != nil {
			return func() { dm.table.release(dir, state) }, nil
		}
		if err := tick.Sleep(ctx, PollInterval); err != nil {
			return nil, err
		}
	}
}

// getAfterReopen is like Get, but waits briefly for a drive that is being reopened. It may have the only copy.
func (ds *Set) getAfterReopen(id layout.DriveID) (*Drive, bool) {
	entry, _ := ds.reopening.Load(id)
	if admitted, reopening := entry.(<-chan struct{}); reopening {
		<-admitted
	}
	return ds.Get(id)
}
