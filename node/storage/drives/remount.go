package drives

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/datadir"
)

// This file detects that a drive was unmounted or swapped for another, and opens the drive again when it returns.
//
// When a drive's files are no longer found at its path, the node closes the drive and discards its in-memory
// state. That state cannot be reused, because the drive that returns may be a copy or may hold older data. The
// returning drive is opened in the same way as when the node starts. The node's status shows it as "unchecked"
// until its chunks have been compared with the registry; see "Checking a drive that comes back" in
// node/storage/repair/DESIGN.md.

// checkPresence checks that the drive's directory still holds the files that were opened. If it does not,
// checkPresence stores the reason in d.gone. Its only caller, Drive.absence, never runs two calls at once.
func (d *Drive) checkPresence() {
	if d.gone.Load() != nil {
		return
	}
	info, err := chunkstore.StatIdentity(d.Dir)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return // a permission change does not affect the files that are already open
	case errors.Is(err, fs.ErrNotExist), d.Missing() != nil:
		err = chunkstore.ErrMissing
	case err != nil: // for example, the file system has shut down
		err = fmt.Errorf("cannot be read: %w", err)
	// The inode number of the file that holds the drive's ID has changed. That does not prove that the drive was
	// swapped, because inode numbers are not stable on some file systems. So ask the chunk store whether its files
	// were really replaced.
	case !os.SameFile(info, d.identityFile):
		d.identityFile, err = info, d.SameFiles()
	}
	if err != nil {
		d.gone.Store(&err)
	}
}

// maxReopenPause is the longest pause between two attempts to open a drive. It is long because each attempt may
// read all of the drive's data files.
const maxReopenPause = 10 * time.Minute

// scanDirs looks at each directory in which this node expects a drive but has none open. If one of the node's
// drives has appeared there, scanDirs opens it. The work runs in the background, and scanDirs does not wait for
// it.
func (dm *Manager) scanDirs() {
	for _, dir := range dm.table.vacantDirs() {
		if state := dm.table.claim(dir, false); state != nil {
			go func() { // The drive may hang, so nothing waits for this goroutine.
				defer dm.table.release(dir, state)
				dm.scanDir(dir, state)
			}()
		}
	}
}

// scanDir opens the drive in dir, if dir holds a drive and the cluster still needs that drive. After a failure, it
// backs off exponentially. The caller must have obtained exclusive use of dir from table.claim. The argument
// `state` is the result of that call, and holds the backoff for dir.
func (dm *Manager) scanDir(dir string, state *driveDir) {
	cfg := dm.drivesConfig(dm.cfg.Dir.Identity())
	found := dm.identify(cfg, dir)
	state.empty.Store(errors.Is(found.Err, fs.ErrNotExist) && cfg.HoldsEmptyDrive(dir))
	if found.Err != nil {
		state.pause, state.retry = 0, time.Time{}
		dm.table.updateReasons(func(c closedDrive) error {
			why := whyNotFound(c, found)
			if why != nil && errors.As(c.Err, &datadir.UnlistedError{}) && why.Error() != c.Err.Error() {
				dm.cfg.Logger.Error("cannot open a drive; continuing without it", "dir", dir, "err", why)
			}
			return why
		})
		return
	}
	closed, _ := dm.table.findClosed(found.ID)
	if _, open := dm.Get(found.ID); open || time.Now().Before(state.retry) {
		return
	}
	if !dm.needsDrive(found.ID, closed.failed && !errors.Is(closed.Err, chunkstore.ErrMissing)) {
		dm.clearRetired(dir)
		return
	}
	if vfs.IsFull(closed.Err) && membership.TrySpace(dir) != nil {
		return
	}
	if err := dm.useDrive(dm.openFound(found)); err != nil {
		state.pause = tick.Backoff{First: checkInterval, Max: maxReopenPause}.Next(state.pause)
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, vfs.ErrLocked) {
			state.pause = min(state.pause, 5*checkInterval) // an attempt that fails for these reasons does little I/O, so retry sooner
		}
		state.retry = time.Now().Add(state.pause)
		if err = datadir.ExplainAccess(dir, err); closed.Err == nil || closed.Err.Error() != err.Error() {
			dm.cfg.Logger.Error("cannot open a drive; will retry", "store", found.ID, "dir", dir, "err", err)
		}
		dm.table.updateReasons(func(c closedDrive) error {
			if c.ID == found.ID {
				return err
			}
			return nil
		})
	}
}

// clearRetired deletes the copies of the registry and the secrets from a drive that is no longer used.
func (dm *Manager) clearRetired(dir string) {
	if err := dm.eraseSecrets(dir); err != nil {
		dm.cfg.Logger.Debug("cannot erase the secrets from a retired drive", "dir", dir, "err", err)
	}
	err := dm.open.Registry.RemoveStaleMirror(filepath.Join(dir, datadir.MirrorDir))
	if err == nil && dm.copiesComplete.Load() {
		err = dm.removeBackupCopy(dir)
	}
	if err != nil {
		dm.cfg.Logger.Debug("cannot delete the old registry mirror or backup of a retired drive", "dir", dir, "err", err)
	}
}

// whyNotFound is called after scanDir has failed to identify a drive in the directory `found.Dir`, with the error
// `found.Err`. c is a closed drive, and c.Err is the reason that the node's status gives for it. whyNotFound
// returns a new value for c.Err, or nil to keep the current value.
func whyNotFound(c closedDrive, found datadir.Drive) error {
	switch {
	case !datadir.SameDir(c.Dir, found.Dir) || errors.Is(c.Err, errMarkedDead):
		return nil
	case !errors.Is(found.Err, fs.ErrNotExist):
		return datadir.ExplainAccess(found.Dir, found.Err)
	case c.ID.IsZero() || errors.Is(c.Err, chunkstore.ErrMissing):
		return nil // keep the existing reason, which is at least as specific
	}
	return chunkstore.ErrMissing
}
