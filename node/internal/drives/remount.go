package drives

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/membership"
)

// A drive that has left its directory is closed, and never used again as it was: what comes back
// may be a copy or an older state. It is opened as at a start, and is unchecked until it has been
// compared with the registry.

// checkPresence sets s.gone if the directory no longer holds the files that were opened. Only one
// call runs at a time, in the drive's probe.
func (s *Drive) checkPresence() {
	if s.gone.Load() != nil {
		return
	}
	info, err := chunkstore.StatIdentity(s.Dir)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return // the open files still work
	case errors.Is(err, fs.ErrNotExist), s.Missing() != nil:
		err = chunkstore.ErrMissing
	case err != nil: // for example, the file system has shut down
		err = fmt.Errorf("cannot be read: %w", err)
	case !os.SameFile(info, s.identityFile): // some file systems number their files anew
		s.identityFile, err = info, s.SameFiles()
	}
	if err != nil {
		s.gone.Store(&err)
	}
}

// maxReopenPause is the longest pause between attempts to open a drive that fails. Each may read all of its segments.
const maxReopenPause = 10 * time.Minute

// scanDirs opens the node's drives that have appeared in its directories. It does not wait for them.
func (dm *Manager) scanDirs() {
	for _, dir := range dm.table.vacantDirs() {
		if state := dm.table.claim(dir, false); state != nil {
			go func() { // a drive may hang, so nobody waits for this
				defer dm.table.release(dir, state)
				dm.scanDir(dir, state)
			}()
		}
	}
}

func (dm *Manager) scanDir(dir string, state *driveDir) {
	cfg := dm.storesConfig(dm.cfg.Dir.Identity())
	found := cfg.Identify(dir)
	if found.Err != nil {
		state.pause, state.retry = 0, time.Time{}
		dm.table.explain(func(c closedDrive) error { return whyNotFound(c, found) })
		return
	}
	closed, _ := dm.table.findClosed(found.ID)
	if _, open := dm.Get(found.ID); open || time.Now().Before(state.retry) {
		return
	}
	if !dm.needsDrive(found.ID, closed.failed && !errors.Is(closed.Err, chunkstore.ErrMissing)) {
		if err := dm.open.Registry.RemoveStaleMirror(filepath.Join(dir, datadir.MirrorDir)); err != nil {
			dm.cfg.Logger.Debug("cannot delete the old registry mirror of a retired drive", "dir", dir, "err", err)
		}
		return
	}
	if vfs.IsFull(closed.Err) && membership.TrySpace(dir) != nil {
		return
	}
	if err := dm.useDrive(cfg.Open(found)); err != nil {
		if state.pause = min(max(2*state.pause, storeInterval), maxReopenPause); errors.Is(err, fs.ErrPermission) || errors.Is(err, vfs.ErrLocked) {
			state.pause = min(state.pause, 5*storeInterval) // these fail at once
		}
		state.retry = time.Now().Add(state.pause)
		if err = datadir.ExplainAccess(dir, err); closed.Err == nil || closed.Err.Error() != err.Error() {
			dm.cfg.Logger.Error("cannot open a drive; will retry", "store", found.ID, "dir", dir, "err", err)
		}
		dm.table.explain(func(c closedDrive) error {
			if c.ID == found.ID {
				return err
			}
			return nil
		})
	}
}

// whyNotFound returns the new reason for a closed drive after its directory was found without a usable one, or nil.
func whyNotFound(c closedDrive, found datadir.Store) error {
	switch {
	case !datadir.SameDir(c.Dir, found.Dir) || errors.Is(c.Err, errMarkedDead):
		return nil
	case !errors.Is(found.Err, fs.ErrNotExist):
		return datadir.ExplainAccess(found.Dir, found.Err)
	case c.ID.IsZero() || errors.Is(c.Err, chunkstore.ErrMissing):
		return nil // the start has said more
	}
	return chunkstore.ErrMissing
}
