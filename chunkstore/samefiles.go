package chunkstore

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"syscall"

	"github.com/partstore/partstore/internal/vfs"
)

var errOtherFiles = errors.New("has other files than when it was opened")

// StatIdentity returns the FileInfo of the identity file, which holds the ID of the store in dir. To detect a
// swapped drive cheaply, callers compare an earlier result with a new one, using os.SameFile. If the identity file
// is still the same file, they can assume that the store's other files are too.
//
// It also opens the file, because ext4 still answers stat after it has shut down. Neither call wakes a sleeping drive.
func StatIdentity(dir string) (fs.FileInfo, error) {
	name := path.Join(dir, identityName)
	f, err := os.Open(name)
	if err == nil {
		defer f.Close()
		return f.Stat()
	}
	if errors.Is(err, syscall.EIO) {
		return nil, err
	}
	return os.Stat(name) // other errors, such as a lack of file descriptors, say nothing about the drive
}

// SameFiles returns nil if the store's directory still contains the files that the store opened. Call it when a
// drive may have been swapped. If the directory has been replaced by a copy, or the drive has been unmounted and
// mounted again, the store's in-memory index and open files no longer match the directory. SameFiles costs one
// stat call for each segment (file of chunks).
func (d *Disk) SameFiles() error {
	if id, _, err := Identify(d.fs, d.cfg.Dir); err != nil || id != d.id {
		return errors.Join(errOtherFiles, err)
	}
	// This store holds a lock on its lock file, so a second attempt to lock that file must fail. If the attempt
	// succeeds, the name now refers to a different file.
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

// hasSegment reports whether s is still one of the store's segments.
func (d *Disk) hasSegment(s *segment) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.segments[s.number] == s
}
