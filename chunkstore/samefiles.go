package chunkstore

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/partstore/partstore/internal/vfs"
)

var errOtherFiles = errors.New("has other files than when it was opened")

// StatIdentity describes the identity file of the store in dir. While that stays the same file, so
// do the others.
func StatIdentity(dir string) (fs.FileInfo, error) { return os.Stat(path.Join(dir, identityName)) }

// SameFiles returns nil if the store's directory still has the files that the store opened. Call it
// when a drive may have been exchanged: if it is a copy, or was mounted anew, then the index and the
// open files no longer describe it. It costs one stat per segment.
func (d *Disk) SameFiles() error {
	if id, _, err := Identify(d.fs, d.cfg.Dir); err != nil || id != d.id {
		return errors.Join(errOtherFiles, err)
	}
	// Only the very file that this store has locked is still locked.
	switch lock, err := d.fs.Lock(path.Join(d.cfg.Dir, lockName)); {
	case err == nil:
		return errors.Join(errOtherFiles, lock.Close())
	case !errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("%w: %w", errOtherFiles, err)
	}
	d.mu.RLock()
	segments := slices.Collect(maps.Values(d.segments))
	d.mu.RUnlock()
	for _, s := range segments {
		if _, err := d.fs.Stat(s.path); err != nil && d.hasSegment(s) {
			return fmt.Errorf("%w: %w", errOtherFiles, err)
		}
	}
	return nil
}

// hasSegment reports whether s has not been dropped.
func (d *Disk) hasSegment(s *segment) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.segments[s.number] == s
}
